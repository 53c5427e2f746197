package sim

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/test/harness/tier"
)

var (
	seeds     = flag.Int("sim.seeds", 1, "number of random runs")
	firstSeed = flag.Uint64("sim.seed", 1, "seed of the first random run")
	simFault  = flag.String("sim.faults", "", "only faults whose name contains this")
	simRules  = flag.String("sim.rules", "", "only violations whose rule matches this regular expression, such as R1|returned")
	simPlain  = flag.Bool("sim.plain", false, "2.x clients keep one address and send no batches, to isolate the effects of faults")
	simTrace  = flag.Bool("sim.trace", false, "print the whole trace of a failed run")
	simTime   = flag.Duration("sim.time", 5*time.Minute, "virtual time of one random run")
)

const (
	simServices    = 12
	simClients     = 24
	simGRPCClients = 18 // in half of the services

	maxGoroutines          = 400 // three idle nodes have about 300; each client and checker adds one
	goroutinesOfFourthNode = 150 // with the links of the others to it
)

// TestSim runs clients against a cluster while injecting random faults.
func TestSim(t *testing.T) {
	tier.CI(t)
	for i := range *seeds {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			begun := time.Now()
			inWorld(t, seed, nodesFor(seed), func(w *world) {
				w.drawLayout()
				w.sim(*simTime)
			})
			if t.Failed() {
				t.Logf("to reproduce: go test -tags ci ./test/sim -run 'TestSim$' -sim.seeds 1 -sim.seed %d -sim.time %v", seed, *simTime)
			}
			t.Logf("%v of virtual time took %v", *simTime, time.Since(begun).Round(time.Millisecond))
		})
	}
}

// nodesFor returns the nodes of a random run. Some runs have an even number, so that there are ties.
func nodesFor(seed uint64) []string {
	switch seed % 5 {
	case 0:
		return []string{"a", "b", "c", "d"}
	case 4:
		return fiveNodes
	}
	return threeNodes
}

// sim performs one random run.
func (w *world) sim(d time.Duration) {
	var keys []naming.Key
	for i := range simServices {
		keys = append(keys, serviceKey(fmt.Sprintf("s%d", i)))
	}
	var clients []*client
	for i := range simClients {
		clients = append(clients, w.newClient(i, keys[w.rand.IntN(len(keys))]))
	}
	if w.seed%2 == 0 {
		w.settings = nil // the default, with double write
	}
	if w.seed%4 >= 2 {
		w.settings = append(w.settings, withKey())
	}
	if w.seed%3 == 0 {
		w.settings = append(w.settings, frequentSnapshots)
	}
	w.startAll()
	w.within(upgradeLimit, "all nodes run as 2.0", func() bool {
		return !slices.ContainsFunc(w.all(), func(n *node) bool { return n.Upgrade.Applied().Mode != switchover.V2 })
	})
	w.recordEvent()
	quiet, stop := make(chan struct{}), make(chan struct{})
	quiesce := sync.OnceFunc(func() { close(quiet) })
	defer quiesce()
	for _, c := range clients {
		w.wg.Go(func() { c.run(quiet, stop) })
	}
	o := w.newOperator()
	operatorDone := make(chan struct{})
	go func() {
		defer close(operatorDone)
		o.run(quiet)
	}()
	check := newChecker(w, clients)
	for range simGRPCClients {
		c := check.addGRPCClient(keys[w.rand.IntN(len(keys)/2)], stop)
		c.subscribe(c.key, keys[w.rand.IntN(len(keys))], keys[w.rand.IntN(len(keys))])
		w.wg.Go(func() { c.actRandomly(quiet) })
	}
	w.wg.Go(func() { check.run(stop) })
	defer close(stop)

	all := slices.Concat(faults, portFaults, longFaults, zoneFaults, diskFaults, scarcityFaults, overlappingFaults, repeatedFaults)
	candidates := slices.DeleteFunc(all, func(f fault) bool { return !strings.Contains(f.name, *simFault) })
	end := time.Now().Add(d)
	for n := 0; time.Now().Before(end); n++ {
		time.Sleep(w.randDuration(5*time.Second, 45*time.Second))
		if w.stable() {
			o.check() // before later writes cover a loss
		}
		f := w.anyFault(candidates)
		w.trace("fault %d: %s", n, f.name)
		w.trace("fault %d, %s: %s", n, f.name, f.run(w))
	}
	w.trace("no more faults or new writes")
	quiesce()
	// Let the instances of dead clients expire.
	time.Sleep(deadBeatLimit + time.Second)
	<-operatorDone
	took := w.awaitConvergence(10*time.Second, append(keys, o.keys...))
	o.check()
	w.expectNoLeak()
	w.expectEqualDataModels()
	w.t.Logf("%d checks; converged after %v; %+v", check.checks.Load(), took, w.net.Stats())
}

func (w *world) expectNoLeak() {
	limit := maxGoroutines + goroutinesOfFourthNode*(len(w.names)-len(threeNodes))
	if n := runtime.NumGoroutine(); n > limit {
		w.violation("goroutines leak: %d are left, want at most %d", n, limit)
	}
}
