package events

import (
	"cmp"
	"net/netip"
	"slices"

	"nactor/internal/sys/overlap"
)

// UDPSubscriber is a 1.x client. Each node that it has queried pushes to it, so it can be in several
// parts of one delivery.
type UDPSubscriber struct{ netip.AddrPort }

// maxSketched bounds the size of an event. With more UDP subscribers on a node, the sum is an estimate.
const maxSketched = 512

// UDPAudience says which UDP subscribers a node's part of a delivery counts.
type UDPAudience struct {
	All     overlap.Sketch  `json:"all"`
	Reached *overlap.Sketch `json:"reached,omitempty"` // nil if all were
}

func hashAddress(address string) uint32 { return uint32(Identify(address)) }

// udpAudience returns nil if the delivery has no UDP subscriber.
func (d *delivery) udpAudience() *UDPAudience {
	var all, reached []uint32
	for s, since := range d.waiting {
		if _, udp := s.(UDPSubscriber); !udp {
			continue
		}
		hash := hashAddress(s.String())
		all = append(all, hash)
		if since.IsZero() {
			reached = append(reached, hash)
		}
	}
	if len(all) == 0 {
		return nil
	}
	audience := &UDPAudience{All: overlap.New(all, maxSketched)}
	if len(reached) < len(all) {
		audience.Reached = new(overlap.New(reached, maxSketched))
	}
	return audience
}

// countOnce corrects the sum of a delivery's parts for the subscribers that are in several. One that
// any node has reached has the change.
func countOnce(sum Details, parts []Event) *Details {
	var all, reached []overlap.Sketch
	var confirmed []uint32
	for _, part := range parts {
		if part.UDP == nil {
			continue
		}
		got := *cmp.Or(part.UDP.Reached, &part.UDP.All)
		all = append(all, part.UDP.All)
		reached = append(reached, got)
		confirmed = append(confirmed, got.Sample()...)
	}
	repeated, _ := overlap.Repeats(all)
	reachedAgain, _ := overlap.Repeats(reached)
	sum.Undelivered = slices.DeleteFunc(slices.Compact(slices.Clone(sum.Undelivered)), func(address string) bool {
		return slices.Contains(confirmed, hashAddress(address))
	})
	sum.Subscribers -= repeated
	sum.Delivered = min(sum.Delivered-reachedAgain, sum.Subscribers-len(sum.Undelivered)) // an estimate must not hide a miss
	sum.UDP = nil
	return &sum
}

// withoutAudience returns the event as it is shown outside the timeline's store.
func (e *Event) withoutAudience() Event {
	shown := *e
	if e.UDP != nil {
		shown.Details = new(*e.Details)
		shown.UDP = nil
	}
	return shown
}
