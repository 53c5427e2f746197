package quorum

import (
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/sys/errno"
)

// A silent leader is replaced after the election timeout. Until then nothing can be
// written, and followers may not learn that the last acknowledged writes are committed. A leader
// that sends no heartbeats and whose port refuses connections has crashed, so there is no need to
// wait for it. If a firewall rejects the connections instead, the cost is a needless election or two.

// maxCampaigns allows for one split vote. These campaigns have no pre-vote, so a node that cannot win must
// not go on with them.
const maxCampaigns = 2

// replaceCrashedLeader starts an election as soon as the leader has crashed. It runs until Close.
func (r *Store) replaceCrashedLeader() {
	stagger := r.stagger()
	t := time.NewTicker(stagger / 2)
	defer t.Stop()
	var leader Server
	var lastContact time.Time
	attempts := 0 // that are left
	for {
		select {
		case <-t.C:
		case <-r.ctx.Done():
			return
		}
		// Raft forgets the leader when it rejects a candidate, who may have noticed the crash first.
		if current, known := r.Leader(); known {
			leader = current
			lastContact = r.raft.LastContact()
			attempts = maxCampaigns
		}
		silent := r.waitsSince(lastContact) && time.Since(lastContact) >= stagger
		if attempts == 0 || !silent || !errno.Is(r.ping(r.ctx, leader), syscall.ECONNREFUSED) {
			continue
		}
		// Followers campaign one after another, to avoid a split vote. One with a shorter log loses
		// the election.
		rank := r.rank(leader)
		select {
		case <-time.After(time.Duration(rank) * stagger):
		case <-r.ctx.Done():
			return
		}
		if rank >= 0 && r.waitsSince(lastContact) && r.Writable() == nil {
			r.opt.Logger.Warn("the leader refuses connections: starting an election", "leader", leader.ID, "address", leader.Addr)
			attempts--
			r.transport.Campaign(raft.ServerID(r.id.Store))
		}
	}
}

// waitsSince reports whether this node is a follower that has had no contact after the given one. A vote
// for a candidate counts as contact.
func (r *Store) waitsSince(contact time.Time) bool {
	return r.raft.State() == raft.Follower && r.raft.LastContact().Equal(contact)
}
