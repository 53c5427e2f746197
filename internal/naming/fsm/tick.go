package fsm

import (
	"strings"
	"time"

	"nactor/internal/naming"
)

// recheckInterval is how often the owner revisits instances whose heartbeat checks are turned off.
const recheckInterval = 5 * time.Second

// backlogRecheck is how soon after a backlog of heartbeats their timeouts apply again.
const backlogRecheck = 2 * time.Second

// healthAction is the outcome of checking one instance's health.
type healthAction uint8

const (
	noChange      healthAction = iota
	markLate                   // see [naming.Late]
	markUnhealthy              // the heartbeat timeout has passed
	evict                      // the delete timeout has passed
)

// tick applies timeouts in one pass: it marks instances unhealthy or removes them, drops expired
// overrides, and sets the next deadline.
func (t *step) tick() {
	t.hasDeadline = false
	t.expire()
	for _, in := range t.supersededOrphans() {
		t.endOrphans(in.Addr(), t.latestAt(in))
	}
	for _, addr := range t.newPorts() { // before the drain that holds them back can expire
		t.refreshOverride(addr)
	}
	for addr, o := range t.overrides {
		if t.overrideExpired(o) && !t.holdsBack(addr) {
			t.deleteOverride(addr)
			t.emit(naming.InstanceMetadataChanged, nil)
			continue
		}
		if t.needsRefresh(addr) {
			t.refreshOverride(addr)
		}
		if expired := t.hostDrainExpired(o); expired && t.env.WritePending {
			t.scheduleTick(t.env.Now.Add(refreshRetry))
		} else if expired {
			t.limitDrain(addr)
		}
	}
	if !t.Changed && t.serviceExpired() {
		t.destroy()
	}
}

// tickWouldChange is a dry run of tick. If it returns false, it has set the next deadline.
func (t *step) tickWouldChange() bool {
	for _, in := range t.instances {
		if in.Ephemeral && t.checkHealth(in) != noChange {
			return true
		}
	}
	for addr, o := range t.overrides {
		if t.overrideExpired(o) || t.needsRefresh(addr) || t.hostDrainExpired(o) {
			return true
		}
	}
	return t.serviceExpired() || len(t.supersededOrphans()) > 0 || len(t.newPorts()) > 0
}

// An instance that seems to be gone may be alive, so its override is kept at least this long, however
// short the TTL.
const (
	// After the service was loaded without the instance: clients register again after a restart.
	loadedOverrideGrace = naming.DefaultDeleteTimeout
	// After a member was seen to be unreachable, which is sampled every 5 s.
	unreachableOverrideGrace = 6 * time.Second
)

// overrideExpired reports whether an orphaned override has reached its TTL, and is no longer kept.
func (t *step) overrideExpired(o override) bool {
	if !o.orphaned {
		return false
	}
	ttl := t.env.Rules.OverrideTTL
	deadline := o.since.Add(ttl)
	if o.loaded {
		deadline = max(deadline, o.since.Add(loadedOverrideGrace))
	}
	if t.env.LastUnreachable != 0 {
		deadline = max(deadline, t.env.LastUnreachable.Add(max(ttl, unreachableOverrideGrace)))
	}
	if o.KeptUntil != 0 {
		deadline = max(deadline, t.keptUntil(o))
	}
	return t.reached(nextSweep(deadline, t.env.Rules.OverrideSweep))
}

// serviceExpired reports whether a service without metadata has been empty for long enough.
func (t *step) serviceExpired() bool {
	return t.exists && t.meta == nil && len(t.instances)+len(t.overrides) == 0 &&
		t.reached(nextSweep(t.lastChange.Add(t.env.Rules.EmptyServiceTTL), t.env.Rules.EmptyServiceSweep))
}

// nextSweep rounds a deadline up to a multiple of interval, unless that is 0.
func nextSweep(deadline naming.Instant, interval time.Duration) naming.Instant {
	if interval == 0 {
		return deadline
	}
	return deadline.Add((interval - time.Duration(deadline)%interval) % interval)
}

