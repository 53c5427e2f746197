//go:build (ci || full) && linux

package faults

import (
	"testing"
	"time"

	"nactor/test/harness/tier"
)

const (
	probedServices = 8 // number of services whose writes are probed

	// How soon writes succeed again; see "Failover" in docs/clustering.md.
	writeRecoveryLimit = 3 * time.Second // after a kill
	failoverLimit      = 8 * time.Second // after a node has stopped responding
)

// F2: a node that owns services is killed. The other nodes take them over, and nothing is lost.
func TestKillOwner(t *testing.T) {
	t.Parallel()
	r := beginRun(t, "F2 kill owner", loopback{}, 3, defaultPlan)
	victims := r.nodes
	if !tier.IsFull {
		victims = victims[:1]
	}
	var times []interval
	for i, victim := range victims {
		r.awaitMembers()
		p := r.probe(r.ownedServices(victim, r.load.Services, probedServices), false, r.except(victim))
		took := p.inject(victim.kill)
		t.Logf("kill %d: %v", i, durations(took, interval.wall))
		times = append(times, took...)
		r.runLoad(2 * time.Second)
		victim.launch()
		victim.awaitReady()
		r.runLoad(3 * time.Second)
	}
	r.within("writes to its services recover", writeRecoveryLimit, times...)
	r.end()
}

// checkComplete returns an error unless all serving nodes list all live instances.
func (r *run) checkComplete() error { return r.load.Complete(endpoints(r.alive())...) }
