// Package raftpeers keeps the raft configuration in sync with the membership. It bootstraps the
// cluster, adds nodes that join, removes those that are permanently gone, and detects that this node
// was removed or must be replaced. The decisions themselves are in package persistence/voters.
package raftpeers

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/internal/logging"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// Config holds the dependencies of a [Manager].
type Config struct {
	Logs              *logging.Logs
	Settings          *settings.Config
	DataDir           string
	DeadServerTimeout time.Duration
	Expect            int          // --bootstrap-expect, or 0
	MinVoters         int          // 0 means Expect
	Replace           *Replacement // nil without --replace-node
	Directory         *members.Directory
	// Wake is signaled when the raft leader, the membership or the removed nodes change.
	Wake wake.Signal
	// Decision returns the cluster's upgrade decision.
	Decision func() switchover.State
	// FirstAmongJava reports whether this is the first Nactor node in a cluster of Java nodes.
	FirstAmongJava func(context.Context) bool
}

// Manager manages the raft configuration on one node of a cluster.
type Manager struct {
	cfg          Config
	dir          *members.Directory
	raft         *quorum.Store
	absence      voters.Tracker         // used only by Run
	promised     [][]voters.Voter       // likewise; see [voters.Start]
	lineage      string                 // likewise; see refreshMembership
	waiting      atomic.Pointer[string] // why this node has no store yet
	started      time.Time
	startedEmpty bool         // without a store
	selfRemovals atomic.Int32 // requests in flight that may remove this node; it responds to them before exiting
	warnFlagUsed sync.Once
}

// New returns a manager that does nothing until Run.
func New(cfg Config) (*Manager, error) {
	rp := &Manager{cfg: cfg, dir: cfg.Directory, raft: cfg.Directory.Raft, started: time.Now()}
	rp.waiting.Store(new(voters.WaitingToBeAdded))
	if rp.raft.HasState() {
		return rp, nil
	}
	rp.startedEmpty = true
	return rp, rp.loadPromises()
}

// reconcileInterval is how often the raft configuration is compared with the membership, in case an
// event was missed.
const reconcileInterval = time.Second

// Run reconciles the raft configuration with the membership until ctx is done. It returns an error
// if this node is no longer a member of the cluster.
func (rp *Manager) Run(ctx context.Context) error {
	t := time.NewTicker(reconcileInterval)
	defer t.Stop()
	forget := sync.OnceFunc(rp.forgetPromises)
	for {
		// Check this first: the leader of a pre-recovery cluster must not add any nodes.
		if err := rp.checkRemoved(); err != nil {
			return errors.Join(err, rp.persistRemoved())
		}
		if err := rp.checkForeign(); err != nil {
			return err
		}
		rp.identify(ctx)
		switch {
		case !rp.raft.HasState():
			rp.maybeBootstrap(ctx)
		case rp.raft.IsLeader():
			rp.adjustVoters(ctx)
		}
		intent := rp.Intent()
		if intent == "" {
			forget()
		}
		rp.dir.Gossip().Announce(func(self *cluster.Member) {
			self.Intent, self.Bootstrapped = intent, self.Bootstrapped || intent == ""
			self.Removed = rp.nextRemoved(self.Removed)
			self.Cluster = cmp.Or(rp.dir.ClusterID(), self.Cluster)
			self.Store = rp.raft.StoreID()
		})
		rp.refreshMembership()
		select {
		case <-t.C:
		case <-rp.cfg.Wake:
		case <-ctx.Done():
			return nil
		}
	}
}

// adjustVoters runs on the leader. It adds live nodes as voters or updates their addresses, and
// removes nodes that have left permanently.
func (rp *Manager) adjustVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := rp.raft.UpdateAddresses(ctx); err != nil {
		rp.cfg.Logs.Raft.Info("cannot record the new address of a raft voter yet", "err", err)
	}
	state := rp.clusterState()
	for _, m := range state.Missing() {
		if err := rp.raft.AddVoter(ctx, m.ID, m.Addr); err != nil {
			rp.cfg.Logs.Raft.Info("cannot add a node as a raft voter yet", "node", m.Address, "err", err)
		}
	}
	if rp.missesUnlisted(state) {
		rp.queryLists(ctx, state)
	}
	if v, reason := rp.absence.Obsolete(state, time.Now()); reason != "" && rp.removeVoter(ctx, v, reason) {
		rp.cfg.Wake.Send() // one change at a time; a new node may be waiting to replace it
	}
}

// removeVoter reports whether it has removed a voter.
func (rp *Manager) removeVoter(ctx context.Context, v voters.Voter, reason string) bool {
	rp.cfg.Logs.Main.Info("removing a raft voter", "id", v.ID, "address", v.Addr, "reason", reason)
	err := rp.raft.Remove(ctx, v.ID)
	if err != nil {
		rp.cfg.Logs.Main.Warn("cannot remove a raft voter", "id", v.ID, "err", err)
	}
	return err == nil
}

