package quorum

import (
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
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

// LacksQuorum reports whether this node has had no leader for longer than an election takes, and
// reaches too few members to elect one. After a pause of its own, it first needs time to hear from them.
func (r *Store) LacksQuorum() bool {
	return r.Leaderless() > 0 && r.missedPings.Load() >= electionRounds && r.checkQuorum("") != nil
}

// checkQuorum returns an error if this node has recently had contact with only a minority. The
// outcome says what became of a write.
func (r *Store) checkQuorum(outcome string) error {
	members, seen := r.Peers(), 1
	for _, m := range members {
		if m.ID != r.id.Store && r.recentlySeen(m.ID) {
			seen++
		}
	}
	if seen > len(members)/2 {
		return nil
	}
	return errdefs.Unavailable("no quorum: this node sees %d of %d nodes of the cluster, and needs %d; %s. %s",
		seen, len(members), len(members)/2+1, outcome, nodestate.QuorumAdvice)
}

// pingLeader tracks contact with the leader until Close. This covers both directions: the leader's
// heartbeats, and a ping that takes the same path as forwarded writes.
func (r *Store) pingLeader() {
	t := time.NewTicker(r.opt.Heartbeat / 2)
	defer t.Stop()
	for {
		changed := r.leader.Next()
		if leader, ok := r.Leader(); ok && r.ping(r.ctx, leader) == nil && r.hearsLeader() {
			r.lastContact.Store(new(time.Now()))
			r.missedPings.Store(0)
		}
		select {
		case <-t.C:
			r.missedPings.Add(1)
		case <-changed:
		case <-r.ctx.Done():
			return
		}
	}
}

// hearsLeader reports whether this node leads or receives heartbeats. A leader that has stepped down
// still responds to pings, and raft takes up to three heartbeat timeouts to forget it.
func (r *Store) hearsLeader() bool {
	return r.IsLeader() || r.transport.HeartbeatWithin(r.opt.Heartbeat) || time.Since(r.raft.LastContact()) < r.opt.Heartbeat
}

// leads reports whether this node is follower's leader in the given term.
func (r *Store) leads(follower raft.ServerID, term uint64) bool {
	node := r.ready.Load()
	return node != nil && node.State() == raft.Leader && node.CurrentTerm() == term && r.isMember(follower)
}
