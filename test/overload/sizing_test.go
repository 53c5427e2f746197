//go:build ci || full

package overload

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
)

// The first row of docs/sizing.md.
const (
	sizedInstances = 1000
	sizedClients   = 3 * 500
	sizedMiB       = 256
	sizedCores     = 1
)

// A cluster that is sized as the manual says rejects nothing in ordinary operation.
func TestSizedCluster(t *testing.T) {
	for name, source := range map[string]func(id int) netip.Addr{
		"own addresses":          func(id int) netip.Addr { return netip.AddrFrom4([4]byte{127, 3, byte(id / 250), byte(1 + id%250)}) },
		"behind a load balancer": func(int) netip.Addr { return netip.Addr{} },
	} {
		t.Run(name, func(t *testing.T) {
			c := startNodes(t, 3, sizedCores, sizedMiB)
			apps := c.deploy(0, source)
			settled := func(step string) {
				t.Helper()
				apps.await()
				c.awaitInstances(sizedInstances)
				c.requireAlive()
				for i := range c.nodes { // now, because a restart resets the counters
					m := c.metrics(i)
					t.Logf("%s: node %d has %.0f clients, has shed %.0f, and holds %.0f%% of its admission limit",
						step, i, m[connections], m[shed], 100*m[held]/m[admissionLimit])
					if m[rejectedMemory]+m[rejectedCPU] > 0 {
						t.Fatalf("%s: node %d has had %.0f rejections for memory, and %.0f for CPU", step, i, m[rejectedMemory], m[rejectedCPU])
					}
				}
			}
			settled("start")
			c.nodes[0].Kill()
			proctest.Eventually(t, proctest.Timeout, "the clients have failed over", func() bool {
				return c.metrics(1)[connections]+c.metrics(2)[connections] == sizedClients
			})
			c.nodes[0] = c.nodes[0].Restart()
			settled("crash")
			for _, i := range []int{1, 2, 0} { // in this order, all clients end up on one node
				c.nodes[i].Stop(proctest.Timeout)
				c.nodes[i] = c.nodes[i].Restart()
				settled(fmt.Sprint("restart of node ", i))
			}
			old := apps
			apps = c.deploy(sizedClients, source) // all new ones run before an old one stops
			apps.await()
			old.stop()
			settled("deployment")
		})
	}
}

// applications are the clients of one deployment. All subscribe, and the first ones register.
type applications struct {
	t       *testing.T
	stop    func()
	serving atomic.Int64
}

func (c *cluster) deploy(firstID int, source func(id int) netip.Addr) *applications {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	a := &applications{t: c.t, stop: func() { cancel(); running.Wait() }}
	c.t.Cleanup(a.stop)
	for i := range sizedClients {
		client := &leanClient{source: source(firstID + i), work: func(ctx context.Context, conn *grpctest.Client) {
			if (i >= sizedInstances || redo(ctx, register(conn, fmt.Sprint("app-", i/10), firstID+i, 0))) &&
				redo(ctx, func(ctx context.Context) error { return conn.Subscribe(ctx, fmt.Sprint("app-", i%100)) }) {
				a.serving.Add(1)
				<-ctx.Done()
				a.serving.Add(-1)
			}
		}}
		pace(i)
		running.Go(func() { client.run(ctx, c.grpc, i) })
	}
	return a
}

func (a *applications) await() {
	a.t.Helper()
	proctest.Eventually(a.t, proctest.Timeout, "all applications are served", func() bool { return a.serving.Load() == sizedClients })
}
