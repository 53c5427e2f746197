package faults

import (
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// How long after its registration at one node the others list an instance.
func TestListedElsewhere(t *testing.T) {
	proctest.Long(t) // serial: other tests would stall the machine
	r := begin(t, "listed elsewhere", loopback{}, 3, defaultPlan)
	var mu sync.Mutex
	var answered, listed []lap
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
			t.Errorf("%v does not take a registration", from)
		}
		answered = append(answered, since(begin))
		wg.Wait()
		r.load.Attempt(in, loadtest.Deregister, from.api.Endpoint)
	}
	results.within(t, r.fault, "registration at A → answered, p99", 0.99, time.Second, answered...)
	results.within(t, r.fault, "registration at A → listed by B, C, p99", 0.99, 50*time.Millisecond, listed...)
	r.end()
}
