//go:build (ci || full) && linux

package faults

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/bench"
	"nactor/test/harness/grpctest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// All nodes run only 3% of the time while clients register and die without deregistering. Members
// flap and requests pile up. Once the nodes get CPU again, the cluster must clean up by itself.
func TestStarved(t *testing.T) {
	const fault = "CPU starvation"
	long(t)
	c := newCluster(t, loopback{}, 3)
	c.start()
	c.awaitMembers()
	before := c.usage()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var clients churn
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		wg.Go(func() { n.starve(ctx) })
		for range 100 {
			wg.Go(func() { clients.run(ctx, n) })
		}
	}
	wg.Wait()
	t.Logf("%d clients registered, %d did not", clients.registered.Load(), clients.failed.Load())
	if clients.registered.Load() < 100 || clients.failed.Load() == 0 {
		t.Fatal("the run is inconclusive: it needs instances to remove, and nodes that do not keep up")
	}

	begin := time.Now()
	for _, n := range c.nodes {
		n.awaitReady()
	}
	c.awaitMembers()
	ready := time.Since(begin)
	results.within(t, fault, "CPU is back → all ready", 1, 15*time.Second, justEnded(ready))
	for i, n := range c.nodes {
		// Instances expire after 30 s, and their services a minute later.
		proctest.Eventually(t, 4*time.Minute, fmt.Sprint(n, " has nothing left of dead clients"), func() error {
			return proctest.CheckEmpty(n.addr)
		})
		proctest.Eventually(t, 2*time.Minute, fmt.Sprint(n, " has released its memory"), func() error {
			u, err := bench.SettledUsage(t.Context(), n.addr)
			if err != nil || u.Heap > before[i].Heap+16<<20 || u.Goroutines > 2*before[i].Goroutines {
				return fmt.Errorf("%+v, before %+v, %v", u, before[i], err)
			}
			t.Logf("%v after %v: %+v, before %+v", n, loadtest.Short(time.Since(begin)), u, before[i])
			return nil
		})
	}
	for _, n := range c.nodes {
		if err := n.api.Register(c.history.NewInstance(0, true)); err != nil {
			t.Errorf("%v rejects a persistent instance: %v", n, err)
		}
	}
}

func (c *cluster) usage() (all []bench.Usage) {
	for _, n := range c.nodes {
		u, err := bench.SettledUsage(c.t.Context(), n.addr)
		if err != nil {
			c.t.Fatal(err)
		}
		all = append(all, u)
	}
	return all
}

// starve lets a node run for 3 % of the time, until ctx ends. The periods vary, as they do under a
// CPU limit on a busy host.
func (n *node) starve(ctx context.Context) {
	for ctx.Err() == nil {
		period := loadtest.Between([2]loadtest.Seconds{0.1, 1.5})
		n.server.Pause()
		time.Sleep(period * 97 / 100)
		n.server.Resume()
		time.Sleep(period * 3 / 100)
	}
}

// churn simulates clients that each register an instance in their own service and die.
type churn struct{ started, registered, failed atomic.Int64 }

func (c *churn) run(ctx context.Context, n *node) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		var err error
		if id := int(c.started.Add(1)); id%2 == 0 {
			err = n.api.Register(n.c.history.NewInstance(id, false))
		} else {
			err = connectAndDie(ctx, n, id)
		}
		if err == nil {
			c.registered.Add(1)
		} else if ctx.Err() == nil {
			c.failed.Add(1)
		}
	}
}

func connectAndDie(ctx context.Context, n *node, id int) error {
	ctx, cancel := context.WithTimeout(ctx, loadtest.WriteTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(n.addr)
	client, err := grpctest.Connect(ctx, net.JoinHostPort(host, strconv.Itoa(httpPort+1000)), nil)
	if err != nil {
		return err
	}
	defer client.Abort()
	return client.Register(ctx, loadtest.ServiceName(id), loadtest.Address(id, false), 80, "n", "1")
}
