package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/internal/naming/switchover"
	"nactor/internal/wake"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// raftPeers keeps the raft configuration in line with the membership: it bootstraps the cluster,
// adds the nodes that join, and removes those that are gone for good.
type raftPeers struct {
	*env
	storage    *storage
	membership *membership
	migration  *migration
	tasks      *tasks

	wake    wake.Signal  // the configuration may have to change
	away    voters.Watch // used only by run
	started time.Time
	parting atomic.Int32 // requests that may remove this node: it responds before it exits
}

func (rp *raftPeers) start(context.Context) error {
	if configured(rp.cfg) {
		rp.tasks.run(rp.run)
	}
	return nil
}

func (rp *raftPeers) stop(context.Context) error {
	rp.tasks.stop()
	return nil
}

// makeStore makes the store's cluster, if that is for this node to do.
func (rp *raftPeers) makeStore(ctx context.Context) {
	if !rp.migration.java.First(ctx) {
		rp.bootstrap()
		return
	}
	self := rp.membership.gossip().Self()
	if err := rp.storage.raft.Bootstrap([]quorum.Server{{ID: self.ID, Addr: self.RaftAddr()}}); err != nil {
		rp.logs.Main.Warn("cannot make the store's cluster", "err", err)
	}
}

// storePause is how often the members of the store are compared with those of the cluster,
// should no event tell.
const storePause = time.Second

// run makes the members of the store follow those of the cluster, until ctx ends.
func (rp *raftPeers) run(ctx context.Context) {
	t := time.NewTicker(storePause)
	defer t.Stop()
	for {
		// First: the leader of the cluster before a recovery must not add anybody.
		if err := rp.expelled(); err != nil {
			rp.end(errors.Join(err, rp.storage.rememberExpelled()))
			return
		}
		switch {
		case !rp.storage.raft.HasState():
			rp.makeStore(ctx)
		case rp.storage.raft.IsLeader():
			rp.adjustVoters(ctx)
		}
		rp.membership.gossip().Announce(func(self *cluster.Member) {
			self.Settled, self.Removed = self.Settled || rp.storage.raft.Begun(), rp.nextRemoved(self.Removed)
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

// bootstrap makes the store's cluster of the listed nodes, once all of them are here.
func (rp *raftPeers) bootstrap() {
	var list []string
	for _, p := range rp.cfg.Peers {
		list = append(list, p.String())
	}
	first := voters.First(list, rp.known().Nodes, rp.storage.id())
	if first == nil {
		return
	}
	servers := make([]quorum.Server, len(first))
	for i, v := range first {
		servers[i] = quorum.Server(v)
	}
	if err := rp.storage.raft.Bootstrap(servers); err != nil {
		rp.logs.Main.Warn("cannot make the store's cluster", "err", err)
	}
}

// adjustVoters makes the members of the store fit, of which this node is the leader: nodes that are here become
// members or get their new address; nodes that left permanently are removed.
func (rp *raftPeers) adjustVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	known := rp.known()
	for _, m := range known.Missing() {
		if err := rp.storage.raft.AddVoter(ctx, m.ID, m.Addr); err != nil {
			rp.logs.Raft.Info("cannot make a node a member of the store yet", "node", m.Address, "err", err)
		}
	}
	v, reason := rp.away.Obsolete(known, time.Now())
	if reason == "" {
		return
	}
	rp.logs.Main.Info("a node is no longer a member of the store", "id", v.ID, "address", v.Addr, "reason", reason)
	if err := rp.storage.raft.Remove(ctx, v.ID); err != nil {
		rp.logs.Main.Warn("cannot remove a node from the store", "id", v.ID, "err", err)
		return
	}
	rp.wake.Send() // one at a time, and a new node may wait for its place
}

// known gathers what the members of the store are decided by.
func (rp *raftPeers) known() *voters.Cluster {
	c := &voters.Cluster{
		Listed: rp.listed, HasList: len(rp.cfg.Peers) > 0, Removed: rp.storage.isRemoved, Address: rp.httpAddr, Patience: rp.cfg.DeadServer, Started: rp.started,
	}
	for _, m := range rp.membership.gossip().Members().All() {
		c.Nodes = append(c.Nodes, voters.Node{
			Voter: voters.Voter{ID: m.ID, Addr: m.RaftAddr()}, Address: m.Addr(), Status: string(m.Status),
			Leaving: m.State == cluster.Leaving, Settled: m.Settled, Barred: rp.refuses(m),
		})
	}
	for _, v := range rp.storage.raft.Peers() {
		c.Voters = append(c.Voters, voters.Voter(v))
	}
	return c
}

// refuses reports whether a node may not become a member of the store: one of 1.X, after
// double write has been closed, or one that was removed for good.
func (rp *raftPeers) refuses(m *cluster.Member) bool {
	return rp.migration.upgrade.Stored().Closed() && switchover.Old(m.Version) || rp.storage.isRemoved(m.ID)
}
