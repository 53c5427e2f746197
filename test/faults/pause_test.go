package faults

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// F4: a node is paused. A short pause changes nothing; after a long one the others have taken over,
// and the node rejoins.
func TestPause(t *testing.T) {
	long(t)
	for _, c := range []struct {
		stall  time.Duration
		settle time.Duration
		rounds int
	}{
		{500 * time.Millisecond, loadtest.ListedAfter, 2},
		{2 * time.Second, loadtest.ListedAfter, 2},
		{10 * time.Second, 10 * time.Second, 2},
	} {
		t.Run(c.stall.String(), func(t *testing.T) {
			t.Parallel()
			r := begin(t, "F4 stall "+c.stall.String(), loopback{}, 3, defaultPlan)
			changed := 0
			var times []lap
			for i := range c.rounds {
				r.await()
				victim := r.nodes[i%3]
				if leads, _ := r.leader(); i == 0 && leads != nil {
					victim = leads
				}
				owned := r.owned(victim, r.load.Services, probed)
				before := r.activations(owned)
				p := r.probe(owned, false, r.except(victim))
				var over sync.WaitGroup
				took := p.fault(func() {
					resume := victim.pause(c.settle)
					over.Go(func() {
						time.Sleep(c.stall) // the pause under test
						resume()
					})
				})
				over.Wait()
				t.Logf("stall %d, of %v: writes to its services: %v", i, victim, durations(took, lap.wall))
				times = append(times, took...)
				for s, now := range r.activations(owned) {
					// Passivation changes the PID. The count starts again when a service moves, also there and back.
					if now.Node != before[s].Node || now.Handled < before[s].Handled {
						changed++
					}
				}
				r.traffic(c.settle + 3*time.Second)
			}
			if c.stall <= 2*time.Second {
				r.expect(changed == 0, "services that changed their owner", fmt.Sprint(changed), "0")
				r.within("writes to its services work again", c.stall+time.Second, times...)
			} else {
				r.measure("writes to its services work again", durations(times, lap.wall)...)
			}
			r.end()
		})
	}
}

// activations returns the grain of each service.
func (r *run) activations(services []int) map[int]actor {
	r.t.Helper()
	out := map[int]actor{}
	for _, s := range services {
		proctest.Eventually(r.t, proctest.Timeout, loadtest.ServiceName(s)+" is active", func() error { // it may be on its way to its owner
			a, err := r.alive()[0].api.actor(s)
			if err == nil {
				out[s] = a
			}
			return err
		})
	}
	return out
}
