package faults

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// healed is how soon after a partition all nodes must have converged.
const healed = 10 * time.Second

// cutOff cuts the network, until heal is called.
func (r *run) cutOff(side map[int]int) (heal func()) {
	r.t.Helper()
	over := r.history.Begin(loadtest.NetworkFault{Side: side, Settle: healed})
	r.ground.cut(r.t, side)
	r.history.Effective()
	return func() {
		r.t.Helper()
		r.ground.heal(r.t)
		over()
	}
}

// split cuts the network for a time, with the load on, and waits until all is well.
func (r *run) split(side map[int]int, d time.Duration) {
	r.t.Helper()
	heal := r.cutOff(side)
	r.traffic(d)
	heal()
	begin := time.Now()
	r.await()
	agreed := time.Since(begin)
	r.grains()
	single := time.Since(begin)
	r.measure("healed → members agree", agreed)
	r.measure("healed → one activation a service", single)
	r.traffic(healed + 4*time.Second - time.Since(begin)) // lists that must be complete are read
}

// F14: two parts of the network go on by themselves and merge without a restart.
func TestPartition(t *testing.T) {
	long(t)
	for _, c := range []struct {
		name  string
		nodes int
		side  map[int]int
		time  time.Duration
	}{
		{"1|2 20 s", 3, map[int]int{2: 1}, 20 * time.Second},
		{"3|2 10 s", 5, map[int]int{3: 1, 4: 1}, 10 * time.Second},
		{"2|2 10 s", 4, map[int]int{2: 1, 3: 1}, 10 * time.Second},
		{"1|2 90 s", 3, map[int]int{0: 1}, 90 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			fault := "F14 partition " + c.name
			r := begin(t, fault, newNamespaces(t), c.nodes, defaultPlan)
			if c.nodes == 4 {
				r.load.Outage.Store(true) // no side has a quorum
			}
			r.split(c.side, c.time)
			r.load.Outage.Store(false)
			r.end()
		})
	}
}

// F12: the store's leader is isolated. The others elect a new one, and the old one acknowledges
// nothing.
func TestCutLeader(t *testing.T) {
	const fault = "F12 leader | 2"
	long(t)
	r := begin(t, fault, newNamespaces(t), 3, defaultPlan)
	victim, term := r.leader()
	if victim == nil {
		t.Fatal("there is no leader")
	}
	side := map[int]int{victim.id: 1}
	majority := r.except(victim)
	p := r.probe([]int{r.load.Services, r.load.Services + 1}, true, majority)
	var heal func()
	took := p.fault(func() { heal = r.cutOff(side) })
	cut := time.Now()
	r.within("majority: persistent writes work again", writeAgain, took...)

	// The minority is asked for both, all the time, until the cut ends.
	var saved, ephemeral tries
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range 4 {
		wg.Go(func() { saved.run(r, victim, true, stop) })
		wg.Go(func() { ephemeral.run(r, victim, false, stop) })
	}
	r.traffic(15*time.Second - time.Since(cut))
	leads, newTerm := r.leader()
	// What the majority has taken meanwhile has to reach the minority.
	in := r.history.NewInstance(r.load.Services, true)
	if r.load.Attempt(in, loadtest.Register, majority[0].api.Endpoint) != loadtest.Acked {
		t.Errorf("%v takes no persistent instance during the cut", majority[0])
	}
	close(stop)
	wg.Wait()
	heal()
	healedAt := time.Now()
	caught := proctest.Eventually(t, proctest.Timeout, "the minority lists what the majority took", func() error {
		list, err := victim.api.List(in.Service)
		if err != nil || !slices.ContainsFunc(list, func(s loadtest.ListedInstance) bool { return s.ID == in.ID }) {
			return fmt.Errorf("%d instances, %v", len(list), err)
		}
		return nil
	})
	r.within("healed → the minority has caught up", time.Second, last(caught))
	r.expect(saved.acked == 0, "minority: persistent writes acknowledged", fmt.Sprintf("%d of %d", saved.acked, saved.all), "0")
	r.expect(ephemeral.acked > 0, "minority: ephemeral registrations acknowledged", fmt.Sprintf("%d of %d", ephemeral.acked, ephemeral.all), "> 0")
	r.await()
	r.traffic(healed + 4*time.Second - time.Since(healedAt))
	still, lastTerm := r.leader()
	r.expect(newTerm > term && leads == still && lastTerm == newTerm, "leader changes by the rejoiner",
		fmt.Sprintf("term %d cut, %d before the heal, %d after", term, newTerm, lastTerm), "0")
	r.end()
}

// tries counts writes to one node.
type tries struct {
	mu         sync.Mutex
	all, acked int
}

func (c *tries) run(r *run, n *node, persistent bool, stop chan struct{}) {
	service := 0
	if persistent {
		service = r.load.Services
	}
	for loadtest.Pause(50*time.Millisecond, stop) {
		out := r.load.Attempt(r.history.NewInstance(service, persistent), loadtest.Register, n.api.Endpoint)
		c.mu.Lock()
		c.all++
		if out == loadtest.Acked {
			c.acked++
		}
		c.mu.Unlock()
	}
}
