package faults

import (
	"fmt"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// Three nodes form a cluster in whichever order they start, also when a late one comes long
// after the others, and none serves alone.
func TestStartOrders(t *testing.T) {
	long(t)
	var times []time.Duration
	for _, order := range [][]int{{0, 1, 2}, {2, 0, 1}, {1, 2, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			c := newCluster(t, loopback{}, 3)
			c.nodes[order[0]].launch()
			c.nodes[order[1]].launch()
			// The first start of a cluster needs all of its nodes: until then 503.
			c.expectUnready(order[0], order[1])
			begin := time.Now()
			c.nodes[order[2]].launch()
			for _, n := range c.nodes {
				n.ready()
			}
			c.await()
			times = append(times, time.Since(begin))
			c.writable()
		})
	}
	results.measure("start", "last node started → all ready and agreed", times...)
}

// expectUnready checks that nodes respond and report that they are not ready.
func (c *cluster) expectUnready(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		n := c.nodes[i]
		proctest.Eventually(c.t, proctest.Timeout, "the node answers", func() error {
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

// writable checks that each node takes both kinds of registrations, and that all list them.
func (c *cluster) writable() {
	c.t.Helper()
	for i, n := range c.alive() {
		for _, persistent := range []bool{false, true} {
			in := c.history.NewInstance(i, persistent)
			if err := n.api.Register(in); err != nil {
				c.t.Errorf("%v: register, persistent %v: %v", n, persistent, err)
				continue
			}
			for _, other := range c.alive() {
				proctest.Eventually(c.t, proctest.Timeout, fmt.Sprintf("%v lists what %v took", other, n), func() error {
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

// All nodes but the last form the cluster; more join and leave again under load.
func TestGrowAndShrink(t *testing.T) {
	long(t)
	r := begin(t, "grow, shrink", loopback{}, 3, defaultPlan)
	r.alwaysAvailable = true
	var joins, leaves []lap
	const more = 2
	for range more {
		n := r.join(r.nodes[0])
		begin := time.Now()
		n.ready()
		r.await()
		joins = append(joins, since(begin))
		r.load.Add(n.api.Endpoint)
		r.traffic(5 * time.Second)
	}
	for range more {
		n := r.nodes[len(r.alive())-1]
		// Its clients are notified of its end before it comes, as an operator would.
		r.load.Remove(n.api.Endpoint)
		leaves = append(leaves, last(n.stop()))
		r.await()
		r.traffic(5 * time.Second)
	}
	r.within("a node joins: started → ready and known to all", 15*time.Second, joins...)
	r.within("a node leaves: SIGTERM → exit 0", 15*time.Second, leaves...)
	r.end()
}
