package webhook

import (
	"sync"
	"time"

	"nactor/internal/events"
)

// Limits on the outages that a node watches. A service that was retired never recovers.
const (
	maxOutages   = 100_000
	maxOutageAge = 7 * 24 * time.Hour
	sweepEvery   = time.Hour // for those of that age
)

// outages holds the services that have lost their last available instance. All nodes derive the same
// events from the same losses, whichever of them owns the service by then.
type outages struct {
	watched map[events.Resource]*outage
	pending map[events.Resource]*outage // those that are not reported yet, or may have changed
	sweptAt time.Time
	changed changeList
}

// changeList has its own lock, because the replica adds to it while a check reads the replica.
type changeList struct {
	mu       sync.Mutex
	services []events.Resource
}

func (c *changeList) add(service events.Resource) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.services) < maxQueued {
		c.services = append(c.services, service)
	}
}

func (c *changeList) take() (services []events.Resource, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	services = c.services
	c.services = nil
	return services, len(services) < maxQueued
}

type outage struct {
	loss     event
	due      time.Time // by this node's clock
	reported bool
	// next is a loss soon after the reported one. It counts only after a recovery, because a new owner
	// with an outdated replica finds the same outage again.
	next *event
}

// begin starts to watch a service. It reports false if there is no room.
func (all *outages) begin(loss event, due time.Time, report func(event)) bool {
	old := all.watched[loss.Resource]
	switch {
	case old == nil && len(all.watched) >= maxOutages:
		return false
	case old == nil:
	case !loss.Time.After(old.loss.Time): // two owners can overlap
		return true
	case old.reported && loss.Time.Sub(old.loss.Time) <= events.MergeWindow:
		old.next = &loss
		return true
	case old.reported: // it was available between two checks
		report(old.recovery(loss.Time))
	}
	all.watch(loss, due)
	return true
}

func (all *outages) watch(loss event, due time.Time) {
	loss.Since = loss.Time
	all.watched[loss.Resource] = &outage{loss: loss, due: due}
	all.pending[loss.Resource] = all.watched[loss.Resource]
}

// end forgets an outage, and watches its next loss, if it has one.
func (all *outages) end(o *outage, nextDue time.Time) {
	delete(all.watched, o.loss.Resource)
	delete(all.pending, o.loss.Resource)
	if o.next != nil {
		all.watch(*o.next, nextDue)
	}
}

// endIfRecovery ends the outage whose recovery x is. This node's checks may have missed it.
func (all *outages) endIfRecovery(x event, nextDue time.Time) {
	if o := all.watched[x.Resource]; o != nil && x.ID == o.recovery(x.Time).ID {
		all.end(o, nextDue)
	}
}

// takePending returns the outages that a check must visit.
func (all *outages) takePending(now time.Time) map[events.Resource]*outage {
	pending := all.pending
	all.pending = map[events.Resource]*outage{}
	changed, complete := all.changed.take()
	if !complete || now.Sub(all.sweptAt) >= sweepEvery {
		all.sweptAt = now
		return all.watched
	}
	for _, service := range changed {
		if o := all.watched[service]; o != nil {
			pending[service] = o
		}
	}
	return pending
}

// check reports the outages that have lasted until they were due, and their ends.
func (all *outages) check(
	now time.Time, delay time.Duration, available func(events.Resource) bool, refresh func(events.Resource, *facts), report func(event),
) {
	for service, o := range all.takePending(now) {
		switch {
		case now.Before(o.due):
			all.pending[service] = o
		case available(service):
			if o.reported {
				report(o.recovery(now))
			}
			all.end(o, now.Add(delay))
		case !o.reported:
			o.reported = true
			refresh(service, &o.loss.facts)
			report(o.loss)
		case now.Sub(o.due) > maxOutageAge:
			delete(all.watched, service)
		default: // for the recovery, after which they are gone
			refresh(service, &o.loss.facts)
		}
	}
}

func (o *outage) recovery(at time.Time) event {
	return event{
		ID: o.loss.ID.And(1), Time: at.UTC(), Kind: ServiceRecovered, Resource: o.loss.Resource,
		Since: o.loss.Since, Cause: o.loss.Cause, Reason: o.loss.Reason, facts: o.loss.facts,
	}
}
