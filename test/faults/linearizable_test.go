//go:build (ci || full) && linux

package faults

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"nactor/test/harness/historytest"
	"nactor/test/harness/proctest"
)

var (
	historyBinary = flag.String("history.binary", "", "absolute path of the server for TestLinearizable; default: built from this tree")
	historySeed   = flag.Uint64("history.seed", 1, "seed of TestLinearizable: the order of the faults, and the scripts")
)

// historyFault is a named fault. inject starts it and returns a function that ends it.
type historyFault struct {
	name   string
	inject func(c *cluster, leader, follower *node) (end func())
}

var (
	pauseLeader   = historyFault{"pause the leader", func(_ *cluster, leader, _ *node) func() { return leader.pause(0) }}
	pauseFollower = historyFault{"pause a follower", func(_ *cluster, _, follower *node) func() { return follower.pause(0) }}
)

var historyFaults = []historyFault{
	{"isolate the leader", func(c *cluster, leader, _ *node) func() { return c.isolate(leader) }},
	{"isolate a follower", func(c *cluster, _, follower *node) func() { return c.isolate(follower) }},
	pauseLeader, pauseFollower, pauseLeader, pauseFollower, // twice: a pause does not always catch a queued write
	{"kill the leader", func(c *cluster, leader, _ *node) func() { return c.crash(leader) }},
	{"kill all", func(c *cluster, _, _ *node) func() { return c.crash(c.nodes...) }},
	{"stop the leader", func(c *cluster, leader, _ *node) func() {
		leader.stop()
		return func() { c.start(leader.id) }
	}},
	{"partition the leader from a follower", func(c *cluster, leader, follower *node) func() {
		return c.dropPackets([2]*node{leader, follower}, [2]*node{follower, leader})
	}},
	{"drop all packets to the leader", func(c *cluster, leader, _ *node) func() {
		others := c.except(leader)
		return c.dropPackets([2]*node{others[0], leader}, [2]*node{others[1], leader})
	}},
}

func (c *cluster) isolate(n *node) (heal func()) {
	c.network.partition(c.t, map[int]int{n.id: 1})
	return func() { c.network.heal(c.t) }
}

// dropPackets drops the packets from the first node of each pair to the second.
func (c *cluster) dropPackets(pairs ...[2]*node) (heal func()) {
	for _, p := range pairs {
		c.network.(*namespaces).drop(c.t, p[0].id, p[1].id)
	}
	return func() { c.network.heal(c.t) }
}

func (c *cluster) crash(nodes ...*node) (restart func()) {
	var ids []int
	for _, n := range nodes {
		n.kill()
		ids = append(ids, n.id)
	}
	return func() { c.start(ids...) }
}

// Durable writes through different nodes are linearizable while one fault follows another. Package
// historytest provides the load and the checker.
func TestLinearizable(t *testing.T) {
	const (
		fault     = "histories"
		faultTime = 6 * time.Second // long enough for services to move
		restTime  = 3 * time.Second
		burstTime = 600 * time.Millisecond
	)
	long(t)
	c := newCluster(t, newNamespaces(t), historytest.Nodes)
	c.extraArgs = []string{"--set", "nacos.core.support.upgrade.from.1x=false", "--set", "nactor.store.snapshot-threshold=512"}
	for _, n := range c.nodes {
		n.spec.Binary = *historyBinary
	}
	c.start()
	proctest.Eventually(t, proctest.Timeout, "all nodes serve the 2.0 data model", c.checkUpgraded)
	begun := time.Now()
	t.Logf("seed %d; times are seconds since %s", *historySeed, begun.Format("15:04:05.000"))
	load := historytest.NewLoad(newDurableAPI(c), *historySeed, begun)
	proctest.Eventually(t, proctest.Timeout, "all nodes accept writes", load.Probe)

	order := slices.Clone(historyFaults)
	random := rand.New(rand.NewPCG(*historySeed, 1))
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	func() {
		load.Start(50 * time.Millisecond)
		defer load.Stop()
		for _, f := range order {
			time.Sleep(restTime)
			leader, _ := c.leader()
			if leader == nil {
				t.Fatal("there is no leader")
			}
			follower := c.except(leader)[random.IntN(historytest.Nodes-1)]
			load.Burst(burstTime)
			time.Sleep(burstTime / 3)
			t.Logf("%9.4f %s (leader %d, follower %d)", time.Since(begun).Seconds(), f.name, leader.id, follower.id)
			end := f.inject(c, leader, follower)
			time.Sleep(faultTime)
			end()
			t.Logf("%9.4f the fault has ended", time.Since(begun).Seconds())
			for _, n := range c.nodes {
				n.awaitReady()
			}
		}
	}()

	proctest.Eventually(t, time.Minute, "all nodes accept writes and agree", load.Settle) // an attempt reads every key
	report := load.Check()
	t.Log(report)
	if err := report.Err(); err != nil {
		t.Error(err)
	}
	results.expect(t, report.Violations == 0, fault, "keys that are not linearizable", fmt.Sprintf("%d of %d", report.Violations, report.Keys), "0")
}

// checkUpgraded returns an error while a node serves the 1.x data model, in which a registration
// clears an operator's override.
func (c *cluster) checkUpgraded() error {
	for _, n := range c.nodes {
		if state, err := n.api.metrics(); err != nil || !state.Upgraded {
			return fmt.Errorf("%v has not upgraded: %v", n, err)
		}
	}
	return nil
}
