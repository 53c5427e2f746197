//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// run is one scenario: a cluster under load.
type run struct {
	*cluster
	t     *testing.T
	fault string
	load  *loadtest.Load
	// alwaysAvailable means that a client that fails over between nodes always gets a response.
	alwaysAvailable bool
}

// defaultPlan is a load of a few hundred requests per second.
var defaultPlan = loadtest.Plan{
	Services: 80, Instances: 280, PersistentServices: 10, PersistentInstances: 30,
	Beat: [2]loadtest.Seconds{1, 3}, Life: [2]loadtest.Seconds{4, 60}, PersistentLife: [2]loadtest.Seconds{2, 10}, Crashes: 1.0 / 3, Lists: 100,
}

// beginRun starts a cluster of n nodes under load and returns once the load is steady.
func beginRun(t *testing.T, fault string, g testNetwork, n int, p loadtest.Plan) *run {
	t.Helper()
	c := newCluster(t, g, n)
	c.start()
	return c.startLoad(t, fault, p)
}

// startLoad starts a load on a running cluster and returns once the load is steady.
func (c *cluster) startLoad(t *testing.T, fault string, p loadtest.Plan) *run {
	t.Helper()
	c.awaitMembers()
	c.setVariety(p.Variety)
	r := &run{cluster: c, t: t, fault: fault}
	r.load = loadtest.Start(t, c.history, p, endpoints(c.alive()))
	r.load.Steady()
	return r
}

// runLoad lets the load run for d.
func (r *run) runLoad(d time.Duration) { r.load.Sleep(d) }

// expect records a measurement for this fault.
func (r *run) expect(ok bool, what, measured, limit string) {
	r.t.Helper()
	results.expect(r.t, ok, r.fault, what, measured, limit)
}

// within checks that no interval exceeds a limit; see [table.within].
func (r *run) within(what string, limit time.Duration, laps ...interval) {
	r.t.Helper()
	results.within(r.t, r.fault, what, 1, limit, laps...)
}

func (r *run) measure(what string, times ...time.Duration) { results.measure(r.fault, what, times...) }

// end checks that the cluster has recovered, that its nodes agree, and that all reads were valid.
func (r *run) end() {
	r.t.Helper()
	r.awaitMembers()
	r.load.Settle()
	r.awaitAgreement()
	r.measure("one activation per service", r.awaitSingleActivations())
	r.checkFinalWrites()
	r.load.ReadBack()
	r.check()
}

// check stops the load and reports the violations that its clients observed.
func (r *run) check() {
	r.t.Helper()
	r.load.Halt()
	v, err := r.violations()
	if err != nil {
		r.t.Error(err)
	}
	r.expect(err == nil, "violations", v.String(), "")
}

// violations returns what the load has observed since the last call, and an error for what is not
// allowed.
func (r *run) violations() (*loadtest.Result, error) {
	v := r.load.Check()
	allowed := []loadtest.Kind{loadtest.BeatNotFound}
	if !r.alwaysAvailable {
		allowed = append(allowed, loadtest.WriteFailed)
	}
	return v, v.Err(allowed...)
}

// awaitAgreement waits until all nodes list the same instances for each service.
func (r *run) awaitAgreement() {
	r.t.Helper()
	took := time.Duration(0)
	for s := range r.load.AllServices() {
		took += proctest.Eventually(r.t, proctest.Timeout, fmt.Sprintf("all nodes list the same instances of %s", loadtest.ServiceName(s)), func() error {
			var first []loadtest.ListedInstance
			for i, n := range r.alive() {
				list, err := n.api.List(s)
				if err != nil {
					return fmt.Errorf("%v: %w", n, err)
				}
				slices.SortFunc(list, func(a, b loadtest.ListedInstance) int { return a.ID - b.ID })
				if i == 0 {
					first = list
				} else if !slices.Equal(first, list) {
					return fmt.Errorf("%v shows %v, %v shows %v", r.alive()[0], first, n, list)
				}
			}
			return nil
		})
	}
	r.t.Logf("all nodes agree after %v", took)
}

// awaitSingleActivations waits until no service has two activations.
func (r *run) awaitSingleActivations() time.Duration {
	r.t.Helper()
	begin := time.Now()
	for _, n := range r.alive() {
		proctest.Eventually(r.t, proctest.Timeout, "one activation per service", func() error {
			all, err := n.api.actors(10 * r.load.AllServices())
			if err != nil {
				return err
			}
			nodeOf := map[string]string{}
			for _, a := range all {
				if other, twice := nodeOf[a.Identity]; twice {
					return fmt.Errorf("%s is active on %s and on %s", a.Identity, other, a.Node)
				}
				nodeOf[a.Identity] = a.Node
			}
			if len(nodeOf) == 0 {
				return fmt.Errorf("no activation at all")
			}
			return nil
		})
	}
	return time.Since(begin)
}

// checkFinalWrites checks that each node accepts an ephemeral and a persistent registration. The
// read-back that follows checks that all nodes list them.
func (r *run) checkFinalWrites() {
	r.t.Helper()
	for _, persistent := range []bool{false, true} {
		for _, n := range r.alive() {
			in := r.history.NewInstance(map[bool]int{false: 0, true: r.load.Services}[persistent], persistent)
			if out := r.load.Attempt(in, loadtest.Register, n.api.Endpoint); out != loadtest.Acked {
				r.t.Errorf("%v does not accept the final write (persistent: %v)", n, persistent)
			}
		}
	}
}
