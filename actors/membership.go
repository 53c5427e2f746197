package actors

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/forward"
	"nactor/actors/partitions"
	"nactor/actors/query"
	"nactor/actors/replication"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Inboxes returns the handlers for messages from other nodes, by inbox name: those of the services,
// and more. A handler must not be called concurrently.
func (s *Services) Inboxes(more map[string]func(from string, message proto.Message)) map[string]func(string, proto.Message) {
	all := map[string]func(string, proto.Message){
		replication.InboxReplica: s.replicator.Receive, replication.InboxMerged: s.replicator.Receive,
		forward.Inbox: s.Router.Receive, query.Inbox: s.Querier.Receive,
	}
	maps.Copy(all, more)
	return s.Mesh.Inboxes(all)
}

// SetTopology applies a membership change. It must not be called concurrently.
func (s *Services) SetTopology(t partitions.Topology) {
	present, alive := map[string]bool{}, map[string]bool{t.Process: true}
	for _, p := range t.Peers {
		present[p.ID] = true // including a suspect peer, which still waits for responses
		if !p.Suspect {
			alive[p.Process] = true
		}
	}
	s.settleRestart(t) // before any peer can get this node's instances
	s.cfg.Views.SetProcesses(alive)
	s.Mesh.SetPeers(slices.Collect(maps.Keys(present)))
	gained := s.Table.SetTopology(t)
	s.replicator.SetPeers(t.Peers, gained)
	s.Router.SetPeers(present)
}

// ConnectionLost reports that the direct connection to a node broke, and messages in flight on it
// were lost.
func (s *Services) ConnectionLost(id string) {
	if !s.Mesh.Relayed(id) {
		s.Router.ConnectionLost(id)
	}
}

// How often this node checks whether it was paused, and how often it prunes tombstones.
const (
	tickEvery  = 100 * time.Millisecond
	pruneEvery = 5 * time.Second
)

// Run does the background work until ctx is done, and then closes the links to other nodes.
func (s *Services) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.Router.Run(ctx) })
	wg.Go(func() { s.replicator.Run(ctx) })
	wg.Go(func() { s.watchLosses(ctx) })
	if s.cfg.Peers != nil {
		wg.Go(func() { s.Mesh.Run(ctx) })
	}
	tick, prune := wake.NewTicker(tickEvery), time.NewTicker(pruneEvery)
	defer tick.Stop()
	defer prune.Stop()
	for {
		select {
		case <-tick.C:
			s.recoverFromPause()
		case <-prune.C:
			rules := s.Host.Rules()
			s.cfg.Views.Prune(rules.EmptyServiceTTL + rules.EmptyServiceSweep)
			if s.memberUnreachable() {
				s.Host.MarkMemberUnreachable()
			}
		case <-s.stale.wake:
			for key := range s.stale.take() {
				if s.Owner(key) == s.cfg.Self {
					s.Host.Changed(key)
				}
			}
		case <-ctx.Done():
			wg.Wait()
			s.Table.Stop()
			s.Querier.Stop()
			return
		}
	}
}

// leaseEvery is how often the leases of lost processes are checked.
const leaseEvery = 500 * time.Millisecond

// watchLosses ends the instances of lost processes. It reminds the grains at two ticks in a row,
// because the first may miss a registration that was executed but not yet published.
func (s *Services) watchLosses(ctx context.Context) {
	lease, recheck := wake.NewTicker(leaseEvery), time.NewTicker(pruneEvery)
	defer lease.Stop()
	defer recheck.Stop()
	for previous, handled := uint64(0), uint64(0); ; {
		select {
		case <-lease.C:
			if !s.restart.pending.Load() && s.Host.Rules().Expire {
				s.stale.addAll(s.cfg.Views.ExpireLeases(s.Host.RecordLapse))
			}
		case <-recheck.C:
			changes := s.cfg.Views.ClusterChanges()
			if changes != handled && !s.restart.pending.Load() { // the services are adopted afterwards
				s.Host.RecheckConnections()
			}
			previous, handled = changes, previous
			if s.Host.Rules().Expire {
				s.cfg.Views.MarkOrphansChanged() // or each restart would restart their grace period
			}
		case <-ctx.Done():
			return
		}
	}
}

// memberUnreachable reports whether any cluster member is unreachable.
func (s *Services) memberUnreachable() bool {
	unreachable, _ := s.countMembers()
	return unreachable > 0
}

