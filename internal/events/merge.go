package events

import (
	"cmp"
	"slices"
	"time"
)

// MergeWindow is how far apart the copies of a fact can be. Clocks may differ by a minute.
const MergeWindow = 90 * time.Second

// group returns the copies of each fact, newest first. An ID that recurs on the same node for the same
// cause is another fact, as when a node is lost twice.
func group(all []Event) (facts [][]Event) {
	slices.SortFunc(all, func(a, b Event) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), newestFirst(a, b), cmp.Compare(a.Seq, b.Seq))
	})
	all = slices.CompactFunc(all, func(a, b Event) bool { return a.Node == b.Node && a.Seq == b.Seq })
	for _, e := range all {
		if last := len(facts) - 1; last >= 0 && isCopy(e, facts[last]) {
			facts[last] = append(facts[last], e)
		} else {
			facts = append(facts, []Event{e})
		}
	}
	return facts
}

func isCopy(e Event, fact []Event) bool {
	recurs := slices.ContainsFunc(fact, func(o Event) bool { return o.Node == e.Node && o.Cause == e.Cause })
	return e.ID == fact[0].ID && fact[0].Time.Sub(e.Time) <= MergeWindow && !recurs
}

// merge returns one event for the copies of a fact: the sum of a delivery's parts, or else the first
// copy that is not just an echo from the database.
func merge(copies []Event, at time.Time) Event {
	e := copies[0]
	for _, o := range copies[1:] {
		switch {
		case e.isDelivery():
			e.Details = addDeliveries(*e.Details, o.Details)
		case o.Cause != Database:
			e = o
		}
	}
	if e.Kind == ServiceDelivery {
		e.Details = countOnce(*e.Details, copies)
	}
	if len(e.Undelivered) > maxUndelivered { // only a sum has that many, and its details are a copy
		e.Undelivered = e.Undelivered[:maxUndelivered]
	}
	e.Time = at
	return e
}

func (e *Event) isDelivery() bool { return kinds[e.Kind].class == deliveries }

func addDeliveries(sum Details, part *Details) *Details {
	sum.Subscribers += part.Subscribers
	sum.Delivered += part.Delivered
	sum.Omitted = max(sum.Omitted, part.Omitted)
	if sum.Slowest == "" || part.SlowestMs > sum.SlowestMs {
		sum.Slowest, sum.SlowestMs = part.Slowest, part.SlowestMs
	}
	sum.Undelivered = slices.Sorted(slices.Values(slices.Concat(sum.Undelivered, part.Undelivered)))
	return &sum
}
