package http

import (
	"net/netip"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/overlap"
)

// A 1.x client is subscribed on each node that it has queried, but the overview counts it once.

// maxSketched limits the subscriptions of 1.x clients in a node's sketch.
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
func repeatedSubscriptions(nodes []nodeSamples) (n int, estimated bool) {
	var sketches []overlap.Sketch
	for _, node := range nodes {
		if node.UDP != nil {
			sketches = append(sketches, *node.UDP)
		}
	}
	return overlap.Repeats(sketches)
}
