package sim

import (
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// This file records the faults of a run. All exemptions from the checker's rules derive from them.

const (
	visibilityLimit = listcheck.Visible
	relayLimit      = listcheck.Relay
	ownerLossLimit  = listcheck.Failover
	mergeLimit      = listcheck.Merge
	unreadyLimit    = 10 * time.Second // from the cut of its actor port until a node is unready
)

// never is the time of what has not happened yet.
var never = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// disturbance is a fault as the checker sees it.
type disturbance struct {
	kind     disturbanceKind
	node     string // the node that is cut off from all others, if any
	from, to time.Time
}

type disturbanceKind string

const (
	memberChange disturbanceKind = "member change" // a node starts or stops, or loses its connections
	linkCut      disturbanceKind = "link cut"      // one link, port or direction
	partitioned  disturbanceKind = "partition"
	paused       disturbanceKind = "pause"
	portCut      disturbanceKind = "actor port cut"
	lossy        disturbanceKind = "message loss"
	starved      disturbanceKind = "lack of CPU time"
	overlapping  disturbanceKind = "overlap" // of a fault of a node and one of the network
	slowed       disturbanceKind = "latency"
	stoppingAll  disturbanceKind = "full stop"
	outage       disturbanceKind = "full restart" // from the last node that served to the first
)

// disturbances is sorted by start.
type disturbances []disturbance

// begin records that a fault lasts until end is called.
func (w *world) begin(kind disturbanceKind, node string) {
	w.record(disturbance{kind, node, time.Now(), never})
}

// recordEvent records that a node joined or left.
func (w *world) recordEvent() { w.record(disturbance{memberChange, "", time.Now(), time.Now()}) }

func (w *world) record(d disturbance) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, d)
}

// end records that the faults of some kinds have ended.
func (w *world) end(kinds ...disturbanceKind) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = slices.Clone(w.history) // readers hold the old one without the lock
	for i, d := range w.history {
		if slices.Contains(kinds, d.kind) {
			w.history[i].to = earliest(d.to, time.Now())
		}
	}
}

func (w *world) disturbances() disturbances {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.history
}

// separates reports whether node n cannot be expected to know what happens at origin. A node whose
// actor port is cut has no such excuse: it can tell, and must become unready.
func (d disturbance) separates(origin, n string) bool {
	return d.node != "" && origin != n && (d.node == origin || d.node == n && d.kind != portCut)
}

// discarded reports whether origin acknowledged something at t that it may never have passed on: its
// actor port was cut, and it was about to find that out and start over with the others' data. Or all
// nodes were stopping, and those that return first may have been gone already.
func (ds disturbances) discarded(origin string, t time.Time) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool {
		return (d.kind == portCut && d.node == origin || d.kind == stoppingAll) && d.during(t)
	})
}

// resumedWithin reports whether a node's pause ended less than limit before t.
func (ds disturbances) resumedWithin(node string, t time.Time, limit time.Duration) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool {
		return d.kind == paused && d.node == node && !t.Before(d.to) && t.Sub(d.to) <= limit+visibilityLimit
	})
}

// afterPause returns when a grace period on a node ends: not within reconnectWindow of a pause that
// interrupted it.
func (ds disturbances) afterPause(node string, from, to time.Time) time.Time {
	for _, d := range ds {
		if d.kind == paused && d.node == node && d.from.Before(to) && d.to.After(from) {
			to = latest(to, d.to.Add(reconnectWindow))
		}
	}
	return to
}

// leaseRace reports whether origin returned just as the lease of its publications ran out at t. Some
// nodes may then have dropped them and others not, from which they come back.
func (ds disturbances) leaseRace(origin string, t time.Time) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool {
		return d.node == origin && t.Sub(d.from) >= naming.ConnectionGrace && t.Sub(d.from) < lostNodeLimit && t.Sub(earliest(d.to, t)) < relayLimit
	})
}

// undetected reports whether a cut was so recent at t that the nodes were neither relaying nor
// unready yet. Until then it is a partition between its two ends.
func (ds disturbances) undetected(t time.Time) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool {
		return (d.kind == linkCut || d.kind == portCut) && !t.Before(d.from) && t.Sub(d.from) < relayLimit
	})
}

