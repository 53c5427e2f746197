// Package stage makes the requests of a busy node move in stages.
//
// The path of a request is long, so a goroutine that runs it from end to end finds little of it in the
// CPU's caches. If each goroutine yields at the same points, all that are ready first read, then all
// execute, and then all write. That saves CPU time, and serves the connections more evenly.
//
// A yield pays only if other requests are ready, and otherwise wakes a thread for nothing. Only the
// scheduler knows that, so the yields measure it: a node counts as busy for as long as others reach the
// end of a stage during a yield. While it is not, only a rare yield looks for them.
package stage

import (
	"runtime"
	"sync/atomic"
)

const (
	// minBatch is how many ends of a stage a yield must let pass, to count as worthwhile.
	minBatch = 4
	// busyFor is for how many further ends such a yield keeps the node busy.
	busyFor = 256
	// probeEvery is how rarely a node yields that is not busy. It is prime, so that each stage gets its turn.
	probeEvery = 251
)

// Stages counts the ends of stages. The zero value is that of an idle node. It is safe for concurrent use.
type Stages struct {
	ends      atomic.Uint64
	busyUntil atomic.Uint64 // in ends
}

// End marks the end of a stage. On a busy node, the other requests that are ready run first.
func (s *Stages) End() { s.end(runtime.Gosched) }

func (s *Stages) end(yield func()) {
	n := s.ends.Add(1)
	if n > s.busyUntil.Load() && n%probeEvery != 0 {
		return
	}
	yield()
	if now := s.ends.Load(); now-n >= minBatch {
		s.busyUntil.Store(now + busyFor)
	}
}
