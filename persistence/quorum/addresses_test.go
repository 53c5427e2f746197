package quorum

import (
	"testing"
	"time"
)

// A node at a dead member's address gets that member's messages, and must not count in its place.
func TestMovedNodeCountsOnce(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"the candidate itself": 3, "another voter": 5} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inVirtualTime(t, func(t *testing.T) {
				c := newTestCluster(t, size, nil)
				c.leader()
				minority, dead := c.nodes[:size/2], c.nodes[size/2:]
				for _, n := range dead {
					n.crash(t)
				}
				time.Sleep(3 * time.Second)
				term := minority[0].term()
				c.mu.Lock()
				for _, n := range dead {
					c.addrs[n.NodeID()] = minority[0].addr
				}
				c.mu.Unlock()
				time.Sleep(10 * time.Second)
				for _, n := range minority {
					if n.IsLeader() || n.term() != term {
						t.Errorf("a minority held an election: term %d after %d", n.term(), term)
					}
				}
			})
		})
	}
}