// during reports whether the fault was in effect at t.
func (d disturbance) during(t time.Time) bool { return !t.Before(d.from) && t.Before(d.to) }

// merging reports whether t is between the start of the fault and the end of the merge after it.
func (d disturbance) merging(t time.Time) bool {
	return !t.Before(d.from) && t.Before(d.to.Add(mergeLimit))
}

// ackDue returns when node n must list what origin acknowledged at t. An owner had the change by
// then, so only a failover that begins around t can delay it.
func (ds disturbances) ackDue(origin, n string, t time.Time) time.Time {
	return ds.dueAfter(origin, n, t, t.Add(-visibilityLimit))
}

// due returns when node n must reflect what happened at origin at t, which may have to wait for a
// new owner.
func (ds disturbances) due(origin, n string, t time.Time) time.Time {
	return ds.dueAfter(origin, n, t, time.Time{})
}

// dueAfter ignores the failovers that began before since.
func (ds disturbances) dueAfter(origin, n string, t, since time.Time) time.Time {
	due := t.Add(visibilityLimit)
	delay := func(from, until time.Time) {
		if !from.After(due) && until.After(t) {
			due = latest(due, until)
		}
	}
	for _, d := range ds {
		switch {
		case d.kind == lossy, d.kind == starved, d.kind == overlapping, d.separates(origin, n), d.kind == paused && d.node == n, d.kind == portCut && d.node == origin:
			delay(d.from, d.to.Add(mergeLimit))
		case d.kind == portCut && d.node == n:
			delay(d.from, d.from.Add(unreadyLimit))
		case d.kind == linkCut:
			delay(d.from, d.from.Add(relayLimit))
		case d.kind == slowed:
			if !d.from.After(due) && d.to.After(t) {
				due = due.Add(visibilityLimit)
			}
		default:
			for _, failover := range []time.Time{d.from, d.to} {
				if !failover.Before(since) {
					delay(failover, failover.Add(ownerLossLimit))
				}
			}
		}
	}
	return due
}

// expiry returns when node n must have dropped what times out limit after t. Changes of owner do not
// extend that. Random message loss, an overlap and an outage restart it, and a node that was cut off may
// need the merge.
func (ds disturbances) expiry(n string, t time.Time, limit time.Duration) time.Time {
	due := t.Add(limit)
	for _, d := range ds {
		switch {
		case d.from.After(due) || d.to.Before(t):
		case d.kind == lossy, d.kind == starved, d.kind == overlapping, d.kind == outage:
			due = latest(due, d.to.Add(limit))
		case d.node == n && d.kind != portCut:
			due = latest(due, d.to.Add(mergeLimit))
		}
	}
	return due
}

// served returns when the cluster has served for d since t.
func (ds disturbances) served(t time.Time, d time.Duration) time.Time {
	end := t.Add(d)
	for _, o := range ds {
		if o.kind == outage && o.from.Before(end) && o.to.After(t) && t != never {
			end = end.Add(o.to.Sub(latest(o.from, t)))
		}
	}
	return end
}

// separated reports whether a fault separated n from origin at t.
func (ds disturbances) separated(origin, n string, t time.Time) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool { return d.separates(origin, n) && d.during(t) })
}

// during reports whether a fault of one of these kinds was in effect at t.
func (ds disturbances) during(t time.Time, kinds ...disturbanceKind) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool { return slices.Contains(kinds, d.kind) && d.during(t) })
}

// merging reports whether a fault of one of these kinds, or the merge after it, is in progress.
func (ds disturbances) merging(t time.Time, kinds ...disturbanceKind) bool {
	return slices.ContainsFunc(ds, func(d disturbance) bool { return slices.Contains(kinds, d.kind) && d.merging(t) })
}

// lastChange returns when a fault last began or ended.
func (ds disturbances) lastChange() (last time.Time) {
	for _, d := range ds {
		last = latest(last, d.from)
		if d.to != never {
			last = latest(last, d.to)
		}
	}
	return last
}

// settled reports whether the cluster has recovered from all faults.
func (ds disturbances) settled(now time.Time) bool {
	return now.Sub(ds.lastChange()) > ownerLossLimit && !ds.merging(now, linkCut, partitioned, paused, portCut, lossy, starved, overlapping)
}

func latest(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }
func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
