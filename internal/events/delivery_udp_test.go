package events

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestUDPSubscriberCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, tl := cluster(t, 3)
		udp := func(address string) Subscriber { return UDPSubscriber{netip.MustParseAddrPort(address)} }
		always, once, never := udp("10.0.0.1:1"), udp("10.0.0.2:1"), udp("10.0.0.3:1")
		connected := netip.MustParseAddrPort("10.0.0.4:1") // another connection on each node
		change := Change{Resource: service("a"), ID: 7}
		for _, n := range nodes {
			n.Subscribe(func(e Event) {
				if e.UDP != nil {
					t.Error("a webhook would get the sketches")
				}
			})
			n.Expect(change, []Subscriber{always, once, never, connected})
			n.Confirm(change.Resource, always, time.Now())
			n.Confirm(change.Resource, connected, time.Now())
		}
		nodes[1].Confirm(change.Resource, once, time.Now())
		time.Sleep(2 * deliveryTimeout)
		list := find(t, tl, Query{})
		if len(list) != 1 {
			t.Fatalf("got %d events, want 1", len(list))
		}
		got := list[0].Details
		if got.Delivered != 5 || got.Subscribers != 6 || !slices.Equal(got.Undelivered, []string{never.String()}) || got.UDP != nil {
			t.Errorf("got %+v, want 5 of 6 reached, all but %s, and no sketches", got, never)
		}
	})
}
