package quorum

import (
	"slices"
	"testing"
	"time"

	"nactor/persistence/storetest"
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

// withOldAddresses returns a leader, and a member that is down. old returns the addresses that the
// configuration has for them. The member is down because the race detector reports a harmless race
// in raft when the address of a live follower changes.
func withOldAddresses(t *testing.T, old func(c *testCluster) (leader, down string)) (*testCluster, *testNode) {
	c := emptyCluster(t)
	var servers []Server
	for i := range 3 {
		n := c.add(t.TempDir(), func(o *Options) { o.MayCampaign = func() bool { return i == 0 } })
		servers = append(servers, Server{n.NodeID(), n.addr})
	}
	servers[0].Addr, servers[1].Addr = old(c)
	c.nodes[1].crash(t)
	for _, n := range []*testNode{c.nodes[0], c.nodes[2]} {
		if err := n.Bootstrap(servers); err != nil {
			t.Fatal(err)
		}
	}
	return c, c.leader()
}

func TestNewNodeAtAMembersOldAddress(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c, leader := withOldAddresses(t, func(c *testCluster) (string, string) {
			return c.add(t.TempDir(), nil).addr, c.nodes[1].addr
		})
		fresh := c.nodes[3]
		if err := leader.AddVoter(t.Context(), fresh.NodeID(), fresh.addr); err != nil {
			t.Error(err)
		}
	})
}

func TestSwappedAddressesAreRecorded(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c, leader := withOldAddresses(t, func(c *testCluster) (string, string) { return c.nodes[1].addr, c.nodes[0].addr })
		if err := leader.UpdateAddresses(t.Context()); err != nil {
			t.Fatal(err)
		}
		want := leader.Peers()
		c.mu.Lock()
		clear(c.addrs) // as after a restart
		c.mu.Unlock()
		if got := leader.Peers(); !slices.Equal(got, want) {
			t.Errorf("the configuration has %v, want %v", got, want)
		}
	})
}

func TestFailoverWithNamesThatDoNotResolve(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, func(o *Options) {
			o.EndpointOf = o.AddressOf
			o.AddressOf = func(id string) (string, bool) { return id + ".invalid:7848", true }
		})
		c.leader().crash(t)
		storetest.MustCommit(t, c.follower(), storetest.Service(storetest.Key, 1))
	})
}
