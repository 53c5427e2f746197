package quorum

import (
	"time"

	"github.com/hashicorp/raft"
)

// electionRounds is how many heartbeat timeouts an ordinary election may take.
const electionRounds = 5

// Leaderless returns for how long this node has had no contact with a leader. It is 0 during an
// ordinary election.
func (r *Store) Leaderless() time.Duration {
	if d := time.Since(*r.contact.Load()); d > electionRounds*r.opt.Heartbeat {
		return d
	}
	return 0
}

// pingLeader tracks contact with the leader, until Close. Both directions count: raft forgets a
// leader whose heartbeats stop, and the ping takes the path of forwarded writes.
func (r *Store) pingLeader() {
	t := time.NewTicker(r.opt.Heartbeat)
	defer t.Stop()
	for {
		changed := r.leader.Next()
		if leader, ok := r.Leader(); ok && r.ping(r.life, leader) == nil {
			r.contact.Store(new(time.Now()))
		}
		select {
		case <-t.C:
		case <-changed:
		case <-r.life.Done():
			return
		}
	}
}

// leads reports whether this node is the leader of a follower in a term.
func (r *Store) leads(follower raft.ServerID, term uint64) bool {
	made := r.ready.Load()
	return made != nil && made.State() == raft.Leader && made.CurrentTerm() == term && r.isMember(follower)
}
