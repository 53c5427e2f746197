package service

import (
	"strings"
	"time"

	"nactor/internal/naming"
)

// recheck is how long an owner waits before it looks again at instances whose heartbeats are not
// judged at the moment (health checks switched off).
const recheck = 5 * time.Second

// verdict is what a pass over the instances finds about one.
type verdict uint8

const (
	fine    verdict = iota
	silent          // it turns unhealthy
	overdue         // it is removed
)

// tick lets time pass: one pass over the instances turns the overdue unhealthy and removes the long
// overdue, and finds when to look again.
func (t *step) tick() {
	t.ticks = false
	t.expire()
	for addr, o := range t.overlays {
		if t.overlayExpired(o) {
			t.drop(addr)
			t.tell(naming.InstanceMetadataChanged, nil)
		}
	}
	if !t.Changed && t.serviceExpired() {
		t.vanish()
	}
}

// tickWouldChange is a dry run of tick. If it returns false, it has set the next deadline.
func (t *step) tickWouldChange() bool {
	for _, in := range t.instances {
		if in.Ephemeral && t.judge(in) != fine {
			return true
		}
	}
	for _, o := range t.overlays {
		if t.overlayExpired(o) {
			return true
		}
	}
	return t.serviceExpired()
}

// overlayExpired reports whether an overlay has outlived its instance for long enough.
func (t *step) overlayExpired(o overlay) bool {
	return o.gone && t.reached(max(o.since, t.env.Away).Add(t.env.Rules.Remember))
}

// serviceExpired reports whether a service without metadata has been empty for long enough.
func (t *step) serviceExpired() bool {
	return t.born && t.meta == nil && len(t.instances)+len(t.overlays) == 0 && t.reached(t.touched.Add(t.env.Rules.EmptyService))
}

// reached reports whether a deadline has passed. If not, it schedules a tick for it.
func (t *step) reached(deadline naming.Instant) bool {
	if deadline > t.env.Now {
		t.wake(deadline)
	}
	return deadline <= t.env.Now
}

func (t *step) expire() {
	var expired []*naming.Instance
	kept := t.instances[:0]
	for i, in := range t.instances {
		if in.Ephemeral {
			switch t.judge(in) {
			case overdue:
				if !t.succeed(i) {
					expired = append(expired, in)
					continue
				}
			case silent:
				t.flip(i)
			}
		}
		kept = append(kept, t.instances[i])
	}
	clear(t.instances[len(kept):])
	t.instances = kept
	for _, in := range expired {
		t.gone(in.Addr())
		t.tell(naming.InstanceExpired, in)
	}
}

// judge holds the silence of an ephemeral instance against its time-outs, and makes sure that the next
// one is seen.
func (t *step) judge(in *naming.Instance) verdict {
	now, rules := t.env.Now, t.env.Rules
	if in.Client != nil {
		gone, next := in.Client.Judge(in.Clock, t.env)
		t.wake(next)
		if gone && rules.Expire {
			return overdue
		}
		return fine
	}
	if !rules.HealthCheck || t.beatless(in) {
		t.wake(now.Add(recheck))
		return fine
	}
	last := max(in.Clock.Last(), rules.Since)
	quiet := now.Since(last)
	if rules.Expire && quiet >= naming.DeleteTimeout(in.Metadata) {
		return overdue
	}
	found := fine
	if in.Healthy && quiet >= naming.BeatTimeout(in.Metadata) {
		found = silent
	}
	t.expect(in, last, in.Healthy && found == fine)
	return found
}

// beatless reports whether heartbeats of the instance are not judged: metadata enableClientBeat=true of
// the instance or the service skips the check in Nacos 2.0.3, whatever its name says.
func (t *step) beatless(in *naming.Instance) bool {
	v, ok := in.Metadata.Get(naming.MetaClientBeat)
	if !ok && t.meta != nil {
		v, ok = t.meta.Metadata.Get(naming.MetaClientBeat)
	}
	return ok && strings.EqualFold(v, "true")
}

// await makes sure that a tick sees the next time-out of an instance, last heard of at from.
func (t *step) await(in *naming.Instance, from naming.Instant) { t.expect(in, from, in.Healthy) }

func (t *step) expect(in *naming.Instance, from naming.Instant, healthy bool) {
	if !in.Ephemeral {
		return
	}
	if in.Client != nil {
		t.wake(in.Client.Look(t.env.Now, from))
		return
	}
	if healthy {
		t.wake(from.Add(naming.BeatTimeout(in.Metadata)))
	}
	if t.env.Rules.Expire {
		t.wake(from.Add(naming.DeleteTimeout(in.Metadata)))
	}
}
