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

// healLimit is how soon after a partition heals all nodes must have converged.
const healLimit = 10 * time.Second

// partition partitions the network until heal is called.
func (r *run) partition(side map[int]int) (heal func()) {
	r.t.Helper()
	endFault := r.history.Begin(loadtest.NetworkFault{Side: side, Settle: healLimit})
	r.network.partition(r.t, side)
	r.history.Effective()
	return func() {
		r.t.Helper()
		r.network.heal(r.t)
		endFault()
	}
}

// partitionFor partitions the network for d, under load, and waits until the cluster has recovered.
func (r *run) partitionFor(side map[int]int, d time.Duration) {
	r.t.Helper()
	heal := r.partition(side)
	r.runLoad(d)
	heal()
	begin := time.Now()
	r.awaitMembers()
	agreed := time.Since(begin)
	r.awaitSingleActivations()
	deduplicated := time.Since(begin)
	r.measure("healed → members agree", agreed)
	r.measure("healed → one activation per service", deduplicated)
	r.runLoad(healLimit + 4*time.Second - time.Since(begin)) // keep reading past the point where lists must be complete
}

// F14: both sides of a partition keep serving, and merge without a restart.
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
			r := beginRun(t, fault, newNamespaces(t), c.nodes, defaultPlan)
			if c.nodes == 4 {
				r.load.Outage.Store(true) // no side has a quorum
			}
			r.partitionFor(c.side, c.time)
			r.load.Outage.Store(false)
			r.end()
		})
	}
}

// F12: the raft leader is isolated. The others elect a new one, and the old one acknowledges no
// persistent write.
func TestCutLeader(t *testing.T) {
	const fault = "F12 leader | 2"
	long(t)
	r := beginRun(t, fault, newNamespaces(t), 3, defaultPlan)
	victim, term := r.leader()
	if victim == nil {
		t.Fatal("there is no leader")
	}
	side := map[int]int{victim.id: 1}
	majority := r.except(victim)
	p := r.probe([]int{r.load.Services, r.load.Services + 1}, true, majority)
	var heal func()
	took := p.inject(func() { heal = r.partition(side) })
	cut := time.Now()
	r.within("majority: persistent writes recover", takeoverLimit, took...)

	// Send persistent and ephemeral writes to the minority until the partition heals.
	var persistent, ephemeral writeCounter
	var wg sync.WaitGroup
	stop := make(chan struct{})
	for range 4 {
		wg.Go(func() { persistent.run(r, victim, true, stop) })
		wg.Go(func() { ephemeral.run(r, victim, false, stop) })
	}
	r.runLoad(15*time.Second - time.Since(cut))
	newLeader, newTerm := r.leader()
	// A write that the majority accepts meanwhile must reach the minority.
	in := r.history.NewInstance(r.load.Services, true)
	if r.load.Attempt(in, loadtest.Register, majority[0].api.Endpoint) != loadtest.Acked {
		t.Errorf("%v rejects a persistent instance during the partition", majority[0])
	}
	close(stop)
	wg.Wait()
	heal()
	healedAt := time.Now()
	catchUp := proctest.Eventually(t, proctest.Timeout, "the minority lists what the majority accepted", func() error {
		list, err := victim.api.List(in.Service)
		if err != nil || !slices.ContainsFunc(list, func(s loadtest.ListedInstance) bool { return s.ID == in.ID }) {
			return fmt.Errorf("%d instances, %v", len(list), err)
		}
		return nil
	})
	r.within("healed → the minority has caught up", time.Second, justEnded(catchUp))
	r.expect(persistent.acked == 0, "minority: persistent writes acknowledged", fmt.Sprintf("%d of %d", persistent.acked, persistent.total), "0")
	r.expect(ephemeral.acked > 0, "minority: ephemeral registrations acknowledged", fmt.Sprintf("%d of %d", ephemeral.acked, ephemeral.total), "> 0")
	r.awaitMembers()
	r.runLoad(healLimit + 4*time.Second - time.Since(healedAt))
	lastLeader, lastTerm := r.leader()
	r.expect(newTerm > term && newLeader == lastLeader && lastTerm == newTerm, "leader changes caused by the rejoining node",
		fmt.Sprintf("term %d before the partition, %d before the heal, %d after", term, newTerm, lastTerm), "0")
	r.end()
}

// writeCounter counts the attempted and acknowledged writes to one node.
type writeCounter struct {
	mu           sync.Mutex
	total, acked int
}

func (c *writeCounter) run(r *run, n *node, persistent bool, stop chan struct{}) {
	service := 0
	if persistent {
		service = r.load.Services
	}
	for loadtest.Pause(50*time.Millisecond, stop) {
		out := r.load.Attempt(r.history.NewInstance(service, persistent), loadtest.Register, n.api.Endpoint)
		c.mu.Lock()
		c.total++
		if out == loadtest.Acked {
			c.acked++
		}
		c.mu.Unlock()
	}
}
