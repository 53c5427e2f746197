package quorum

import (
	"time"

	"github.com/hashicorp/raft"
)

// electionRounds is how many heartbeat timeouts an ordinary election may take.
const electionRounds = 3

// Leaderless returns how long this node has had no contact with a leader. It is 0 during an
// ordinary election.
func (r *Store) Leaderless() time.Duration {
	if d := time.Since(*r.lastContact.Load()); d > electionRounds*r.opt.Heartbeat {
		return d
	}
	return 0
}

// pingLeader tracks contact with the leader until Close. This covers both directions: raft forgets
// a leader whose heartbeats stop, and the ping takes the same path as forwarded writes.
func (r *Store) pingLeader() {
	t := time.NewTicker(r.opt.Heartbeat / 2)
	defer t.Stop()
	for {
		changed := r.leader.Next()
		if leader, ok := r.Leader(); ok && r.ping(r.ctx, leader) == nil {
			r.lastContact.Store(new(time.Now()))
		}
		select {
		case <-t.C:
		case <-changed:
		case <-r.ctx.Done():
			return
		}
	}
}

// leads reports whether this node is follower's leader in the given term.
func (r *Store) leads(follower raft.ServerID, term uint64) bool {
	node := r.ready.Load()
	return node != nil && node.State() == raft.Leader && node.CurrentTerm() == term && r.isMember(follower)
}
