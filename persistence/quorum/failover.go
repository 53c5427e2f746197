package quorum

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// Raft replaces a dead leader after one to three election timeouts. Until then nothing can be
// written, and followers may not learn that the last acknowledged writes are committed. A silent
// leader whose port refuses connections has crashed, so there is no need to wait for it. If a
// firewall rejects the connections instead, the cost is one needless election.

// replaceCrashedLeader starts an election as soon as the leader has crashed, until Close.
func (r *Store) replaceCrashedLeader() {
	turn := r.opt.Heartbeat / 4 // longer than raft's pause between heartbeats
	t := time.NewTicker(turn / 2)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-r.life.Done():
			return
		}
		leader, known := r.Leader()
		heard := r.raft.LastContact()
		if !known || time.Since(heard) < turn || !errors.Is(r.ping(r.life, leader), syscall.ECONNREFUSED) {
			continue
		}
		// Followers take turns, or they would split the vote. One with a shorter log loses.
		others := slices.DeleteFunc(r.Peers(), func(s Server) bool { return s.ID == leader.ID })
		place := slices.IndexFunc(others, func(s Server) bool { return s.ID == r.id.Store })
		select {
		case <-time.After(time.Duration(place) * turn):
		case <-r.life.Done():
			return
		}
		// A vote for another candidate counts as contact.
		if place >= 0 && r.raft.State() == raft.Follower && r.raft.LastContact().Equal(heard) && r.Writable() == nil {
			r.opt.Logger.Warn("the leader refuses connections: starting an election", "leader", leader.ID, "address", leader.Addr)
			r.transport.Campaign(raft.ServerID(r.id.Store))
		}
	}
}
