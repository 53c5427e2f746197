package actors

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/forward"
	"nactor/actors/partitions"
	"nactor/actors/query"
	"nactor/actors/replication"
	"nactor/internal/naming"
)

// Inboxes returns what takes the messages of other nodes, by the name of the inbox. Each is
// to be called for one message at a time.
func (s *Services) Inboxes() map[string]func(from string, message proto.Message) {
	return map[string]func(string, proto.Message){
		replication.InboxReplica: s.replicator.Receive, replication.InboxMerged: s.replicator.Receive,
		forward.Inbox: s.Router.Receive, query.Inbox: s.Asker.Receive,
	}
}

// Follow acts on a change of the membership. It is to be called for one at a time.
func (s *Services) Follow(t partitions.Topology) {
	takes := s.Table.Follow(t)
	s.replicator.Follow(t.Peers, takes)
	here := map[string]bool{}
	for _, p := range t.Peers {
		here[p.ID] = true // also one that is doubted: it waits for answers
	}
	s.Router.Follow(here)
}

// How often this node looks whether it has stood still, and lets go of what it remembers of
// instances that have ended.
const (
	tickEvery   = 100 * time.Millisecond
	forgetEvery = 5 * time.Second
)

// Run looks after what nobody asks for, until ctx ends, and then ends what goes to other nodes.
func (s *Services) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.Router.Run(ctx) })
	wg.Go(func() { s.replicator.Run(ctx) })
	tick, forget := time.NewTicker(tickEvery), time.NewTicker(forgetEvery)
	defer tick.Stop()
	defer forget.Stop()
	for {
		select {
		case <-tick.C:
			s.revive()
		case <-forget.C:
			s.cfg.Views.Forget(s.Host.Rules().EmptyService)
			if s.memberAway() {
				s.Host.MemberAway()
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
			s.Asker.Stop()
			return
		}
	}
}

// memberAway reports whether a member of the cluster is unreachable.
func (s *Services) memberAway() bool {
	if s.cfg.Members == nil {
		return false
	}
	peers := s.Table.Topology().Peers
	return slices.ContainsFunc(s.cfg.Members(), func(id string) bool {
		return id != s.cfg.Self && !slices.ContainsFunc(peers, func(p replication.Peer) bool { return p.ID == id && !p.Doubted })
	})
}

// A node that has stood still, stopped by an operator or its host, may not be the owner any more, and
// does not know it. What waited at its sockets is carried out by nobody: who sent it has given up, and
// may have said something else since through another node.

// stood reports whether this node has stood still and does not take part again yet.
func (s *Services) stood() bool { return s.steady != nil && s.steady.Stood() > 0 }

// revive has a node that stood still join anew.
func (s *Services) revive() {
	if !s.stood() {
		return
	}
	d := s.steady.Stood()
	if !s.rejoins {
		s.rejoins = s.cfg.Stood != nil && s.cfg.Stood(d)
	}
	if s.rejoins && (s.Table.Owned() > 0 || s.Table.Leaving()) {
		return
	}
	if s.rejoins && d > naming.DefaultDeleteTimeout {
		s.cfg.Views.Clear() // the others may have forgotten what was deregistered meanwhile
	}
	s.rejoins = false
	s.replicator.Exchange()
	s.steady.Revive()
	s.Table.Tell()
}

// AwaitSync waits until every node that owners returns has told all that it knows; while it returns
// false nothing is known about who they are. It is asked at each change of the membership. A node that
// stood still has to give up what it owned first.
func (s *Services) AwaitSync(ctx context.Context, owners func() ([]string, bool)) error {
	return s.Table.Await(ctx, func() bool {
		if s.stood() {
			return false
		}
		ids, known := owners()
		for _, id := range ids {
			if !s.replicator.Told(id) {
				return false
			}
		}
		return known
	})
}

// AwaitOpen waits until this node owns its share.
func (s *Services) AwaitOpen(ctx context.Context) error {
	return s.Table.Await(ctx, func() bool { return s.Table.Owned() > 0 })
}

// AwaitReleased waits until all that this node does not own any more has left, and the other nodes
// know all that it knew.
func (s *Services) AwaitReleased(ctx context.Context) error {
	t := time.NewTicker(tickEvery / 10)
	defer t.Stop()
	for {
		nobody := s.Table.Owner(0) == "" // all are leaving
		if s.Table.Owned() == 0 && !s.Table.Leaving() && (nobody || s.Router.Idle() && s.replicator.Idle()) {
			return nil
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return naming.Unavailable("hand over to the other nodes: %w", ctx.Err())
		}
	}
}

// Settled reports whether this node knows all about the services that it owns, and all others are
// gone.
func (s *Services) Settled() bool { return s.replicator.Settled() && !s.Table.Leaving() }
