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
			r := beginRun(t, "F4 stall "+c.stall.String(), loopback{}, 3, defaultPlan)
			changed := 0
			var times []interval
			for i := range c.rounds {
				r.awaitMembers()
				victim := r.nodes[i%3]
				if leader, _ := r.leader(); i == 0 && leader != nil {
					victim = leader
				}
				owned := r.ownedServices(victim, r.load.Services, probedServices)
				before := r.activations(owned)
				p := r.probe(owned, false, r.except(victim))
				var resumed sync.WaitGroup
				took := p.inject(func() {
					resume := victim.pause(c.settle)
					resumed.Go(func() {
						time.Sleep(c.stall) // the pause under test
						resume()
					})
				})
				resumed.Wait()
				t.Logf("stall %d, of %v: writes to its services: %v", i, victim, durations(took, interval.wall))
				times = append(times, took...)
				for s, now := range r.activations(owned) {
					// Compare counts, because passivation changes the PID. The count restarts when
					// a service moves, even if it moves back.
					if now.Node != before[s].Node || now.Handled < before[s].Handled {
						changed++
					}
				}
				r.runLoad(c.settle + 3*time.Second)
			}
			if c.stall <= 2*time.Second {
				r.expect(changed == 0, "services that changed their owner", fmt.Sprint(changed), "0")
				r.within("writes to its services recover", c.stall+time.Second, times...)
			} else {
				r.within("writes to its services recover", takeoverLimit, times...)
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
		proctest.Eventually(r.t, proctest.Timeout, loadtest.ServiceName(s)+" is active", func() error { // it may be moving to its owner
			a, err := r.alive()[0].api.actor(s)
			if err == nil {
				out[s] = a
			}
			return err
		})
	}
	return out
}
