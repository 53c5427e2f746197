//go:build (ci || full) && linux

package faults

import (
	"sync"
	"testing"
	"time"
)

// F4: the raft leader gets SIGSTOP. The others take over its services, and it rejoins after SIGCONT.
func TestPause(t *testing.T) {
	long(t)
	const stall, settle = 10 * time.Second, 10 * time.Second
	r := beginRun(t, "F4 stall", loopback{}, 3, defaultPlan)
	victim, _ := r.leader()
	if victim == nil {
		t.Fatal("there is no leader")
	}
	var resumed sync.WaitGroup
	took := r.probe(r.ownedServices(victim, r.load.Services, probedServices), false, r.except(victim)).inject(func() {
		resume := victim.pause(settle)
		resumed.Go(func() {
			time.Sleep(stall) // the pause under test
			resume()
		})
	})
	resumed.Wait()
	r.runLoad(settle + 3*time.Second)
	r.within("writes to its services recover", failoverLimit, took...)
	r.end()
}