// hasMajority reports whether more than half of the cluster's members are reachable.
func (s *Services) hasMajority() bool {
	unreachable, all := s.countMembers()
	return unreachable == 0 || 2*unreachable < all
}

func (s *Services) countMembers() (unreachable, all int) {
	if s.cfg.Members == nil {
		return 0, 0
	}
	members, peers := s.cfg.Members(), s.Table.Topology().Peers
	for _, id := range members {
		if id != s.cfg.Self && !slices.ContainsFunc(peers, func(p replication.Peer) bool { return p.ID == id && !p.Suspect }) {
			unreachable++
		}
	}
	return unreachable, len(members)
}

// A node that an operator or its host has paused may have lost ownership
// without knowing it. Requests that queued up in its sockets must not be executed: their senders
// have timed out, and may have sent newer ones through another node.

// Paused reports whether this node was paused and has not yet rejoined.
func (s *Services) Paused() bool { return s.steady != nil && s.steady.Paused() > 0 }

// recoverFromPause makes a node that was paused rejoin the cluster.
func (s *Services) recoverFromPause() {
	if !s.Paused() {
		return
	}
	d := s.steady.Paused()
	if !s.rejoining {
		s.rejoining = s.cfg.OnPause != nil && s.cfg.OnPause(d)
		if s.rejoining {
			s.cfg.Views.Suspend()
			s.cfg.Views.AgeLosses(d)
		}
	}
	long, now := s.rejoining && d > naming.DefaultDeleteTimeout, s.cfg.Clock.Now()
	if long && s.resumedAt == 0 {
		s.resumedAt = now
		s.Mesh.AnnounceResumed()
	}
	if long && now.Since(s.resumedAt) < timeouts.LinkTimeout {
		return // until the other nodes' probes say whether they were running
	}
	if s.rejoining && (s.Table.InService() || s.Table.Leaving()) {
		return
	}
	if long && !s.Mesh.AllResumed() {
		s.cfg.Views.Clear() // the other nodes may have pruned the tombstones that it missed
	}
	s.rejoining, s.resumedAt = false, 0
	s.replicator.Exchange()
	s.steady.ClearPause()
	s.Table.Notify()
}

// SetCutOff reports whether this node is cut off from nodes that go on serving. Its replica is then
// stale until [Services.AwaitSync] returns. When that ends and othersServe, it starts over with their
// data. It must not be called concurrently.
func (s *Services) SetCutOff(cutOff, othersServe bool) {
	if cutOff == s.cutOff.Load() {
		return
	}
	if cutOff {
		s.cfg.Views.Suspend()
	} else {
		if othersServe { // otherwise they have died, and this is all there is
			s.cfg.Views.Clear()
		}
		s.replicator.Exchange()
	}
	s.cutOff.Store(cutOff)
	s.Table.Notify()
}

// AwaitSync waits until this node has synced with every node that owners returns. owners is called
// on each membership change, and returns false while the owners are unknown. A node that has
// paused must release its partitions first. Subscribers are then notified of what they missed.
func (s *Services) AwaitSync(ctx context.Context, owners func() ([]string, bool)) error {
	err := s.Table.Await(ctx, func() bool {
		if s.Paused() || s.cutOff.Load() {
			return false
		}
		ids, known := owners()
		if len(ids) == 0 && !s.cfg.Views.Stale() && s.replicator.Pulling() {
			return false // all nodes are starting, and another may have the better snapshot
		}
		for _, id := range ids {
			if !s.replicator.SyncedWith(id) {
				return false
			}
		}
		return known
	})
	if err == nil {
		s.cfg.Views.Resume()
	}
	return err
}

// AwaitOwnership waits until this node owns its share of the partitions. That of a remote node may be empty.
func (s *Services) AwaitOwnership(ctx context.Context) error {
	return s.Table.Await(ctx, s.Table.InService)
}

// AwaitReleased waits until this node has handed over all its services, and the other nodes have
// all its changes.
func (s *Services) AwaitReleased(ctx context.Context) error {
	t := time.NewTicker(tickEvery / 10)
	defer t.Stop()
	for {
		noOwner := s.Table.Owner(0) == "" // all nodes are leaving
		if !s.Table.InService() && !s.Table.Leaving() && (noOwner || s.Router.Idle() && s.replicator.Idle()) {
			return nil
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return errdefs.Unavailable("hand over to the other nodes: %w", ctx.Err())
		}
	}
}

// Synced reports whether this node is up to date on the services that it owns, and has handed over
// all others.
func (s *Services) Synced() bool { return s.replicator.Synced() && !s.Table.Leaving() }
