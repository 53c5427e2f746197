package faults

import (
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

const (
	probedServices = 8 // number of services whose writes are probed

	// How soon writes succeed again; see "Failover" in docs/clustering.md.
	writeRecoveryLimit = 3 * time.Second // after a kill
	takeoverLimit      = 8 * time.Second // after a node has stopped responding
)

// F2: a node that owns services is killed. The other nodes take them over, and nothing is lost.
func TestKillOwner(t *testing.T) {
	t.Parallel()
	r := beginRun(t, "F2 kill owner", loopback{}, 3, defaultPlan)
	victims := r.nodes
	if testing.Short() {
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

// F1: the raft leader is killed during persistent writes.
func TestKillLeader(t *testing.T) {
	long(t)
	p := defaultPlan
	p.PersistentInstances, p.PersistentLife = 100, [2]loadtest.Seconds{0.5, 2} // about 100 persistent writes per second
	r := beginRun(t, "F1 kill leader", loopback{}, 3, p)
	var times []interval
	for i := range 5 {
		r.awaitMembers()
		victim, term := r.leader()
		if victim == nil {
			t.Fatal("there is no leader")
		}
		through := r.except(victim)
		p := r.probe([]int{r.load.Services, r.load.Services + 1}, true, through)
		took := p.inject(victim.kill)
		t.Logf("kill %d, of %v in term %d: %v", i, victim, term, durations(took, interval.wall))
		times = append(times, took...)
		r.runLoad(2 * time.Second)
		victim.launch()
		victim.awaitReady()
		r.runLoad(2 * time.Second)
	}
	r.within("persistent writes recover", writeRecoveryLimit, times...)
	results.within(t, r.fault, "persistent writes recover, median", 0.5, 2*time.Second, times...)
	r.end()
}

// F3: all nodes are killed at once and started again.
func TestKillAll(t *testing.T) {
	long(t)
	r := beginRun(t, "F3 kill all", loopback{}, 3, defaultPlan)
	for range 2 {
		r.awaitMembers()
		r.load.Outage.Store(true)
		for _, n := range r.nodes {
			r.history.NodeDown(n.id, true)
			n.up = false
		}
		begin := time.Now()
		r.history.AllNodesDown()
		for _, n := range r.nodes {
			n.server.Kill()
		}
		r.history.AllNodesDown() // writes acknowledged during the kill were lost with the last node
		for _, n := range r.nodes {
			n.launch()
		}
		for _, n := range r.nodes {
			n.awaitReady()
		}
		ready := since(begin)
		recovery := r.awaitRecovery()
		r.within("killed → all ready", 15*time.Second, ready)
		r.within("ready → all live instances listed on all nodes", 5*time.Second, justEnded(recovery))
		r.runLoad(2 * time.Second)
	}
	r.end()
}

// checkComplete returns an error unless all serving nodes list all live instances.
func (r *run) checkComplete() error { return r.load.Complete(endpoints(r.alive())...) }

// awaitRecovery waits until all live instances are listed again, and returns how long that took.
// Registrations are suspended meanwhile: a slow check would always find one still in flight.
func (r *run) awaitRecovery() time.Duration {
	r.t.Helper()
	begin := time.Now()
	defer r.load.Quiet(r.t)()
	proctest.Eventually(r.t, proctest.Timeout, "all live instances are listed again", r.checkComplete)
	r.load.Outage.Store(false) // until now an update may have found no instance
	return time.Since(begin)
}
