//go:build ci || full

package overload

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
)

// Applications with many services fill the nodes, and all end at once.
func TestDeparture(t *testing.T) {
	c := startNodes(t, 3, sizedCores, sizedMiB)
	ctx, end := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var rejected atomic.Bool
	for app := 0; !rejected.Load(); app++ {
		if app == 1000 {
			t.Fatal("nothing is rejected")
		}
		conn, err := grpctest.ConnectFrom(ctx, netip.AddrFrom4([4]byte{127, 3, byte(app / 250), byte(1 + app%250)}), c.grpc[app%3], nil)
		if err != nil {
			break // the node is full
		}
		running.Go(func() { (&leanClient{work: func(context.Context, *grpctest.Client) {}}).serve(ctx, conn) })
		var registering sync.WaitGroup
		for i := range 200 {
			registering.Go(func() {
				err := conn.Register(ctx, fmt.Sprint("interface-", app, "-", i), "127.0.0.9", 80, "methods", strings.Repeat("m", 100))
				if err != nil && strings.Contains(err.Error(), "short of memory") {
					rejected.Store(true)
				}
			})
		}
		registering.Wait()
	}
	if m := c.metrics(0); m[held] < 0.9*m[admissionLimit] {
		t.Fatalf("the run is inconclusive: only %.0f instances in %.0f bytes", m[instances], m[held])
	}
	t.Logf("%.0f instances end at once", c.metrics(0)[instances])
	end()
	for i := range c.nodes {
		proctest.Eventually(t, 5*proctest.Timeout, "the node is empty, and admits everyone again", func() bool {
			c.requireAlive()
			m := c.metrics(i)
			return m[instances] == 0 && m[held] < m[admissionLimit]
		})
	}
}
