//go:build ci || full

package overload

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// A node is killed while all hold 80% of what they admit. Its clients must not bring down the others, or
// displace their clients.
func TestAvalanche(t *testing.T) {
	c := startCluster(t, 256)
	victim, sdks := c.startSDKs()

	var fleet []*leanClient
	var registered atomic.Int64
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	allRegistered := func() error {
		if n := int(registered.Load()); n < len(fleet) {
			return fmt.Errorf("%d of %d", n, len(fleet))
		}
		return nil
	}
	for before := -1; len(fleet) > before; {
		before = len(fleet)
		for node := range c.nodes {
			if m := c.metrics(node); m[held] >= 0.8*m[admissionLimit] {
				continue
			}
			for range 50 {
				id := len(fleet)
				client := &leanClient{source: netip.AddrFrom4([4]byte{127, 3, byte(id / 250), byte(1 + id%250)}), work: stayRegistered(id, &registered)}
				fleet = append(fleet, client)
				running.Go(func() { client.run(t.Context(), c.grpc, node) })
			}
		}
		proctest.Eventually(t, proctest.Timeout, "the clients are registered", allRegistered)
	}
	if len(fleet) < 3000 {
		t.Fatalf("the nodes are 80%% full with only %d clients", len(fleet))
	}
	c.awaitInstances(len(fleet) + sdks)
	connected := c.sum(connections)
	others := slices.DeleteFunc(slices.Clone(fleet), func(l *leanClient) bool { return int(l.node.Load()) == victim })

	c.nodes[victim].Kill()
	killed := time.Now()
	time.Sleep(*duration / 2)
	t.Logf("%d clients, of which %d lost their node; %d of those are registered on the others",
		len(fleet), len(fleet)-len(others), int(registered.Load())-len(others))
	if n := lostMoreThan(0, others); n > 0 {
		t.Errorf("%d clients of the other nodes lost their connection", n)
	}
	restarted := time.Now()
	c.nodes[victim] = c.nodes[victim].Restart()
	ready := time.Since(restarted)
	c.requireAlive()
	proctest.Eventually(t, proctest.Timeout, "the clients are registered again", allRegistered)
	proctest.Eventually(t, proctest.Timeout, "the SDKs are connected again", func() bool { return c.sum(connections) >= connected })
	c.awaitInstances(len(fleet) + sdks)
	t.Logf("after its restart, the node was ready in %v, and everyone was registered in %v",
		ready.Round(time.Millisecond), time.Since(restarted).Round(time.Millisecond))

	// Only now would an instance disappear that an SDK has not registered again.
	time.Sleep(time.Until(killed.Add(naming.ConnectionGrace + checkInterval)))
	c.requireAlive()
	c.awaitInstances(len(fleet) + sdks)
	// A shed client may reach the restarted node through the third.
	if n := lostMoreThan(2, others) + lostMoreThan(3, fleet); n > 0 {
		t.Errorf("%d clients were sent in circles", n)
	}
}

// lostMoreThan counts the clients that have lost more than some connections.
func lostMoreThan(connections int64, clients []*leanClient) int {
	return len(slices.DeleteFunc(slices.Clone(clients), func(l *leanClient) bool { return l.lost.Load() <= connections }))
}

// startSDKs starts official clients with an instance each, and returns a node that has both a Java and a Go
// client. SDKs choose their node at random.
func (c *cluster) startSDKs() (node, count int) {
	start := func(name string) {
		count++
		clienttest.Named(name).Start(c.t, c.http, "").Must(clienttest.Args{
			Op: "register", Service: name, IP: "127.0.0.9", Port: count, Cluster: "DEFAULT", Weight: 1, Ephemeral: true, Enabled: true,
		})
	}
	start("java-2.5.1")
	node = slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return c.metrics(i)[connections] > 0 })
	for java := c.metrics(node)[connections]; c.metrics(node)[connections] == java; {
		if count > 50 {
			c.t.Fatalf("no Go client connects to node %d", node)
		}
		start("go-2.3.2")
	}
	return node, count
}
