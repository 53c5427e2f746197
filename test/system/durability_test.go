//go:build ci || full

package system

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Every persistent registration that was acknowledged before kill -9 survives it.
func TestAcknowledgedSurvivesKill(t *testing.T) {
	t.Parallel()
	const (
		perSecond = 1000
		services  = 20
		workers   = 32
	)
	rounds := 3
	if !tier.IsFull {
		rounds = 1
	}
	home := t.TempDir()
	var mu sync.Mutex
	acked := map[string]map[int]bool{}
	next := 0
	for round := range rounds {
		server := proctest.Start(t, home)
		c := newClient(t, server.Addr)
		for service, want := range acked {
			have := map[string]bool{}
			for _, h := range c.list(service) {
				have[h.IP] = true
			}
			for i := range want {
				if ip := instance(service, i).Get("ip"); !have[ip] {
					t.Errorf("round %d: %s of %s was acknowledged and is gone", round, ip, service)
				}
			}
		}
		var count atomic.Int64
		var stop atomic.Bool
		jobs := make(chan int, perSecond)
		var wg sync.WaitGroup
		for range workers {
			wg.Go(func() {
				for i := range jobs {
					service := fmt.Sprintf("durable-%d", i%services)
					code, _, err := c.do(http.MethodPost, "/nacos/v1/ns/instance", instance(service, i, "ephemeral", "false"))
					if err != nil || code != http.StatusOK {
						if !stop.Load() {
							t.Errorf("registration %d: %d %v", i, code, err)
						}
						continue
					}
					count.Add(1)
					mu.Lock()
					if acked[service] == nil {
						acked[service] = map[int]bool{}
					}
					acked[service][i] = true
					mu.Unlock()
				}
			})
		}
		// Send at a steady rate, and kill the server midstream.
		begin := time.Now()
		tick := time.NewTicker(10 * time.Millisecond)
		for killed := false; !killed || len(jobs) > 0; {
			<-tick.C
			for n := int(time.Since(begin).Seconds()*perSecond) - (next - round*1_000_000); n > 0 && !killed; n-- {
				select {
				case jobs <- next:
					next++
				default: // the server cannot keep up: slow down to its rate
					n = 0
				}
			}
			if !killed && (count.Load() >= 2*perSecond || t.Failed()) {
				stop.Store(true)
				server.Kill()
				killed = true
			}
		}
		tick.Stop()
		close(jobs)
		wg.Wait()
		t.Logf("round %d: %d acknowledged before the kill", round, count.Load())
		next = (round + 1) * 1_000_000
	}
	server := proctest.Start(t, home)
	c := newClient(t, server.Addr)
	total := 0
	for service, want := range acked {
		if got := len(c.list(service)); got < len(want) {
			t.Errorf("%s has %d instances, %d were acknowledged", service, got, len(want))
		}
		total += len(want)
	}
	t.Logf("%d acknowledged registrations survived %d kills", total, rounds)
}
