package quorum

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
)

// electionRounds is how many heartbeat timeouts an ordinary election may take.
const electionRounds = 3

// contactLimit is how long a member may be silent before it counts as lost.
func (r *Store) contactLimit() time.Duration {
	return max(electionRounds*r.opt.Heartbeat, r.opt.ElectionTimeout+r.opt.Heartbeat/2)
}

// Leaderless returns how long this node has had no contact with a leader. It is 0 while a crashed
// leader is replaced, but may not be in the last second before a silent one is.
func (r *Store) Leaderless() time.Duration {
	if d := time.Since(*r.lastContact.Load()); d > r.contactLimit() {
		return d
	}
	return 0
}

// LacksQuorum reports whether this node has had no leader for longer than an election takes, and
// reaches too few members to elect one. After a pause of its own, it first needs time to hear from them.
func (r *Store) LacksQuorum() bool {
	campaigned := r.Leaderless() > r.opt.ElectionTimeout+r.opt.Heartbeat // until then, followers hear nothing of each other
	return campaigned && r.missedPings.Load() >= electionRounds && r.checkQuorum("") != nil
}

// checkQuorum returns an error if this node has recently had contact with only a minority. The
// outcome says what became of a write.
func (r *Store) checkQuorum(outcome string) error {
	members := r.Peers()
	seen := r.countSeen(members, r.contactLimit())
	if seen > len(members)/2 {
		return nil
	}
	// Name this node: the client may get the error through another, which has a quorum.
	return errdefs.Unavailable("no quorum: %s (raft address) sees %d of %d nodes of the cluster, and needs %d; %s. %s",
		r.transport.LocalAddr(), seen, len(members), len(members)/2+1, outcome, nodestate.QuorumAdvice)
}

// countSeen returns how many of the members this node has had contact with, including itself.
func (r *Store) countSeen(members []Server, within time.Duration) int {
	seen := 1
	for _, m := range members {
		if m.ID != r.id.Store && r.seenWithin(m.ID, within) {
			seen++
		}
	}
	return seen
}

// pingLeader tracks contact with the leader until Close. This covers both directions: the leader's
// heartbeats, and a ping that takes the same path as forwarded writes.
func (r *Store) pingLeader() {
	t := time.NewTicker(r.opt.Heartbeat / 2)
	defer t.Stop()
	var responded atomic.Pointer[time.Time]
	for {
		changed := r.leader.Next()
		if leader, ok := r.Leader(); ok {
			select {
			case <-r.startPing(leader, &responded):
			case <-time.After(r.pingTimeout()):
			}
		}
		r.noteContact(responded.Load()) // its heartbeats may have begun since
		select {
		case <-t.C:
			r.missedPings.Add(1)
		case <-changed:
		case <-r.ctx.Done():
			return
		}
	}
}

// startPing pings the leader, and returns a channel that is closed afterwards. The next ping need not
// wait for it. A late response is contact too, and keeps a connection that would take longer to replace.
func (r *Store) startPing(leader Server, responded *atomic.Pointer[time.Time]) <-chan struct{} {
	done := make(chan struct{})
	r.calls.Go(func() {
		defer close(done)
		if r.pingWithin(r.ctx, r.opt.Timeout, leader) == nil {
			responded.Store(new(time.Now()))
			r.noteContact(responded.Load())
		}
	})
	return done
}

// noteContact records the time of the leader's latest response, which may be nil.
func (r *Store) noteContact(at *time.Time) {
	if at != nil && at != r.lastContact.Load() && r.hearsLeader() {
		r.lastContact.Store(at)
		r.missedPings.Store(0)
	}
}

// hearsLeader reports whether this node receives heartbeats, or leads and gets a quorum's responses. A
// leader that is cut off or has stepped down may still respond to pings, and raft believes in it until the
// election timeout.
func (r *Store) hearsLeader() bool {
	if r.IsLeader() {
		members := r.Peers()
		return r.countSeen(members, r.opt.Heartbeat) > len(members)/2
	}
	return r.transport.HeartbeatWithin(r.opt.Heartbeat) || time.Since(r.raft.LastContact()) < r.opt.Heartbeat
}

// leads reports whether this node is follower's leader in the given term.
func (r *Store) leads(follower raft.ServerID, term uint64) bool {
	node := r.ready.Load()
	return node != nil && node.State() == raft.Leader && node.CurrentTerm() == term && r.isMember(follower)
}
