package sim

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// networkState records the network faults, which determine what the checker may expect of a node.
type networkState struct {
	lossy      bool      // loss, one-way cuts or pauses: checks wait until they end
	split      bool      // clean partitions: each side is checked separately
	faultSince time.Time // when it last became lossy or split
	healed     time.Time // when the last network fault ended
	lastEvent  time.Time // when a node last joined or left, or the network last changed
	paused     time.Time // when a node was last paused
}

func (w *world) setNetworkState(lossy, split bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if wasFaulty := w.netState.lossy || w.netState.split; wasFaulty && !lossy && !split {
		w.netState.healed = now
	} else if lossy || split {
		w.netState.faultSince = now
	}
	w.netState.lossy, w.netState.split, w.netState.lastEvent = lossy, split, now
}

// recordEvent records that a node joined or left.
func (w *world) recordEvent() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.netState.lastEvent = time.Now()
}

// maybePaused reports whether a node may have been paused at that time.
func (s networkState) maybePaused(at time.Time) bool {
	return !s.paused.IsZero() && !at.Before(s.paused) && !at.After(s.healed)
}

func (w *world) networkState() networkState {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.netState
}

// Time limits, with some slack for the checker's polling interval.
const (
	pollInterval    = 500 * time.Millisecond
	visibilityLimit = time.Second      // from an acknowledgment until every node lists it
	mergeLimit      = 10 * time.Second // from a heal until the normal guarantees apply
	takeoverLimit   = 8 * time.Second  // from the loss of an owner until a takeover
	beatMargin      = time.Second      // safety margin before the heartbeat timeout
	lostBeatMargin  = 7 * time.Second  // one heartbeat lost with its node, plus the next interval
	expirySlack     = 5 * time.Second
)

// checker compares what nodes list with what clients had acknowledged.
type checker struct {
	w        *world
	clients  []*client
	seen     map[string]bool // by node/process/client: healthy at the last check
	reported map[string]bool // clients whose violation was already reported
	failures atomic.Int64
	checks   atomic.Int64
}

func newChecker(w *world, clients []*client) *checker {
	return &checker{w: w, clients: clients, seen: map[string]bool{}, reported: map[string]bool{}}
}

// maxFailures limits how many failures are reported.
const maxFailures = 8

// fail reports a violation, at most once per client.
func (k *checker) fail(c *client, format string, args ...any) {
	if k.reported[c.name] {
		return
	}
	k.reported[c.name] = true
	k.failures.Add(1)
	text := fmt.Sprintf(format, args...)
	k.w.trace("VIOLATION %s", text)
	for _, b := range c.state().beats {
		k.w.trace("  beat %.3f at %s", b.at.Sub(k.w.began).Seconds(), b.node)
	}
	for _, n := range k.w.serving() {
		k.w.trace("  %s", n.describe(c.key))
	}
	if k.failures.Load() <= maxFailures {
		k.w.t.Errorf("%.3f s: %s", time.Since(k.w.began).Seconds(), text)
	}
}

// run checks periodically until stop is closed.
func (k *checker) run(stop <-chan struct{}) {
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			k.checkAll()
		case <-stop:
			return
		}
	}
}

// checkAll checks every client's instance on every node.
func (k *checker) checkAll() {
	netState := k.w.networkState()
	seen := map[string]bool{}
	for _, n := range k.w.serving() {
		for _, c := range k.clients {
			k.checks.Add(1)
			state := c.state()
			v := n.views.View(c.key)
			var in *naming.Instance
			if v != nil {
				in = v.FindClient(c.ip, c.port, true)
			}
			id := n.host.IP() + n.members().Find(n.name).Process + c.name
			if in != nil && in.Healthy && state.phase == up {
				seen[id] = true
			}
			k.checkInstance(n, c, state, in, netState, k.seen[id])
		}
	}
	k.seen = seen
}