// StopVoting removes this stopping node from the raft voters if a Java node may take its place, or
// if no member lists it, because the remaining Nactor nodes must keep their quorum. If it comes back,
// the leader adds it again.
func (rp *Manager) StopVoting(ctx context.Context) {
	if len(rp.raft.Peers()) < 2 || rp.dir.Removals.Has(rp.dir.ID) {
		return
	}
	if !rp.dir.Java.JavaMayStartInHome() {
		ctx, cancel := context.WithTimeout(ctx, 6*time.Second)
		defer cancel()
		rp.leaveIfUnlisted(ctx)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	rp.leave(ctx)
}

func (rp *Manager) leave(ctx context.Context) {
	if err := rp.raft.Leave(ctx); err != nil {
		rp.cfg.Logs.Main.Warn("this node still counts toward the quorum of the other Nactor nodes", "err", err)
	}
}

// AwaitRemoval keeps a node that has left in the quorum until it has lost its vote, if it will. Nodes
// that stop together, as pods do in a rollback, could otherwise take the quorum with them.
func (rp *Manager) AwaitRemoval(ctx context.Context) {
	if rp.dir.Gossip() == nil {
		return
	}
	if rp.stopsWithAnother() { // StopVoting may not have known that, and have counted the other's member list
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		rp.leaveIfUnlisted(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for rp.cfg.MinVoters > 0 && rp.clusterState().DropsOnStop(rp.dir.ID, rp.dir.Addr) && wake.Sleep(ctx, 100*time.Millisecond) == nil {
		rp.raft.TransferLeadership() // Run has ended, so this node would remove no one
	}
}

// stopsWithAnother reports whether this node is still a voter, and another voter is stopping too.
func (rp *Manager) stopsWithAnother() bool {
	var self, other bool
	for _, v := range rp.voters() {
		m := rp.dir.Members().Find(v.ID)
		self = self || v.ID == rp.dir.ID
		leaving := m != nil && m.State == cluster.Leaving
		other = other || (leaving && v.ID != rp.dir.ID)
	}
	return self && other
}

// clusterState returns the input for decisions about the raft configuration.
func (rp *Manager) clusterState() *voters.Cluster { return rp.clusterStateOf(rp.dir.Members()) }

func (rp *Manager) clusterStateOf(ms *cluster.Members) *voters.Cluster {
	c := &voters.Cluster{
		Listed:      rp.dir.List.Has,
		Voters:      rp.voters(),
		Expect:      cmp.Or(rp.cfg.MinVoters, rp.cfg.Expect),
		Removed:     rp.dir.Removals.Has,
		Address:     rp.dir.List.HTTPAddr,
		GracePeriod: rp.cfg.DeadServerTimeout,
		Started:     rp.started,
	}
	for _, m := range ms.All() {
		c.Nodes = append(c.Nodes, voters.Node{
			Voter: voters.Voter{ID: m.ID, Addr: m.RaftAddr()}, Address: m.Addr(), Status: string(m.Status),
			Leaving: m.State == cluster.Leaving, Established: m.Bootstrapped, Excluded: rp.excludes(m),
			Intent: voters.ParseIntent(m.Intent),
		})
	}
	if rp.dir.Java.Lead() {
		c.Foreign = rp.dir.Java.JavaNodes()
	}
	return c
}

func (rp *Manager) voters() (out []voters.Voter) {
	for _, v := range rp.raft.Peers() {
		out = append(out, voters.Voter(v))
	}
	return out
}

// Stays returns [voters.Cluster.Stays] for a member.
func (rp *Manager) Stays(m *cluster.Member) string { return rp.clusterState().Stays(m.ID, m.Addr()) }

// excludes reports whether a node must not become a voter: it runs as 1.x after double write was
// closed, or it was removed permanently.
func (rp *Manager) excludes(m *cluster.Member) bool {
	tooOld := rp.cfg.Decision().Closed() && switchover.Is1X(m.Version)
	return tooOld || rp.dir.Removals.Has(m.ID)
}

// NotReadyReason returns what the store is waiting for, or "" if it is ready.
func (rp *Manager) NotReadyReason() string {
	if problem := rp.raft.SpaceProblem(); problem != "" && !rp.raft.CaughtUp() {
		return problem
	}
	if !rp.raft.HasState() {
		return *rp.waiting.Load()
	}
	if leader, ok := rp.raft.Leader(); !ok || leader.ID == "" {
		reason := "the store has no leader: waiting for a majority of its members"
		if rp.raft.Abstains() {
			reason += ", without this one, whose raft log is torn"
		}
		return rp.dir.Advise(reason)
	}
	if !rp.raft.CaughtUp() {
		return "the store is catching up with its leader"
	}
	return ""
}
