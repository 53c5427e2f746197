package sim

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
)

// This file has the rules for clients that send heartbeats.

const (
	beatMargin     = time.Second      // safety margin before the heartbeat timeout
	lostBeatMargin = 7 * time.Second  // one heartbeat lost with its node, plus the next interval
	expirySlack    = 5 * time.Second  // from a timeout until every node has dropped the instance
	deadBeatLimit  = 75 * time.Second // from the last heartbeat, however often the owner changes
)

// beatMemory is what a node last listed of a client.
type beatMemory struct {
	healthy bool // while the client was up
	dropped bool // after its deregistration or timeout
}

func (c *client) describe() (string, []string) {
	state := c.state()
	var history []string
	add := func(what string, a ack) {
		if !a.at.IsZero() {
			history = append(history, fmt.Sprintf("%10.3f %s %s", c.w.seconds(a.at), what, a.node))
		}
	}
	add("registered at", state.reg)
	for _, b := range state.beats[max(0, len(state.beats)-8):] {
		add("beat at", b)
	}
	add("deregistered at", state.dereg)
	add("last sent", ack{at: state.lastSent})
	add("end of a failed request's doubt", ack{at: state.inDoubtUntil})
	slices.Sort(history)
	return fmt.Sprintf("%s (%s)", c.name, c.ip), history
}

func (k *checker) checkBeating(s *sighting, c *client, m *beatMemory) {
	state := c.state()
	var in *naming.Instance
	if s.view != nil {
		in = s.view.FindClient(c.ip, c.port, true)
	}
	healthy, dead := in != nil && in.Healthy, state.phase == left || state.phase == crashed
	deregistered := state.phase == left && s.deregistrationHolds(state)
	switch {
	case s.lossy:
	case state.phase == up && !healthy:
		if beat, ok := s.bindingBeat(state, m.healthy); ok {
			rule := "R1 beating missing"
			if in != nil {
				rule = "R1 beating unhealthy"
			}
			k.fail(s, c, rule, "last beat %v ago at %s; healthy before: %v", s.now.Sub(beat.at), beat.node, m.healthy)
		}
	case !dead || in == nil:
	case m.dropped:
		k.fail(s, c, "R2 beating returned", "the node had dropped it")
	case deregistered && s.now.After(s.faults.due(state.dereg.node, s.node.name, state.dereg.at)):
		k.fail(s, c, "R2 beating overdue", "deregistered %v ago at %s", s.now.Sub(state.dereg.at), state.dereg.node)
	case s.now.After(s.expiryDue(state)):
		k.fail(s, c, "R2 beating overdue", "no heartbeat for %v", s.now.Sub(state.lastSent))
	}
	m.healthy = healthy && state.phase == up
	m.dropped = dead && in == nil && !s.lossy && (deregistered && !s.faults.separated(state.dereg.node, s.node.name, state.dereg.at) ||
		s.now.Sub(state.lastSent) >= naming.DefaultDeleteTimeout && !s.missedLastBeat(state))
}

// missedLastBeat reports whether the last heartbeat went to the other side of a partition, where the
// timeout therefore ends later.
func (s *sighting) missedLastBeat(state instanceState) bool {
	if len(state.beats) == 0 {
		return false
	}
	last := state.beats[len(state.beats)-1]
	return s.faults.separated(last.node, s.node.name, last.at)
}

// deregistrationHolds reports whether a deregistration must remove the instance. It need not if an
// earlier request may have been applied after it, if that side of a partition had nothing to
// deregister, if a paused node may mistake its last known heartbeat for a later one, or if only the last
// node to stop knew of it.
func (s *sighting) deregistrationHolds(state instanceState) bool {
	undone := s.faults.during(state.dereg.at, paused, stoppingAll)
	return !undone && !state.inDoubtUntil.After(earliest(state.dereg.at, state.lastSent)) && !state.deregMissed
}

// expiryDue returns when an instance without heartbeats must be gone. A new owner may grant a full
// timeout, up to deadBeatLimit.
func (s *sighting) expiryDue(state instanceState) time.Time {
	last := latest(state.lastSent.Add(maxApplyDelay), state.inDoubtUntil)
	granted := latest(last, s.faults.lastChange().Add(mergeLimit)).Add(naming.DefaultDeleteTimeout + expirySlack)
	return earliest(granted, s.faults.expiry(s.node.name, state.lastSent, deadBeatLimit))
}

// bindingBeat returns a recent heartbeat from the node's side of the network, because of which the
// instance must be healthy. An instance that was healthy must stay so. Any other may have to wait
// for an owner or a merge.
func (s *sighting) bindingBeat(state instanceState, wasHealthy bool) (ack, bool) {
	n := s.node.name
	if !wasHealthy && (s.now.Before(s.faults.ackDue(state.reg.node, n, state.reg.at)) || s.healing()) {
		return ack{}, false
	}
	margin := beatMargin
	if s.now.Sub(s.faults.lastChange()) < 2*naming.DefaultBeatTimeout {
		margin = lostBeatMargin
	}
	for _, b := range slices.Backward(state.beats) {
		arrived := b.at.Add(visibilityLimit)
		if !wasHealthy {
			arrived = s.faults.due(b.node, n, b.at)
		}
		if !wasHealthy && s.faults.during(state.reg.at, stoppingAll) && s.faults.during(b.at, stoppingAll) {
			break // only the last node to stop may have known the instance
		}
		if !s.now.Before(arrived) && !s.faults.separated(b.node, n, b.at) {
			return b, !s.now.After(s.faults.served(b.at, naming.DefaultBeatTimeout-margin))
		}
	}
	return ack{}, false
}

// healing reports whether a node that was cut off has just returned.
func (s *sighting) healing() bool {
	return slices.ContainsFunc(s.faults, func(d disturbance) bool { return d.node != "" && d.merging(s.now) && !d.during(s.now) })
}