// checkInstance checks one node's list against one client's state.
func (k *checker) checkInstance(n *node, c *client, state instanceState, in *naming.Instance, netState networkState, wasHealthy bool) {
	now := time.Now()
	switch state.phase {
	case up:
		k.checkPresent(n, c, state, in, netState, wasHealthy, now)
	case left:
		after := latest(state.dereg.at.Add(visibilityLimit), netState.healed.Add(mergeLimit))
		if netState.lastEvent.Add(takeoverLimit).After(state.dereg.at) {
			after = latest(after, netState.lastEvent.Add(takeoverLimit))
		}
		if netState.lossy || in == nil || now.Before(after) || netState.split && !k.sameSide(n, state.dereg, netState) {
			return
		}
		if state.inDoubtUntil.After(state.dereg.at) || state.inDoubtUntil.After(state.lastSent) || state.deregMissed || netState.maybePaused(state.dereg.at) {
			// The instance is treated as crashed if an earlier request may have been applied after
			// the deregistration, if that side of a partition had nothing to deregister, or if a
			// paused side mistook its last known heartbeat for a later one.
			k.checkExpired(n, c, state, in, netState, now)
			return
		}
		k.fail(c, "I6: %s lists %s, %v after its deregistration at %s", n.name, c.name, now.Sub(state.dereg.at), state.dereg.node)
	case crashed:
		k.checkExpired(n, c, state, in, netState, now)
	}
}

// checkExpired checks that an instance without heartbeats is removed in time.
func (k *checker) checkExpired(n *node, c *client, state instanceState, in *naming.Instance, netState networkState, now time.Time) {
	// A new owner grants a full timeout.
	after := latest(state.lastSent.Add(maxApplyDelay), state.inDoubtUntil, netState.lastEvent.Add(takeoverLimit), netState.healed.Add(mergeLimit)).
		Add(naming.DefaultDeleteTimeout + expirySlack)
	if in != nil && now.After(after) && !netState.lossy {
		k.fail(c, "I6: %s lists %s, which has sent no heartbeat for %v", n.name, c.name, now.Sub(state.lastSent))
	}
}

// checkPresent checks that an instance that sends heartbeats is listed as healthy.
func (k *checker) checkPresent(n *node, c *client, state instanceState, in *naming.Instance, netState networkState, wasHealthy bool, now time.Time) {
	if netState.lossy || in != nil && in.Healthy {
		return
	}
	beat, ok := k.lastVisibleAck(n, state, netState)
	if !ok {
		return
	}
	margin := beatMargin
	if now.Sub(netState.lastEvent) < 2*naming.DefaultBeatTimeout {
		margin = lostBeatMargin
	}
	if now.Sub(beat.at) > naming.DefaultBeatTimeout-margin {
		return
	}
	settled := now.Sub(netState.healed) >= mergeLimit && now.Sub(netState.lastEvent) >= takeoverLimit
	// An instance that was already visible must stay visible. A new one may have to wait for an
	// owner.
	if !wasHealthy && (!settled || now.Sub(state.reg.at) < visibilityLimit || netState.split && !k.sameSide(n, state.reg, netState)) {
		return
	}
	if wasHealthy && !settled && now.Sub(netState.healed) < mergeLimit && !netState.healed.IsZero() {
		return // a heal may merge in the other side's health state
	}
	what := "does not list"
	if in != nil {
		what = "lists as unhealthy"
	}
	k.fail(c, "I1/I5: %s %s %s: registered %v ago at %s, last beat %v ago at %s (healthy before: %v, owner %s)", n.name, what, c.name,
		now.Sub(state.reg.at), state.reg.node, now.Sub(beat.at), beat.node, wasHealthy, n.services.Owner(c.key))
}

// lastVisibleAck returns the last acknowledgment that had time to replicate on the node's side of
// the network.
func (k *checker) lastVisibleAck(n *node, state instanceState, netState networkState) (ack, bool) {
	for _, b := range slices.Backward(state.beats) {
		if time.Since(b.at) >= visibilityLimit && (!netState.split || k.sameSide(n, b, netState)) {
			return b, true
		}
	}
	return ack{}, false
}

// sameSide reports whether a response came from the node's side, or from before the partition.
func (k *checker) sameSide(n *node, a ack, netState networkState) bool {
	return a.at.Before(netState.faultSince) || a.node == n.name || k.w.net.Connected(a.node, n.name)
}

func latest(times ...time.Time) time.Time {
	var out time.Time
	for _, t := range times {
		if t.After(out) {
			out = t
		}
	}
	return out
}
