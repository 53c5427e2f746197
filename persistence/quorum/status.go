package quorum

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Status is the state of a [Store], for people and metrics.
type Status struct {
	State        string // Follower, Candidate, Leader or Shutdown
	Term         uint64
	LastIndex    uint64        // of the log
	CommitIndex  uint64        // what a majority has
	AppliedIndex uint64        // the last entry that changed this node's copy
	LastContact  time.Duration // since the leader's last word; 0 on the leader, negative: never
	Leader       Server        // zero: not known
	Peers        []Server
	CaughtUp     bool
	LogBytes     int64 // written to the log since the process started
	Err          error // why this node takes part no more, or nil
}

// Status returns the present state.
func (r *Store) Status() Status {
	s := Status{
		State: r.raft.State().String(), Term: r.raft.CurrentTerm(), LastIndex: r.raft.LastIndex(),
		CommitIndex: r.raft.CommitIndex(), AppliedIndex: r.machine.AppliedIndex(), LastContact: -1,
		Peers: r.Peers(), CaughtUp: r.CaughtUp(),
	}
	s.Leader, _ = r.Leader()
	if r.log != nil {
		s.LogBytes = r.log.Written()
	}
	if err := r.failure.Load(); err != nil {
		s.Err = *err
	}
	if s.State == raft.Leader.String() {
		s.LastContact = 0
	} else if at := r.raft.LastContact(); !at.IsZero() {
		s.LastContact = time.Since(at)
	}
	return s
}

// hearCommit takes note of what a leader says is committed.
func (r *Store) hearCommit(index uint64) {
	r.catchUp.committed.Store(index)
	r.behind.heard.Store(index)
}

// missed takes note of what this node had no room for.
func (r *Store) missed(index uint64) {
	r.behind.heard.Store(index)
	r.opt.OnMissed()
}

// behind measures for how long a node lacks something.
type behind struct {
	heard atomic.Uint64 // the newest index that others have

	mu    sync.Mutex
	index uint64 // that was not here yet
	since time.Time
}

// Behind returns for how long this node has known of a change that it does not have. It has to be asked now and then: the
// time counts from the first question.
func (r *Store) Behind() time.Duration {
	b := &r.behind
	b.mu.Lock()
	defer b.mu.Unlock()
	// What it had no room for may have been lost with the leader: then others have less than that now.
	heard := b.heard.Load()
	if r.IsLeader() {
		heard = r.raft.CommitIndex()
	}
	if r.has(min(b.index, heard)) {
		b.index, b.since = heard, time.Now()
		if r.has(b.index) {
			return 0
		}
	}
	return time.Since(b.since)
}

// has tells whether this node has applied what was committed up to index.
func (r *Store) has(index uint64) bool {
	return r.raft.CommitIndex() >= index && r.machine.AppliedIndex() >= r.lastChange(index)
}

// catchUp is how far a node is with what was written while it was away. It goes in rounds: each one ends when the
// node has what was committed when the round began.
type catchUp struct {
	committed atomic.Uint64 // as a leader has said last

	mu     sync.Mutex
	target uint64 // of the round under way; 0: there is none
	rounds int    // that have ended
}

// catchUpRounds is how many rounds there are. The first takes up to 10 s, for raft seldom tries a member that was
// away; the second brings what was written in that time, and the third leaves little. To go on until nothing is
// left would never end where writes do not pause.
const catchUpRounds = 3

// CaughtUp tells whether this node has applied what was committed when its last round of catching up began.
// It has to be asked now and then: a question begins the next round. Once true it stays so.
func (r *Store) CaughtUp() bool {
	c := &r.catchUp
	if c.committed.Load() == 0 && r.raft.State() == raft.Leader {
		r.hearCommit(r.raft.LastIndex()) // all that is in the log now is committed with this term's first entry
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; c.rounds < catchUpRounds; c.rounds++ {
		if c.target == 0 {
			c.target = c.committed.Load()
		}
		if c.target == 0 || !r.has(c.target) {
			return false
		}
		c.target = 0
	}
	return true
}

// entry reads the log without ever blocking.
func (r *Store) entry(index uint64, e *raft.Log) error {
	if r.log != nil {
		return r.log.Entry(index, e)
	}
	return r.logs.GetLog(index, e)
}

// lastChange returns the last entry up to index that the machine is given: raft keeps
// others for itself. 0: what it was is in a snapshot, and applied.
func (r *Store) lastChange(index uint64) uint64 {
	first, err := r.logs.FirstIndex()
	if err != nil || first == 0 {
		return 0
	}
	for ; index >= first; index-- {
		var e raft.Log
		if err := r.entry(index, &e); err != nil {
			return 0
		}
		if e.Type == raft.LogCommand || e.Type == raft.LogConfiguration {
			return index
		}
	}
	return 0
}

// Index returns the place in the log of the last entry that changed this node's copy.
func (r *Store) Index() uint64 { return r.machine.AppliedIndex() }