// reached reports whether a deadline has passed. If not, it schedules a tick for it.
func (t *step) reached(deadline naming.Instant) bool {
	if deadline > t.env.Now {
		t.scheduleTick(deadline)
	}
	return deadline <= t.env.Now
}

func (t *step) expire() {
	var expired []*naming.Instance
	kept := t.instances[:0]
	for i, in := range t.instances {
		if in.Ephemeral {
			switch t.checkHealth(in) {
			case evict:
				if !t.promoteStandby(i) {
					expired = append(expired, in)
					continue
				}
			case markLate:
				t.setLate(i, true)
			case markUnhealthy:
				t.toggleHealth(i)
			}
		}
		kept = append(kept, t.instances[i])
	}
	clear(t.instances[len(kept):])
	t.instances = kept
	for _, in := range expired {
		t.orphanOverride(in.Addr())
		t.emit(naming.InstanceExpired, in)
	}
}

// checkHealth compares an ephemeral instance's last heartbeat with its timeouts, and schedules a
// tick for the next timeout.
func (t *step) checkHealth(in *naming.Instance) healthAction {
	now, rules := t.env.Now, t.env.Rules
	if in.Published() {
		return noChange // it lasts as long as its connection, or the lease of that node
	}
	if in.Client != nil {
		if deadline, lost := in.Client.Deadline(in.Clock, t.env); lost && t.reached(deadline) {
			if rules.Expire {
				return evict
			}
			t.scheduleTick(now.Add(recheckInterval))
		}
		return noChange
	}
	if !rules.HealthCheck || t.skipsBeatCheck(in) {
		t.scheduleTick(now.Add(recheckInterval))
		return noChange
	}
	last := max(in.Clock.TimeoutStart(), rules.CheckSince)
	if t.env.Backlog {
		last = last.Add(naming.BacklogGrace)
		t.scheduleTick(now.Add(backlogRecheck))
	}
	elapsed, timeouts := now.Since(last), rules.Timeouts(in.Metadata)
	if rules.Expire && elapsed >= timeouts.Deleted {
		return evict
	}
	action := noChange
	if in.Healthy && elapsed >= timeouts.Unhealthy {
		action = markUnhealthy
	} else if t.mayTurnLate(in) && t.reached(last.Add(t.lateAfter(in))) {
		action = markLate
	}
	t.scheduleTimeouts(timeouts, last, in.Healthy && action != markUnhealthy)
	return action
}

// mayTurnLate reports whether a healthy instance has sent no heartbeat since this owner took over.
func (t *step) mayTurnLate(in *naming.Instance) bool {
	return t.env.MarkLate && in.Healthy && !in.Late && in.Clock.LastBeat() < in.Clock.TimeoutStart()
}

func (t *step) lateAfter(in *naming.Instance) time.Duration {
	return t.env.Rules.BeatTimeout(in.Metadata) / 2
}

// skipsBeatCheck reports whether the instance is exempt from heartbeat checks. In Nacos 2.0.3 the
// metadata enableClientBeat=true on the instance or service skips the check, despite its name.
func (t *step) skipsBeatCheck(in *naming.Instance) bool {
	v, ok := in.Metadata.Get(naming.MetaClientBeat)
	if !ok && t.meta != nil {
		v, ok = t.meta.Metadata.Get(naming.MetaClientBeat)
	}
	return ok && strings.EqualFold(v, "true")
}

// scheduleCheck schedules a tick for the next timeout of an instance whose last heartbeat was at
// from.
func (t *step) scheduleCheck(in *naming.Instance, from naming.Instant) {
	if !in.Ephemeral {
		return
	}
	if in.Client != nil {
		if deadline, lost := in.Client.Deadline(in.Clock, t.env); lost {
			t.scheduleTick(deadline)
		}
		return
	}
	t.scheduleTimeouts(t.env.Rules.Timeouts(in.Metadata), from, in.Healthy)
}

func (t *step) scheduleTimeouts(timeouts naming.Timeouts, from naming.Instant, healthy bool) {
	if healthy {
		t.scheduleTick(from.Add(timeouts.Unhealthy))
	}
	if t.env.Rules.Expire {
		t.scheduleTick(from.Add(timeouts.Deleted))
	}
}
