//go:build (ci || full) && linux

package faults

import (
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Measures how long after its registration on one node the other nodes list an instance.
func TestListedElsewhere(t *testing.T) {
	tier.Full(t) // serial: other tests would stall the machine
	r := beginRun(t, "listed elsewhere", loopback{}, 3, defaultPlan)
	var mu sync.Mutex
	var acked, listed []interval
	for i := range 600 {
		from := r.nodes[i%3]
		in := r.history.NewInstance(i%defaultPlan.Services, false)
		begin := time.Now()
		var wg sync.WaitGroup
		for _, n := range r.except(from) {
			wg.Go(func() {
				tick := time.NewTicker(time.Millisecond)
				defer tick.Stop()
				for time.Since(begin) < proctest.Timeout {
					list, err := n.api.List(in.Service)
					if err == nil && slices.ContainsFunc(list, func(s loadtest.ListedInstance) bool { return s.ID == in.ID }) {
						break
					}
					<-tick.C
				}
				mu.Lock()
				defer mu.Unlock()
				listed = append(listed, since(begin))
			})
		}
		if r.load.Attempt(in, loadtest.Register, from.api.Endpoint) != loadtest.Acked {
			t.Errorf("%v does not accept a registration", from)
		}
		acked = append(acked, since(begin))
		wg.Wait()
		r.load.Attempt(in, loadtest.Deregister, from.api.Endpoint)
	}
	results.within(t, r.fault, "registration at A → acknowledged, p99", 0.99, time.Second, acked...)
	results.within(t, r.fault, "registration at A → listed by B, C, p99", 0.99, 50*time.Millisecond, listed...)
	r.end()
}
