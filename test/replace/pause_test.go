package replace

import (
	"flag"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/distrotest"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

var sizes = flag.String("sizes", "500,5000", "numbers of services for TestPause, ascending")

// realTiming is that of Nacos where the work grows with the number of services, so that one machine
// can simulate large nodes.
var realTiming = distrotest.Timing{
	Report: distrotest.Fast.Report, Push: distrotest.Fast.Push, Load: distrotest.Fast.Load,
	Verify: 5 * time.Second, Expire: 5 * time.Second, Unhealthy: 15 * time.Second, Delete: 30 * time.Second,
}

// printedPause finds the pause in the output of a command.
var printedPause = regexp.MustCompile(`writes waited[a-z ]* ([0-9.]+ s)`)

// TestPause replaces and rolls back simulated clusters of several sizes, and prints how long clients
// wait. It fails if the work that they wait for grows with the size.
func TestPause(t *testing.T) {
	proctest.Long(t)
	proctest.Binary(t)
	var smallest map[string]int
	for field := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(field)
		if err != nil {
			t.Fatalf("-sizes: %v", err)
		}
		t.Run(field, func(t *testing.T) {
			requests := measurePauses(t, size)
			if smallest == nil {
				smallest = requests
			}
			for step, n := range requests {
				// Polls vary. One request for each persistent service that never changes is too much.
				if limit := smallest[step] + size/10; n > limit {
					t.Errorf("%s: Java got %d requests not caused by writes while writes waited, and %d at the smallest size", step, n, smallest[step])
				}
			}
		})
	}
}

// measurePauses returns the number of requests that Java has received while writes waited, by step.
// It omits those about services that change: Nactor fetches them in bursts after each status report, which
// may fall into any pause. The printed table includes them.
func measurePauses(t *testing.T, size int) map[string]int {
	nodes := javatest.SimulateWith(t, 3, javatest.Simulation{Timing: realTiming})
	for _, n := range nodes {
		n.Timeout = 15 * proctest.Timeout
	}
	c := newCycle(t, startLoad(t, nodes, smallPlan))
	c.extra = []string{"printed pause", "longest heartbeat", "requests in longest write", "requests while rejecting", "not caused by writes"}
	c.fill(loadtest.Bulk{Services: size, Constant: size / 2, WriteEvery: 20 * time.Millisecond, Lists: 20})
	changing := map[string]bool{}
	for _, service := range c.ChangingBulk() {
		changing[loadtest.ServiceName(service)] = true
	}
	beating, requests := c.BulkInstances(12), map[string]int{}
	for _, way := range []string{"replace", "return"} {
		for _, n := range nodes {
			longestBeat := c.watchHeartbeats(n, beating)
			r, output := c.step(n, way)
			beat, printed := longestBeat(), "none"
			if m := printedPause.FindStringSubmatch(output); m != nil {
				printed = m[1]
			}
			wait := r.seen.LongestWait
			waiting, constant := c.countRequests(changing, func(q distrotest.Request) bool {
				return q.At.After(c.history.Time(wait.From)) && q.At.Before(c.history.Time(wait.To))
			})
			rejecting, constantRejecting := c.countRequests(changing, func(q distrotest.Request) bool {
				return q.Paused && q.At.After(c.history.Time(r.from))
			})
			if way == "replace" { // a returning node also rejects writes while it is filled, but others take them
				constant = max(constant, constantRejecting)
			}
			requests[r.name] = constant
			r.extra = []string{printed, seconds(beat), fmt.Sprint(waiting), fmt.Sprint(rejecting), fmt.Sprint(constant)}
		}
		c.endRound("after "+way, func() {
			if c.switched = way == "replace"; c.switched {
				c.awaitSwitch()
			}
		})
	}
	return requests
}

// countRequests counts the matching requests, and those of them that are not about a changing service.
func (c *cycle) countRequests(changing map[string]bool, match func(distrotest.Request) bool) (all, constant int) {
	for _, n := range c.nodes {
		for _, q := range n.Simulated().Requests() {
			if !match(q) {
				continue
			}
			if all++; !changing[q.Service] {
				constant++
			}
		}
	}
	return all, constant
}

// watchHeartbeats sends heartbeats through each node but the changing one, without failover, until stop is
// called. That returns the longest time until one was accepted.
func (c *cycle) watchHeartbeats(changing *javatest.Node, instances []*loadtest.Instance) (stop func() time.Duration) {
	done, longest := make(chan struct{}), make([]time.Duration, len(c.nodes))
	var wg sync.WaitGroup
	for i, e := range c.endpoints {
		if c.nodes[i] == changing {
			continue
		}
		wg.Go(func() {
			for turn, from := 0, time.Now(); ; {
				err := e.Do(http.MethodPut, "/v1/ns/instance/beat?"+e.Params(instances[turn%len(instances)]), nil, proctest.Timeout, nil)
				longest[i] = max(longest[i], time.Since(from))
				if !loadtest.Pause(20*time.Millisecond, done) {
					return
				}
				if err == nil {
					turn, from = turn+1, time.Now()
				}
			}
		})
	}
	stop = sync.OnceValue(func() time.Duration {
		close(done)
		wg.Wait()
		return slices.Max(longest)
	})
	c.t.Cleanup(func() { stop() })
	return stop
}
