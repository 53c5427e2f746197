package faults

import (
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

const (
	probed     = 8               // services whose writes are probed
	writeAgain = 3 * time.Second // limit for writes to recover after a kill
)

// F2: the owner of services is killed; others own them, and nothing is lost.
func TestKillOwner(t *testing.T) {
	t.Parallel()
	r := begin(t, "F2 kill owner", loopback{}, 3, defaultPlan)
	victims := r.nodes
	if testing.Short() {
		victims = victims[:1]
	}
	var times []lap
	for i, victim := range victims {
		r.await()
		p := r.probe(r.owned(victim, r.load.Services, probed), false, r.except(victim))
		took := p.fault(victim.kill)
		t.Logf("kill %d: %v", i, durations(took, lap.wall))
		times = append(times, took...)
		r.traffic(2 * time.Second)
		victim.launch()
		victim.ready()
		r.traffic(3 * time.Second)
	}
	r.measure("writes to its services work again", durations(times, lap.wall)...)
	r.end()
}

// F1: the leader of the store is killed under persistent writes.
func TestKillLeader(t *testing.T) {
	long(t)
	p := defaultPlan
	p.PersistentInstances, p.PersistentLife = 100, [2]loadtest.Seconds{0.5, 2} // some 100 persistent writes a second
	r := begin(t, "F1 kill leader", loopback{}, 3, p)
	var times []lap
	for i := range 5 {
		r.await()
		victim, term := r.leader()
		if victim == nil {
			t.Fatal("there is no leader")
		}
		through := r.except(victim)
		p := r.probe([]int{r.load.Services, r.load.Services + 1}, true, through)
		took := p.fault(victim.kill)
		t.Logf("kill %d, of %v in term %d: %v", i, victim, term, durations(took, lap.wall))
		times = append(times, took...)
		r.traffic(2 * time.Second)
		victim.launch()
		victim.ready()
		r.traffic(2 * time.Second)
	}
	r.within("persistent writes work again", writeAgain, times...)
	results.within(t, r.fault, "persistent writes work again, median", 0.5, 2*time.Second, times...)
	r.end()
}

// F3: all nodes are killed at once and started again.
func TestKillAll(t *testing.T) {
	long(t)
	r := begin(t, "F3 kill all", loopback{}, 3, defaultPlan)
	for range 2 {
		r.await()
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
		r.history.AllNodesDown() // writes acknowledged during the kill died with the last node
		for _, n := range r.nodes {
			n.launch()
		}
		for _, n := range r.nodes {
			n.ready()
		}
		ready := since(begin)
		back := r.recovered()
		r.within("killed → all ready", 15*time.Second, ready)
		r.within("ready → all that beat listed by all", 5*time.Second, last(back))
		r.traffic(2 * time.Second)
	}
	r.end()
}

// complete returns an error unless all nodes that serve list all live instances.
func (r *run) complete() error { return r.load.Complete(endpoints(r.alive())...) }

// recovered waits until all live instances are listed again, and returns how long that took.
// Meanwhile none is registered: a slow check would always find one that is still on its way.
func (r *run) recovered() time.Duration {
	r.t.Helper()
	begin := time.Now()
	defer r.load.Quiet(r.t)()
	proctest.Eventually(r.t, proctest.Timeout, "all instances that beat are back", r.complete)
	r.load.Outage.Store(false) // until now an edit may have found no instance
	return time.Since(begin)
}
