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

// maxSketched is how many subscriptions of 1.x clients a node names to another, in a sketch or in a list.
const maxSketched = 10_000

func hashSubscription(key naming.Key, addr netip.AddrPort) uint32 {
	return uint32(events.Identify(key.Namespace, key.Group, key.Name, addr.String()))
}

func (s *Server) udpSubscriptions() *overlap.Sketch {
	var hashes []uint32
	s.cfg.EachUDPSubscription(func(key naming.Key, addr netip.AddrPort) { hashes = append(hashes, hashSubscription(key, addr)) })
	return new(overlap.New(hashes, maxSketched))
}

// repeatedSubscriptions returns by how much the sum of the nodes' subscriptions is too high.
func (s *Server) repeatedSubscriptions(nodes []nodeSamples) (n int, estimated bool) {
	if !slices.ContainsFunc(nodes, func(n nodeSamples) bool { return n.UDP == nil }) {
		return overlap.Repeats(mapSlice(nodes, func(n nodeSamples) overlap.Sketch { return *n.UDP }))
	}
	// 0.5.0 sends no sketch, but lists its subscribers.
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	var hashes []uint32
	for _, ns := range s.namespaces() {
		list := s.cfg.Audience.SubscribersLike(ctx, naming.Key{Namespace: ns}, true)
		estimated = estimated || len(list) >= maxSketched || ctx.Err() != nil
		for _, sub := range list {
			if sub.Connection == "" {
				hashes = append(hashes, hashSubscription(sub.Key, sub.Addr))
			}
		}
	}
	slices.Sort(hashes)
	return len(hashes) - len(slices.Compact(hashes)), estimated
}
