package events

import (
	"time"

	"golang.org/x/time/rate"
)

const (
	// Each kind has a token bucket. The burst holds a mass expiry, and the rate bounds the cost of a
	// lasting flood.
	burst         = 20_000
	ratePerSecond = 100

	dampingWindow = time.Minute
	summaryEvery  = time.Second
	maxGaps       = 20 // that name their resource, per summary
)

// throttle decides which events are stored, and summarizes the others. The zero value is ready to use.
type throttle struct {
	buckets map[Kind]*rate.Limiter

	windowStart time.Time
	counts      map[ID]int    // by subject, in this window
	held        map[ID]*Event // the latest damped event of each subject

	summarizedAt time.Time
	gaps         map[gap]*Event
}

// gap identifies omitted events that are counted together.
type gap struct {
	cause    Cause
	of       Kind
	resource Resource
}

// admit reports whether an event is to be stored now.
func (t *throttle) admit(e *Event, now time.Time) bool {
	if !kinds[e.Kind].damped {
		return t.takeToken(e, now)
	}
	class := e.class()
	subject := Identify(e.Namespace, e.Group, e.Service, e.DataID, e.IP).And(uint64(e.Port)).And(uint64(class))
	if t.counts[subject] >= classes[class].perMinute {
		t.hold(subject, *e)
		return false
	}
	if !t.takeToken(e, now) {
		return false
	}
	t.counts[subject]++
	return true
}

func (t *throttle) takeToken(e *Event, now time.Time) bool {
	if e.Operator && kinds[e.Kind].class == instances {
		return true // a flood of registrations must not hide an operator's
	}
	b := t.buckets[e.Kind]
	if b == nil {
		if t.buckets == nil {
			t.buckets = map[Kind]*rate.Limiter{}
		}
		b = rate.NewLimiter(ratePerSecond, burst)
		t.buckets[e.Kind] = b
	}
	if !b.AllowN(now, 1) {
		t.omit(gap{RateLimit, e.Kind, e.Resource}, 1, e.Time)
		return false
	}
	return true
}

// hold keeps the latest event of a flapping subject, so that the timeline ends with its true state.
func (t *throttle) hold(subject ID, e Event) {
	if previous := t.held[subject]; previous != nil {
		details := *e.Details
		details.Omitted = previous.Omitted + 1
		e.Details = &details
	}
	t.held[subject] = &e
}

// release ends the damping window if that is due, and returns the events that were held.
func (t *throttle) release(now time.Time, force bool) (out []Event) {
	if !force && now.Sub(t.windowStart) < dampingWindow {
		return nil
	}
	for _, e := range t.held {
		out = append(out, *e)
	}
	t.windowStart, t.counts, t.held = now, map[ID]int{}, map[ID]*Event{}
	return out
}

// omit counts n events that are not stored, the first of which happened at the given time.
func (t *throttle) omit(g gap, n int, at time.Time) {
	if t.gaps[g] == nil && len(t.gaps) >= maxGaps {
		g.resource = Resource{}
	}
	e := t.gaps[g]
	if e == nil {
		if t.gaps == nil {
			t.gaps = map[gap]*Event{}
		}
		e = &Event{Time: at, Kind: Omitted, Resource: g.resource, Origin: Origin{Cause: g.cause}, Details: &Details{Of: g.of}}
		t.gaps[g] = e
	}
	e.Count += n
}

// summaries returns an event for each gap since the last summary, if one is due.
func (t *throttle) summaries(now time.Time, force bool) (out []Event) {
	if !force && now.Sub(t.summarizedAt) < summaryEvery {
		return nil
	}
	for _, e := range t.gaps {
		out = append(out, *e)
	}
	t.summarizedAt, t.gaps = now, nil
	return out
}
