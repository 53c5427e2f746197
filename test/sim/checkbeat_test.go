package sim

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// This file has the limits for clients that send heartbeats.

const (
	beatMargin    = listcheck.Margin
	expirySlack   = listcheck.ExpirySlack
	deadBeatLimit = 75 * time.Second // from the last heartbeat, however often the owner changes
)

// beatMemory is what a node last listed of a client.
type beatMemory struct {
	healthy bool // while the client was up
	listcheck.Memory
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

// The writes of a client that is up are its heartbeats. Others have registered, and perhaps ended.
var (
	beatWrites  = slices.Repeat([]listcheck.Write{{Instances: make([]listcheck.Instance, 1)}}, keptBeats)
	endedWrites = []listcheck.Write{beatWrites[0], {}}
)

func (k *checker) checkBeating(s *sighting, c *client, m *beatMemory) {
	state := c.state()
	o := listcheck.Observation{From: instant(s.now), To: instant(s.now)}
	if s.view != nil {
		if in := s.view.FindClient(c.ip, c.port, true); in != nil {
			o.Instances, o.Unhealthy = beatWrites[0].Instances, !in.Healthy
		}
	}
	unlimited := func(int) listcheck.Instant { return listcheck.Never }
	limits := listcheck.Client{Writes: endedWrites[:1], Due: unlimited, Kept: unlimited, Gone: unlimited, Healthy: unlimited}
	switch {
	case s.lossy:
	case state.phase == up:
		limits.Writes = beatWrites[:len(state.beats)]
		limits.Due = func(i int) listcheck.Instant { return instant(s.beatDue(state.reg, state.beats[i], m.healthy)) }
		limits.Kept = func(i int) listcheck.Instant { return instant(s.beatLasts(state.reg, state.beats[i], m.healthy)) }
	case state.phase == left || state.phase == crashed:
		deregistered := state.phase == left && s.deregistrationHolds(state)
		limits.Writes = endedWrites
		limits.Gone = func(int) listcheck.Instant {
			if deregistered {
				return instant(earliest(s.expiryDue(state), s.faults.due(state.dereg.node, s.node.name, state.dereg.at)))
			}
			return instant(s.expiryDue(state))
		}
		limits.Final = func(listcheck.Instant) listcheck.Instant {
			if deregistered && !s.faults.separated(state.dereg.node, s.node.name, state.dereg.at) ||
				s.now.Sub(state.lastSent) >= naming.DefaultDeleteTimeout && !s.missedLastBeat(state) {
				return 0
			}
			return listcheck.Never
		}
	}
	if rule, _ := limits.Judge(o, &m.Memory); rule != "" {
		k.fail(s, c, string(rule), "last heartbeat sent %v ago; healthy before: %v", s.now.Sub(state.lastSent), m.healthy)
	}
	m.healthy = o.Instances != nil && !o.Unhealthy && state.phase == up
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
// deregister, if a paused node may mistake its last known heartbeat for a later one, or if the node that
// accepted it has discarded it.
func (s *sighting) deregistrationHolds(state instanceState) bool {
	undone := s.faults.during(state.dereg.at, paused) || s.faults.discarded(state.dereg.node, state.dereg.at)
	return !undone && !state.inDoubtUntil.After(earliest(state.dereg.at, state.lastSent)) && !state.deregMissed
}

// expiryDue returns when an instance without heartbeats must be gone. A new owner may grant a full
// timeout, up to deadBeatLimit.
func (s *sighting) expiryDue(state instanceState) time.Time {
	last := latest(state.lastSent.Add(maxApplyDelay), state.inDoubtUntil)
	granted := latest(last, s.faults.lastChange().Add(mergeLimit)).Add(naming.DefaultDeleteTimeout + expirySlack)
	return earliest(granted, s.faults.expiry(s.node.name, state.lastSent, deadBeatLimit))
}

// beatDue returns from when a heartbeat binds the node. An instance that was healthy must stay so. Any
// other may have to wait for an owner or a merge.
func (s *sighting) beatDue(reg, b ack, wasHealthy bool) time.Time {
	switch n := s.node.name; {
	case s.faults.separated(b.node, n, b.at), !wasHealthy && s.healing():
		return never
	case wasHealthy:
		return b.at.Add(visibilityLimit)
	default:
		return latest(s.faults.ackDue(reg.node, n, reg.at), s.faults.due(b.node, n, b.at))
	}
}

// beatLasts returns until when a heartbeat keeps the instance listed and healthy.
func (s *sighting) beatLasts(reg, b ack, wasHealthy bool) time.Time {
	switch {
	case !wasHealthy && s.faults.during(reg.at, stoppingAll) && s.faults.during(b.at, stoppingAll):
		return b.at // only the last node to stop may have known the instance
	case s.now.Sub(s.faults.lastChange()) < 2*naming.DefaultBeatTimeout:
		return s.faults.served(b.at, naming.DefaultBeatTimeout-listcheck.LostBeatMargin)
	}
	return s.faults.served(b.at, naming.DefaultBeatTimeout-beatMargin)
}

// healing reports whether a node that was cut off has just returned.
func (s *sighting) healing() bool {
	return slices.ContainsFunc(s.faults, func(d disturbance) bool { return d.node != "" && d.merging(s.now) && !d.during(s.now) })
}
