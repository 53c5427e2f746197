package http

import (
	"context"
	"net/netip"
	"slices"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/overlap"
)

// A 1.x client is subscribed on each node that it has queried, but the overview counts it once.

const (
	maxSketched = 10_000 // subscriptions of 1.x clients in a node's sketch
	maxListed   = 2000   // subscriptions that are cheap enough to list for each poll of the overview
)

func hashSubscription(key naming.Key, addr netip.AddrPort) uint32 {
	return uint32(events.Identify(key.Namespace, key.Group, key.Name, addr.String()))
}

func (s *Server) udpSubscriptions() *overlap.Sketch {
	var hashes []uint32
	s.cfg.EachUDPSubscription(func(key naming.Key, addr netip.AddrPort) { hashes = append(hashes, hashSubscription(key, addr)) })
	return new(overlap.New(hashes, maxSketched))
}

// repeatedSubscriptions returns by how much the sum of the nodes' subscriptions is too high.
func (s *Server) repeatedSubscriptions(nodes []nodeSamples, sum int) (n int, estimated bool) {
	var sketches []overlap.Sketch
	for _, node := range nodes {
		if node.UDP != nil { // 0.5.0 sends none
			sketches = append(sketches, *node.UDP)
		}
	}
	incomplete := len(sketches) < len(nodes)
	if incomplete && sum <= maxListed {
		return s.repeatsInLists()
	}
	n, estimated = overlap.Repeats(sketches)
	return n, estimated || incomplete
}

// repeatsInLists counts the repeats in the lists of subscribers, which nodes of any release return.
func (s *Server) repeatsInLists() (n int, estimated bool) {
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	var hashes []uint32
	for _, ns := range s.namespaces() {
		for _, sub := range s.cfg.Audience.SubscribersLike(ctx, naming.Key{Namespace: ns}, true) {
			if sub.Connection == "" {
				hashes = append(hashes, hashSubscription(sub.Key, sub.Addr))
			}
		}
	}
	slices.Sort(hashes)
	return len(hashes) - len(slices.Compact(hashes)), ctx.Err() != nil
}
