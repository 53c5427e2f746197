package node

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/internal/migrate/distro"
	"nactor/internal/naming/switchover"
	"nactor/internal/wake"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// raftPeers keeps the raft configuration in sync with the membership: it bootstraps the cluster,
// adds nodes that join, and removes those that are permanently gone.
type raftPeers struct {
	*env
	storage    *storage
	membership *membership
	migration  *migration
	tasks      *tasks

	wake         wake.Signal    // the configuration may have to change
	absence      voters.Tracker // used only by run
	started      time.Time
	selfRemovals atomic.Int32 // requests in flight that may remove this node; it responds to them before exiting
	warnFlagUsed sync.Once
}

func (rp *raftPeers) start(context.Context) error {
	if clustered(rp.cfg) {
		rp.tasks.run(rp.run)
	}
	return nil
}

func (rp *raftPeers) stop(context.Context) error {
	rp.tasks.stop()
	return nil
}

// maybeBootstrap bootstraps the raft cluster if the conditions for that are met. The first Nactor
// node in a cluster of Java nodes bootstraps a single-node cluster.
func (rp *raftPeers) maybeBootstrap(ctx context.Context) {
	if !rp.migration.java.ShouldBootstrap(ctx) {
		rp.bootstrap()
		return
	}
	self := rp.membership.gossip().Self()
	if err := rp.storage.raft.Bootstrap([]quorum.Server{{ID: self.ID, Addr: self.RaftAddr()}}); err != nil {
		rp.logs.Main.Warn("cannot bootstrap the raft cluster", "err", err)
	}
}

// reconcileInterval is how often the raft configuration is compared with the membership, in case an
// event was missed.
const reconcileInterval = time.Second

// run reconciles the raft configuration with the membership until ctx is done.
func (rp *raftPeers) run(ctx context.Context) {
	t := time.NewTicker(reconcileInterval)
	defer t.Stop()
	for {
		// Check this first: the leader of a pre-recovery cluster must not add any nodes.
		if err := rp.checkRemoved(); err != nil {
			rp.fail(errors.Join(err, rp.storage.persistRemoved()))
			return
		}
		if err := rp.checkForeign(); err != nil {
			rp.fail(err)
			return
		}
		switch {
		case !rp.storage.raft.HasState():
			rp.maybeBootstrap(ctx)
		case rp.storage.raft.IsLeader():
			rp.adjustVoters(ctx)
		}
		rp.membership.gossip().Announce(func(self *cluster.Member) {
			self.Bootstrapped, self.Removed = self.Bootstrapped || rp.storage.raft.EverHadLeader(), rp.nextRemoved(self.Removed)
			self.Cluster = cmp.Or(rp.storage.clusterID(), self.Cluster)
		})
		select {
		case <-t.C:
		case <-rp.wake:
		case <-ctx.Done():
			return
		}
	}
}

// bootstrap creates the raft cluster from the member list, once all of its nodes are up.
func (rp *raftPeers) bootstrap() {
	var list []string
	for _, p := range rp.memberList() {
		list = append(list, p.String())
	}
	first := voters.Initial(list, rp.clusterState().Nodes, rp.storage.id())
	if first == nil || !rp.mayBootstrap() {
		return
	}
	servers := make([]quorum.Server, len(first))
	for i, v := range first {
		servers[i] = quorum.Server(v)
	}
	if err := rp.storage.raft.Bootstrap(servers); err != nil {
		rp.logs.Main.Warn("cannot bootstrap the raft cluster", "err", err)
	}
}

// adjustVoters runs on the leader. It adds live nodes as voters or updates their addresses, and
// removes nodes that have left permanently.
func (rp *raftPeers) adjustVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	state := rp.clusterState()
	for _, m := range state.Missing() {
		if err := rp.storage.raft.AddVoter(ctx, m.ID, m.Addr); err != nil {
			rp.logs.Raft.Info("cannot add a node as a raft voter yet", "node", m.Address, "err", err)
		}
	}
	v, reason := rp.absence.Obsolete(state, time.Now())
	if reason == "" {
		return
	}
	rp.logs.Main.Info("removing a raft voter", "id", v.ID, "address", v.Addr, "reason", reason)
	if err := rp.storage.raft.Remove(ctx, v.ID); err != nil {
		rp.logs.Main.Warn("cannot remove a raft voter", "id", v.ID, "err", err)
		return
	}
	rp.wake.Send() // one change at a time; a new node may be waiting to replace it
}

// stopVoting removes this stopping node from the raft voters while Java nodes lead. A Java node may
// take its place, and the remaining Nactor nodes must keep their quorum. If it comes back, the leader
// adds it again.
func (rp *raftPeers) stopVoting(ctx context.Context) {
	mayBecomeJava := rp.migration.java.Lead() && distro.HasStore(rp.cfg.Home)
	if !mayBecomeJava || len(rp.storage.raft.Peers()) < 2 || rp.storage.isRemoved(rp.storage.id()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := rp.storage.raft.Remove(ctx, rp.storage.id()); err != nil {
		rp.logs.Main.Warn("this node still counts toward the quorum of the other Nactor nodes", "err", err)
	}
}

// clusterState returns the input for decisions about the raft configuration.
func (rp *raftPeers) clusterState() *voters.Cluster {
	c := &voters.Cluster{
		Listed: rp.inMemberList, HasList: len(rp.memberList()) > 0, Removed: rp.storage.isRemoved, Address: rp.httpAddr, GracePeriod: rp.cfg.DeadServerTimeout, Started: rp.started,
	}
	for _, m := range rp.membership.gossip().Members().All() {
		c.Nodes = append(c.Nodes, voters.Node{
			Voter: voters.Voter{ID: m.ID, Addr: m.RaftAddr()}, Address: m.Addr(), Status: string(m.Status),
			Leaving: m.State == cluster.Leaving, Established: m.Bootstrapped, Excluded: rp.excludes(m),
		})
	}
	if rp.migration.java.Lead() {
		c.Foreign = rp.migration.java.JavaNodes()
	}
	for _, v := range rp.storage.raft.Peers() {
		c.Voters = append(c.Voters, voters.Voter(v))
	}
	return c
}

// excludes reports whether a node must not become a voter: it runs as 1.x after double write was
// closed, or it was removed permanently.
func (rp *raftPeers) excludes(m *cluster.Member) bool {
	return rp.migration.upgrade.Stored().Closed() && switchover.Is1X(m.Version) || rp.storage.isRemoved(m.ID)
}
