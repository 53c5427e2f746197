package quorum

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/sys/wake"
	"nactor/persistence/transport"
)

// Raft derives all its timers from the election timeout: a follower notices a silent leader after up to
// three of them, a new node or a rejected candidate waits up to two, and heartbeats thin out. Only the
// patience with the leader should grow with it. This file paces the rest by Options.Heartbeat, and leaves
// the decisions to raft.

// stagger is the time between the campaigns of two members, which keeps them from splitting the vote.
// It is longer than raft's pause between messages to a follower.
func (r *Store) stagger() time.Duration { return r.opt.Heartbeat / 4 }

// rank returns this node's turn among the possible successors of a leader, or -1.
func (r *Store) rank(leader Server) int {
	var others []raft.ServerID
	for _, s := range r.Peers() {
		if s.ID != leader.ID {
			others = append(others, raft.ServerID(s.ID))
		}
	}
	return slices.Index(r.nearFirst(others), raft.ServerID(r.id.Store))
}

// replaceSilentLeader makes a follower campaign, in its turn, as soon as the election timeout has passed.
// One that has not heard of a leader since its start has none to be patient with. It runs until Close.
func (r *Store) replaceSilentLeader() {
	for pause := r.opt.Heartbeat; wake.Sleep(r.ctx, pause) == nil; {
		pause = r.opt.ElectionTimeout - time.Since(r.raft.LastContact())
		if pause > 0 {
			continue
		}
		pause = r.stagger()
		leader, _ := r.Leader()
		rank := r.rank(leader)
		if rank < 0 || r.raft.State() != raft.Follower {
			continue
		}
		// A majority must have given up the leader, so the turns of a large cluster are shorter.
		turn := min(r.stagger(), 2*r.opt.Heartbeat/time.Duration(len(r.Peers())+1))
		if wake.Sleep(r.ctx, time.Duration(rank)*turn) == nil {
			r.expireFollowerTimer()
		}
	}
}

// expireFollowerTimer makes raft check its contact with the leader now, as it does whenever its
// timeout is lowered.
func (r *Store) expireFollowerTimer() {
	for _, timeout := range []time.Duration{r.opt.ElectionTimeout + 1, r.opt.ElectionTimeout} {
		if err := r.reconfigure(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout = timeout }); err != nil {
			r.opt.Logger.Error("cannot start an election on time", "err", err)
		}
	}
}

func (r *Store) reconfigure(edit func(*raft.ReloadableConfig)) error {
	r.reconfiguring.Lock()
	defer r.reconfiguring.Unlock()
	c := r.raft.ReloadableConfig()
	edit(&c)
	return r.raft.ReloadConfig(c)
}

// campaigner is raft's transport. It keeps a rejected candidate from waiting for the election timeout.
type campaigner struct {
	*transport.Transport
	store  *Store
	latest sync.Map     // raft.ServerID → the pre-vote request of the current round
	voting atomic.Int32 // requests for votes in flight
}

// RequestPreVote implements [raft.WithPreVote]. It repeats a request that a member has not granted, because
// that one may give up its leader, or start, a moment later. A pre-vote changes nothing on its receiver.
func (t *campaigner) RequestPreVote(
	id raft.ServerID, at raft.ServerAddress, m *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	r := t.store
	t.latest.Store(id, m)
	for {
		err := t.Transport.RequestPreVote(id, at, m, resp)
		decided := err == nil && (resp.Granted || resp.Term > m.Term)
		if decided || wake.Sleep(r.ctx, r.opt.Heartbeat/2+rand.N(r.opt.Heartbeat/2)) != nil {
			return err
		}
		latest, _ := t.latest.Load(id)
		node := r.ready.Load()
		sameRound := latest == m && node != nil && node.State() == raft.Candidate && node.CurrentTerm() < m.Term
		if !sameRound {
			return err
		}
		*resp = raft.RequestPreVoteResponse{}
	}
}

// RequestVote implements [raft.Transport]. If all requests have ended and nobody has won, it reports the
// next term. That is always safe, and makes raft a follower, which can campaign again.
func (t *campaigner) RequestVote(
	id raft.ServerID, at raft.ServerAddress, m *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	r := t.store
	// The request to a silent leader hangs, and does not count. Other members have answered the pre-vote, if there was one.
	var expected int32
	if m.LeadershipTransfer || r.seenWithin(string(id), r.opt.ElectionTimeout) {
		expected = 1
	}
	t.voting.Add(expected)
	err := t.Transport.RequestVote(id, at, m, resp)
	t.voting.Add(-expected)
	rejected := err == nil && !resp.Granted && resp.Term == m.Term
	if !rejected || wake.Sleep(r.ctx, r.opt.Heartbeat/2) != nil {
		return err
	}
	// Raft ignores the response if it has left this election.
	if t.voting.Load() == 0 && !t.heardOfWinner() {
		resp.Term++
	}
	return nil
}

// heardOfWinner reports whether a leader has sent a heartbeat, or its first entries, which can come earlier.
func (t *campaigner) heardOfWinner() bool {
	var leader raft.ServerID
	if node := t.store.ready.Load(); node != nil {
		_, leader = node.LeaderWithID()
	}
	return leader != "" || t.HeartbeatWithin(t.store.opt.Heartbeat/2)
}

// sendHeartbeats adds to a leader's heartbeats, so that they are frequent enough for a member with a
// shorter election timeout, and soon find one that is back. It runs until Close.
func (r *Store) sendHeartbeats() {
	var busy sync.Map // ids of members with a heartbeat in flight
	wake.Every(r.ctx, r.opt.Heartbeat/2, func() {
		term := r.raft.CurrentTerm()
		for _, m := range r.Peers() {
			if m.ID == r.id.Store || !r.leads(raft.ServerID(m.ID), term) {
				continue
			}
			if _, waiting := busy.LoadOrStore(m.ID, true); waiting {
				continue
			}
			r.calls.Go(func() {
				defer busy.Delete(m.ID)
				r.appendNothing(m, raft.AppendEntriesRequest{Term: term})
			})
		}
	})
}
