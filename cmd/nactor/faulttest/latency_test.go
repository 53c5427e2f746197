package faulttest

import (
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/cmd/nactor/proctest"
)

// How long after its registration at one node the others list an instance.
func TestListedElsewhere(t *testing.T) {
	proctest.Long(t) // serial: other tests would stall the machine
	r := begin(t, "listed elsewhere", loopback{}, 3, usual)
	var mu sync.Mutex
	var answered, listed []lap
	for i := range 600 {
		from := r.nodes[i%3]
		in := r.history.newInstance(i%usual.services, false)
		begin := time.Now()
		var wg sync.WaitGroup
		for _, n := range r.except(from) {
			wg.Go(func() {
				tick := time.NewTicker(time.Millisecond)
				defer tick.Stop()
				for time.Since(begin) < hang {
					list, err := n.api.list(in.service)
					if err == nil && slices.ContainsFunc(list, func(s shown) bool { return s.id == in.id }) {
						break
					}
					<-tick.C
				}
				mu.Lock()
				defer mu.Unlock()
				listed = append(listed, since(begin))
			})
		}
		if r.load.attempt(in, register, from) != acked {
			t.Errorf("%v does not take a registration", from)
		}
		answered = append(answered, since(begin))
		wg.Wait()
		r.load.attempt(in, deregister, from)
	}
	results.within(t, r.fault, "registration at A → answered, p99", 0.99, time.Second, answered...)
	results.within(t, r.fault, "registration at A → listed by B, C, p99", 0.99, 50*time.Millisecond, listed...)
	r.end()
}
