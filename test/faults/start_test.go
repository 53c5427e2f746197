package faults

import (
	"fmt"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// Three nodes form a cluster in any start order, even if the last one starts long after the others.
// None is ready before all have started.
func TestStartOrders(t *testing.T) {
	long(t)
	var times []time.Duration
	for _, order := range [][]int{{0, 1, 2}, {2, 0, 1}, {1, 2, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			c := newCluster(t, loopback{}, 3)
			c.nodes[order[0]].launch()
			c.nodes[order[1]].launch()
			// Bootstrapping a cluster needs all of its nodes. Until then they return 503.
			c.expectUnready(order[0], order[1])
			begin := time.Now()
			c.nodes[order[2]].launch()
			for _, n := range c.nodes {
				n.awaitReady()
			}
			c.awaitMembers()
			times = append(times, time.Since(begin))
			c.expectWritable()
		})
	}
	results.measure("start", "last node started → all ready and agreed", times...)
}

// expectUnready checks that nodes respond and report that they are not ready.
func (c *cluster) expectUnready(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		n := c.nodes[i]
		proctest.Eventually(c.t, proctest.Timeout, "the node responds", func() error {
			err := n.api.Do("GET", "/v1/console/health/readiness", nil, loadtest.ReadTimeout, nil)
			switch {
			case err == nil:
				c.t.Fatalf("%v is ready without the others", n)
			case loadtest.Unsent(err):
				return err
			}
			return nil
		})
	}
}

// expectWritable checks that each node accepts ephemeral and persistent registrations, and that all
// nodes list them.
func (c *cluster) expectWritable() {
	c.t.Helper()
	for i, n := range c.alive() {
		for _, persistent := range []bool{false, true} {
			in := c.history.NewInstance(i, persistent)
			if err := n.api.Register(in); err != nil {
				c.t.Errorf("%v: register, persistent %v: %v", n, persistent, err)
				continue
			}
			for _, other := range c.alive() {
				proctest.Eventually(c.t, proctest.Timeout, fmt.Sprintf("%v lists what %v accepted", other, n), func() error {
					list, err := other.api.List(i)
					for _, s := range list {
						if s.ID == in.ID {
							return nil
						}
					}
					return fmt.Errorf("%v %v", list, err)
				})
			}
		}
	}
}

// Three nodes form the cluster; two more join and leave again under load.
func TestGrowAndShrink(t *testing.T) {
	long(t)
	r := beginRun(t, "grow, shrink", loopback{}, 3, defaultPlan)
	r.alwaysAvailable = true
	var joins, leaves []interval
	const extraNodes = 2
	for range extraNodes {
		n := r.join(r.nodes[0])
		begin := time.Now()
		n.awaitReady()
		r.awaitMembers()
		joins = append(joins, since(begin))
		r.load.Add(n.api.Endpoint)
		r.runLoad(5 * time.Second)
	}
	for range extraNodes {
		n := r.nodes[len(r.alive())-1]
		// Take the node out of the clients' server list before stopping it, as an operator would.
		r.load.Remove(n.api.Endpoint)
		leaves = append(leaves, justEnded(n.stop()))
		r.awaitMembers()
		r.runLoad(5 * time.Second)
	}
	r.within("a node joins: started → ready and known to all", 15*time.Second, joins...)
	r.within("a node leaves: SIGTERM → exit 0", 15*time.Second, leaves...)
	r.end()
}
