package events

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// deliveryTimeout is how long subscribers have to confirm a change. It includes a retry of each
	// kind of push.
	deliveryTimeout = 15 * time.Second
	// joinWindow is how long later changes of a service count as one with the first. Pushes coalesce
	// them too.
	joinWindow = time.Second

	maxUndelivered = 20
	maxTracked     = 500_000 // subscribers, over all open deliveries
	maxOpen        = 32      // deliveries of one resource
)

// Subscriber is a client that is to get a change. It must be comparable, and String returns its
// address, with or without a port, in canonical form.
type Subscriber = fmt.Stringer

// Change is a change that is on its way to subscribers.
type Change struct {
	Resource
	ID ID // the same on all nodes
	// State, if set, replaces ID. It is asked only for the last of the changes that count as one.
	State interface{ ID() ID }

	MD5, PreviousMD5, Gray string // of a config
}

type delivery struct {
	Change
	began     time.Time
	waiting   map[Subscriber]time.Time // since when; zero once it has confirmed
	confirmed int
	slowest   Subscriber
	took      time.Duration
}

// deliveryTracker holds the deliveries that wait for confirmations. The zero value is ready to use.
type deliveryTracker struct {
	tracked atomic.Int64

	mu   sync.Mutex
	open map[Resource][]*delivery // oldest first
}

// OnConfigChange sets a callback for each change of a config that this node sees, with the listeners
// that it notifies. f must not block.
func (r *Recorder) OnConfigChange(f func(Change, []Subscriber)) { r.onConfigChange.Store(&f) }

// Expect begins the record of a change's delivery. Call it before the subscribers are notified.
func (r *Recorder) Expect(c Change, subscribers []Subscriber) {
	if r == nil {
		return
	}
	if f := r.onConfigChange.Load(); f != nil && c.DataID != "" {
		(*f)(c, subscribers)
	}
	if len(subscribers) == 0 {
		return
	}
	t, now := &r.deliveries, time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.deliveryOf(c, now, len(subscribers))
	if d == nil {
		r.queues[deliveries].countDrop()
		return
	}
	for _, s := range subscribers {
		since, known := d.waiting[s]
		switch {
		case !known:
			t.tracked.Add(1)
		case since.IsZero():
			d.confirmed--
		default:
			continue
		}
		d.waiting[s] = now
	}
}

// deliveryOf returns the delivery that a change belongs to, or nil if too many are open.
func (t *deliveryTracker) deliveryOf(c Change, now time.Time, subscribers int) *delivery {
	open := t.open[c.Resource]
	if last := len(open) - 1; last >= 0 && open[last].joinable(now) {
		open[last].Change = c // nodes batch changes differently, but arrive at the same state
		return open[last]
	}
	if len(open) == maxOpen || t.tracked.Load()+int64(subscribers) > maxTracked {
		return nil
	}
	if t.open == nil {
		t.open = map[Resource][]*delivery{}
	}
	d := &delivery{Change: c, began: now, waiting: make(map[Subscriber]time.Time, subscribers)}
	t.open[c.Resource] = append(open, d)
	return d
}

func (d *delivery) joinable(now time.Time) bool {
	return d.Service != "" && now.Sub(d.began) < joinWindow
}

// Confirm records that a subscriber has a resource as it was at the time asOf.
func (r *Recorder) Confirm(res Resource, s Subscriber, asOf time.Time) {
	if r == nil || r.deliveries.tracked.Load() == 0 {
		return
	}
	t := &r.deliveries
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.open[res] {
		since := d.waiting[s]
		if since.IsZero() || asOf.Before(since) {
			continue
		}
		d.waiting[s] = time.Time{}
		d.confirmed++
		if took := time.Since(since); took >= d.took {
			d.slowest, d.took = s, took
		}
	}
}

// finished removes the deliveries that are complete or have timed out, and returns their events.
func (t *deliveryTracker) finished(now time.Time) (out []Event) {
	for _, d := range t.takeFinished(now) {
		t.tracked.Add(-int64(len(d.waiting)))
		out = append(out, d.event())
	}
	return out
}

func (t *deliveryTracker) takeFinished(now time.Time) (done []*delivery) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for res, open := range t.open {
		open = slices.DeleteFunc(open, func(d *delivery) bool {
			complete := d.confirmed == len(d.waiting) && !d.joinable(now)
			if !complete && now.Sub(d.began) < deliveryTimeout {
				return false
			}
			done = append(done, d)
			return true
		})
		if t.open[res] = open; len(open) == 0 {
			delete(t.open, res)
		}
	}
	return done
}

func (d *delivery) event() Event {
	details := &Details{MD5: d.MD5, Subscribers: len(d.waiting), Delivered: d.confirmed, SlowestMs: d.took.Milliseconds()}
	if d.slowest != nil {
		details.Slowest = d.slowest.String()
	}
	for s, since := range d.waiting {
		if !since.IsZero() && len(details.Undelivered) < maxUndelivered {
			details.Undelivered = append(details.Undelivered, s.String())
		}
	}
	slices.Sort(details.Undelivered)
	details.UDP = d.udpAudience()
	if d.State != nil {
		d.ID = d.State.ID()
	}
	kind := ConfigDelivery
	if d.Service != "" {
		kind = ServiceDelivery
	}
	return Event{Time: d.began, ID: deliveryID(kind, d.Resource, d.ID), Kind: kind, Resource: d.Resource, Details: details}
}

func deliveryID(kind Kind, r Resource, change ID) ID {
	return Identify(string(kind), r.Namespace, r.Group, r.Service, r.DataID).And(uint64(change))
}
