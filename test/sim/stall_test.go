package sim

import (
	"sync/atomic"
	"time"

	"nactor/actors/clock"
	"nactor/cluster"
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
	if w.stalls {
		n.process.stoppedAt.Store(int64(n.process.Now()))
	}
}

func (w *world) resumeNode(n *node) {
	n.process.stoppedAt.Store(0)
	w.net.Resume(n.name)
	w.end()
}

// onStall makes the node rejoin, as package node does. It does not ask whether its peers are up:
// unlike in a stopped process, gossip has kept running and has declared them dead.
func (n *node) onStall(d time.Duration) bool {
	state := n.membership.Load().Self().State
	if state != cluster.Ready {
		return state != cluster.Leaving
	}
	n.w.trace("%s stalled for %v and rejoins", n.name, d)
	n.serving.Store(false)
	n.rejoin()
	return true
}

// watchRoutes makes the node unready while it is cut off, as package node does.
func (n *node) watchRoutes() {
	t := time.NewTicker(250 * time.Millisecond)
	defer t.Stop()
	var cutoff cluster.Cutoff
	for {
		select {
		case <-t.C:
		case <-n.ctx.Done():
			return
		}
		if n.w.net.Paused(n.name) {
			continue
		}
		reason := cutoff.Update(n.membership.Load(), n.services.Mesh)
		n.services.SetCutOff(reason != "", len(n.upPeers(func(m *cluster.Member) bool { return m.State == cluster.Ready })) > 0)
		if reason == "" || !n.serving.CompareAndSwap(true, false) {
			continue
		}
		n.w.trace("%s is unready: %s", n.name, reason)
		n.resetConnections()
		n.rejoin()
	}
}

func (n *node) rejoin() {
	n.w.wg.Go(func() {
		n.announce(cluster.Joining)
		if n.becomeReady() == nil {
			n.w.trace("%s is serving again", n.name)
		}
	})
}
