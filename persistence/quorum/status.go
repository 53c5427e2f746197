package quorum

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Status is the state of a [Store], for operators and metrics.
type Status struct {
	State        string // Follower, Candidate, Leader or Shutdown
	Term         uint64
	LastIndex    uint64        // of the log
	CommitIndex  uint64        // the last entry that a quorum has
	AppliedIndex uint64        // the last entry that changed this replica
	LastContact  time.Duration // since the leader's last message; 0 on the leader, negative if never
	Leader       Server        // zero if unknown
	Peers        []Server
	CaughtUp     bool
	LogBytes     int64 // written to the log since the process started
	Err          error // the fatal error that stopped this node, or nil
}

// Status returns the current state.
func (r *Store) Status() Status {
	s := Status{
		State: r.state().String(), Term: r.raft.CurrentTerm(), LastIndex: r.raft.LastIndex(),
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

// recordLeaderCommit records the commit index that a leader reported.
func (r *Store) recordLeaderCommit(index uint64) {
	r.catchUp.committed.Store(index)
	r.lag.latest.Store(index)
	r.lag.reports.Add(1)
}

// recordMissed records that this node had no disk space for the entries up to index.
func (r *Store) recordMissed(index uint64) { r.lag.latest.Store(index) }

// lagTracker measures how long this node has been lagging.
type lagTracker struct {
	latest  atomic.Uint64 // the highest index that other nodes are known to have
	reports atomic.Uint64 // how often a leader has reported its commit index

	mu    sync.Mutex
	index uint64 // the index that this node is waiting for
	since time.Time
}

// Behind returns how long this node has known of a change that it has not applied. It must be
// polled: the time counts from the first call that sees the lag.
func (r *Store) Behind() time.Duration {
	b := &r.lag
	b.mu.Lock()
	defer b.mu.Unlock()
	latest := r.latestIndex()
	if r.hasApplied(min(b.index, latest)) {
		b.index, b.since = latest, time.Now()
		if r.hasApplied(b.index) {
			return 0
		}
	}
	return time.Since(b.since)
}

// latestIndex returns the last entry that this node knows of. It can decrease: entries that this node
// rejected for lack of disk space may have been lost with the old leader.
func (r *Store) latestIndex() uint64 {
	if r.IsLeader() {
		return r.raft.CommitIndex()
	}
	return r.lag.latest.Load()
}

// hasApplied reports whether this node has applied all entries up to index.
func (r *Store) hasApplied(index uint64) bool {
	return r.raft.CommitIndex() >= index && r.machine.AppliedIndex() >= r.lastFSMEntry(index)
}

// catchUp tracks how far a node has caught up with the writes that it missed while it was down. It
// works in rounds: each ends when the node serves what was committed when the round began.
type catchUp struct {
	committed atomic.Uint64 // the last commit index that a leader reported

	mu     sync.Mutex
	target uint64 // of the current round; 0 between rounds
	rounds int    // completed rounds
}

// catchUpRounds is the number of catch-up rounds. The first takes up to 10 s, because raft backs
// off from a member that was down. The second fetches what was written during the first, and after
// the third little lag remains. Waiting for zero lag would never end under continuous writes.
const catchUpRounds = 3

// CaughtUp reports whether this node has completed its last round of catching up. It must be
// polled, because each round is started by a call. Once true, it stays true.
func (r *Store) CaughtUp() bool {
	c := &r.catchUp
	if c.committed.Load() == 0 && r.raft.State() == raft.Leader {
		r.recordLeaderCommit(r.raft.LastIndex()) // the whole log commits with this term's first entry
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; c.rounds < catchUpRounds; c.rounds++ {
		if c.target == 0 {
			c.target = c.committed.Load()
		}
		if c.target == 0 || !r.isVisible(c.target) {
			return false
		}
		c.target = 0
	}
	return true
}

// entry reads a log entry. Unlike GetLog, it does not halt on errors.
func (r *Store) entry(index uint64, e *raft.Log) error {
	if r.log != nil {
		return r.log.Entry(index, e)
	}
	return r.logs.GetLog(index, e)
}

// lastFSMEntry returns the last entry up to index that raft passes to the state machine; raft
// handles other types itself. It returns 0 if that entry is in a snapshot, and so already applied.
func (r *Store) lastFSMEntry(index uint64) uint64 {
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

// Index returns the index of the last log entry that changed this replica.
func (r *Store) Index() uint64 { return r.machine.AppliedIndex() }

// PeersAtJoin returns the members at the time when this node was added, or the earliest ones since
// that the log still has.
func (r *Store) PeersAtJoin() []Server {
	peers := r.Peers()
	var e raft.Log
	for index := r.raft.LastIndex(); index > 0 && r.entry(index, &e) == nil; index-- {
		if e.Type != raft.LogConfiguration {
			continue
		}
		var earlier []Server
		for _, m := range raft.DecodeConfiguration(e.Data).Servers {
			earlier = append(earlier, Server{string(m.ID), string(m.Address)})
		}
		if !slices.ContainsFunc(earlier, func(s Server) bool { return s.ID == r.id.Store }) {
			break
		}
		peers = earlier
	}
	return peers
}
