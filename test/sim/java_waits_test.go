//go:build !windows

package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/wake"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// stepWaits are the longest waits in one step, with the clients' retries.
type stepWaits struct {
	step             string
	write, heartbeat time.Duration
}

// waysThereAndBack are the upgrade and the rollback, by the commands and by hand.
var waysThereAndBack = [][]string{{byReplace, byReturn}, {upgradeByHand, downgradeByHand}}

// In no step does a client wait for longer than the manual says.
func TestWaits(t *testing.T) {
	tier.Full(t)
	for _, ways := range waysThereAndBack {
		for _, services := range []int{500, 5000} {
			t.Run(fmt.Sprint(ways[0], "/", services), func(t *testing.T) { measureWaits(t, distrotest.Real, services, ways) })
		}
	}
}

// Ten times as many services make no step much worse.
func TestWaitsDoNotGrow(t *testing.T) {
	tier.Full(t)
	const slack = 2 * time.Second
	// Java notices a stopped node at its next report to it. At the real interval, that adds 0 to 4 s by chance.
	timing := distrotest.Real
	timing.Report = 250 * time.Millisecond
	for _, ways := range waysThereAndBack {
		t.Run(ways[0], func(t *testing.T) {
			var small []stepWaits
			t.Run("500", func(t *testing.T) { small = measureWaits(t, timing, 500, ways) })
			t.Run("5000", func(t *testing.T) {
				large := measureWaits(t, timing, 5000, ways)
				for i := range min(len(small), len(large)) {
					if s, l := small[i], large[i]; l.write > s.write+slack || l.heartbeat > s.heartbeat+slack {
						t.Errorf("clients wait %+v at 5,000 services, and %+v at 500", l, s)
					}
				}
			})
		})
	}
}

func measureWaits(t *testing.T, timing distrotest.Timing, services int, ways []string) (all []stepWaits) {
	amongJavaWithTiming(t, *firstSeed, threeNodes, timing, func(c *javaCluster) {
		c.startLoad(smallPlan)
		c.fill(loadtest.Bulk{Services: services, WriteEvery: 100 * time.Millisecond, Lists: 10})
		for _, m := range c.machines {
			m.setQuirks(distrotest.Quirks{RequestTime: 5 * time.Millisecond})
		}
		beating := c.BulkInstances(12)
		for _, way := range ways {
			for _, m := range c.machines {
				longestHeartbeat := c.watchHeartbeats(m, beating)
				defer longestHeartbeat() // if the step fails
				w := stepWaits{step: way + " of " + m.name, write: c.step(m, way).LongestWait.Duration(), heartbeat: longestHeartbeat()}
				c.t.Logf("%s: a heartbeat waited %v", w.step, loadtest.Short(w.heartbeat))
				if w.heartbeat > waitLimit {
					c.t.Errorf("%s: a heartbeat waited %v", w.step, w.heartbeat)
				}
				all = append(all, w)
			}
			c.endRound(way)
		}
	})
	return all
}

// watchHeartbeats sends heartbeats through each node but the changing one, without failover, until stop is
// called. That returns the longest time until one was accepted.
func (c *javaCluster) watchHeartbeats(changing *machine, instances []*loadtest.Instance) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(c.t.Context())
	longest := make([]time.Duration, len(c.machines))
	var wg sync.WaitGroup
	for i, e := range c.endpoints {
		if c.machines[i] == changing {
			continue
		}
		wg.Go(func() {
			for turn, from := 0, time.Now(); ; {
				err := e.Do(http.MethodPut, "/v1/ns/instance/beat?"+e.Params(instances[turn%len(instances)]), nil, loadtest.WriteTimeout, nil)
				longest[i] = max(longest[i], time.Since(from))
				if wake.Sleep(ctx, 50*time.Millisecond) != nil {
					return
				}
				if err == nil {
					turn, from = turn+1, time.Now()
				}
			}
		})
	}
	return func() time.Duration {
		cancel()
		wg.Wait()
		return slices.Max(longest)
	}
}

// A Java node that misses a push is wrong until its next sync. Nactor reads from the owner, and needs no excuse.
func TestMissedPush(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		nactor, owner, java := c.machines[0], c.machines[1], c.machines[2]
		nactor.must(byReplace)
		service := "serviceName=" + movingService(c.machines[1:], owner, nil).Name
		for port := 80; port < 85; port++ {
			time.Sleep(c.randDuration(2*time.Second, 7*time.Second))
			c.net.Block(owner.name, nactor.name, simnet.HTTPPort, simnet.Refuse)
			c.net.Block(owner.name, java.name, simnet.HTTPPort, simnet.Refuse)
			time.AfterFunc(distrotest.Real.Push+10*time.Millisecond, c.net.Heal)
			c.mustSend(owner, fmt.Sprint("POST instance?ip=127.0.0.1&port=", port, "&", service, noExpiry))
			lists := func(m *machine) func() bool {
				return func() bool { return c.shows(m, "instance/list?"+service, fmt.Sprint(`"port":`, port)) }
			}
			took := c.within(2*time.Second, "Nactor lists the instance", lists(nactor))
			c.within(10*time.Second-took, "the other Java node lists the instance", lists(java))
		}
	})
}
