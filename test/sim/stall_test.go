package sim

import (
	"sync/atomic"

	"nactor/actors/clock"
	"nactor/internal/naming"
)

// pausableClock stands still during a pause and then jumps, which is how a stopped process sees
// time. The timers of a paused node keep running, and would otherwise hide the stall from it.
type pausableClock struct {
	base      clock.Clock
	stoppedAt atomic.Int64 // 0 while it runs
}

// Now implements [clock.Clock].
func (c *pausableClock) Now() naming.Instant {
	if at := c.stoppedAt.Load(); at != 0 {
		return naming.Instant(at)
	}
	return c.base.Now()
}

// pauseNode stops a node like SIGSTOP.
func (w *world) pauseNode(n *node) {
	w.begin(paused, n.name)
	w.net.Pause(n.name)
	n.clock.stoppedAt.Store(int64(n.clock.Now()))
}

func (w *world) resumeNode(n *node) {
	n.clock.stoppedAt.Store(0)
	w.net.Resume(n.name)
	w.end(paused)
}
