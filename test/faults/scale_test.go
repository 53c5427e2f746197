//go:build (ci || full) && linux

package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/bench"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// fleet is a large set of instances that rarely need a heartbeat.
type fleet struct{ services, instances int }

func (f fleet) size() int { return f.services * f.instances }

// params returns the query parameters of instance i. Consecutive instances belong to different
// services.
func (f fleet) params(i int) string {
	s, n := i%f.services, i/f.services
	return fmt.Sprintf("serviceName=DEFAULT_GROUP%%40%%40fleet-%d&ip=10.200.0.%d&port=8080", s, n+1)
}

// register returns the raw HTTP request that registers instance i.
func (f fleet) register(i int) []byte {
	body := f.params(i) + "&metadata=" + url.QueryEscape(`{"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"600000"}`)
	return fmt.Appendf(nil, "POST /nacos/v1/ns/instance HTTP/1.1\r\nHost: fleet\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// A node joins a cluster with many instances, while heartbeats continue.
func TestJoinLargeCluster(t *testing.T) {
	tier.Full(t) // serial: it needs the CPUs
	const fault = "join, 20,000 × 5"
	f := fleet{20_000, 5}
	c := newCluster(t, loopback{}, 3)
	c.start()
	c.awaitMembers()
	begin := time.Now()
	var wg sync.WaitGroup
	for i, n := range c.nodes {
		count := f.size() / len(c.nodes)
		first := i * count
		if i == len(c.nodes)-1 {
			count = f.size() - first
		}
		wg.Go(func() {
			load := bench.Load{Addr: n.addr, Connections: 16, Count: count, Request: func(i int) []byte { return f.register(first + i) }}
			o, err := load.Run(context.Background())
			if err != nil || o.Errors > 0 {
				t.Errorf("%v: %d of %d registrations failed: %v %v", n, o.Errors, o.Requests, err, o.FirstError)
			}
		})
	}
	wg.Wait()
	t.Logf("%d registrations in %v, %.0f/s", f.size(), loadtest.Short(time.Since(begin)), float64(f.size())/time.Since(begin).Seconds())
	r := c.startLoad(t, fault, defaultPlan)
	memory := func() string {
		var out []string
		for _, n := range r.alive() {
			out = append(out, fmt.Sprintf("%.0f", n.residentMiB(t)))
		}
		return strings.Join(out, ", ") + " MiB"
	}
	beats := r.startBeater(f)
	r.runLoad(10 * time.Second)
	before := beats.drain()
	results.add(row{fault, "VmRSS before, of 3 nodes", memory(), "", passed})

	n := r.join(r.nodes[0])
	begin = time.Now()
	n.awaitReady()
	r.within("started → ready", 30*time.Second, since(begin))
	proctest.Eventually(t, 2*time.Minute, "the new node owns its share", func() error {
		owned, err := r.nodes[0].api.grainsOn(n.addr)
		if share := f.services / 4; err == nil && owned < share*8/10 {
			return fmt.Errorf("%d grains on %v, of %d", owned, n, share)
		}
		return err
	})
	r.within("started → owns its share", time.Minute, since(begin))
	during := beats.drain()
	r.load.Add(n.api.Endpoint)
	r.measure("heartbeat before", durations(before, interval.wall)...)
	results.within(t, fault, "heartbeat during rebalancing, p99", 0.99, 100*time.Millisecond, during...)
	r.expect(beats.errors() == 0, "heartbeats that failed", fmt.Sprint(beats.errors()), "0")
	r.runLoad(5 * time.Second)
	results.add(row{fault, "VmRSS after, of 4 nodes", memory(), "", passed})
	took := n.stop()
	r.load.Remove(n.api.Endpoint)
	leave := beats.drain()
	r.within("leaves: SIGTERM → exit 0", 15*time.Second, justEnded(took))
	results.within(t, fault, "heartbeat while it leaves, p99", 0.99, 100*time.Millisecond, leave...)
	beats.stop()
	r.end()
}

// grainsOn returns how many service grains are active on the node at addr.
func (e api) grainsOn(addr string) (int, error) {
	var v struct{ Data struct{ Count int } }
	err := e.Get("/v1/core/ops/actors?kind=service&pageNo=1&pageSize=1&node="+addr, &v)
	return v.Data.Count, err
}

// beater sends heartbeats for a fleet and measures their latency. It uses the nodes that were
// serving when it started.
type beater struct {
	quit chan struct{}
	wg   sync.WaitGroup

	mu     sync.Mutex
	times  []interval
	failed int
}

// beatsPerSecond is far below the nodes' capacity, because the test measures latency.
const beatsPerSecond = 800

func (r *run) startBeater(f fleet) *beater {
	b := &beater{quit: make(chan struct{})}
	nodes := r.alive()
	const clients = 8
	for range clients {
		b.wg.Go(func() {
			tick := time.NewTicker(time.Second * clients / beatsPerSecond)
			defer tick.Stop()
			for {
				select {
				case <-tick.C:
				case <-b.quit:
					return
				}
				n := nodes[rand.IntN(len(nodes))]
				begin := time.Now()
				err := n.api.Do(http.MethodPut, "/v1/ns/instance/beat?"+f.params(rand.IntN(f.size())), []byte{}, loadtest.WriteTimeout, func(body []byte) error {
					if !strings.Contains(string(body), "10200") {
						return fmt.Errorf("response %s", body)
					}
					return nil
				})
				b.mu.Lock()
				b.times = append(b.times, since(begin))
				if err != nil {
					b.failed++
				}
				b.mu.Unlock()
			}
		})
	}
	r.t.Cleanup(b.stop)
	return b
}

func (b *beater) stop() {
	select {
	case <-b.quit:
	default:
		close(b.quit)
	}
	b.wg.Wait()
}

// drain returns the latencies recorded since the previous call.
func (b *beater) drain() []interval {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := b.times
	b.times = nil
	return out
}

func (b *beater) errors() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed
}
