package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/randtest"
)

// A cluster that has switched is not taken back by nodes of 2.X that join, leave, restart or
// die; and what was decided while a node was down it knows when it is back.
func TestUpgradeStaysUpgraded(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "stays upgraded", loopback{}, 3, false, mixture)
	first := slices.Clone(u.nodes)
	u.stage("a new node joins, leaves, and comes back", func() { u.comesAndGoes(true) })
	u.stage("each node restarts", func() {
		for _, n := range first {
			u.replace(n, false)
			u.upgradedAtOnce(n)
			u.awaitMode("v2", true)
		}
		u.compare()
	})
	u.stage("N8 each node is killed", func() {
		for _, n := range first {
			n.kill()
			u.await() // the others have noticed
			u.expectNoDecision("v2", 5*checkEvery)
			u.launch(n)
			u.upgradedAtOnce(n)
		}
		u.compare()
	})
	u.stage("all are killed at once", func() {
		u.load.Outage.Store(true)
		for _, n := range first {
			u.history.NodeDown(n.id, true)
			n.up = false
		}
		u.history.AllNodesDown()
		for _, n := range first {
			n.server.Kill()
		}
		u.history.AllNodesDown()
		for _, n := range first {
			n.launch()
		}
		for _, n := range first {
			n.ready()
			u.upgradedAtOnce(n)
		}
		u.awaitMode("v2", true)
		u.recovered()
		u.compare()
	})
	u.stage("a node is down when double write is closed", func() {
		n := u.nodes[0]
		u.since = time.Now()
		n.stop()
		u.close(u.nodes[2])
		u.launch(n)
		n.awaitLine(lineClosed, u.since)
		u.awaitMode("v2", false)
		u.compare()
	})
	u.stage("closed: the same again", func() {
		u.comesAndGoes(false)
		for _, n := range first {
			u.replace(n, false)
			u.awaitMode("v2", false)
		}
		u.compare()
	})
	u.finish()
}

// comesAndGoes has a new node join, leave, come back, and leave for good.
func (u *upgrade) comesAndGoes(double bool) {
	u.t.Helper()
	d := u.add(false)
	u.awaitMode("v2", double)
	u.expectNoDecision("v2", 10*checkEvery)
	u.compare()
	u.drop(d)
	u.awaitMode("v2", double)
	u.launch(d)
	u.awaitMode("v2", double)
	u.compare()
	u.drop(d)
}

// upgradedAtOnce checks that a node that has just become ready runs as 2.0.
func (u *upgrade) upgradedAtOnce(n *node) {
	u.t.Helper()
	if c, err := n.api.counts(); err != nil || !c.Upgraded {
		u.t.Errorf("%v: %v: just started, it does not run as 2.0: %+v", n, err, c)
	}
}

// A network that is cut while the cluster switches: connected nodes agree all
// the time, all agree soon after it is whole, and there is one decision.
func TestUpgradeCut(t *testing.T) {
	long(t)
	const fault = "cut during the switch"
	u := beginUpgrade(t, fault, newNamespaces(t), 3, false, mixture)
	random := randtest.New(t)
	for i := range 4 {
		alone, last := u.nodes[i%3], u.nodes[(i+1)%3]
		if i >= 2 {
			alone = u.coordinator()
			last = u.except(alone)[0]
		}
		wait := time.Duration(random.IntN(2500)) * time.Millisecond
		u.stage(fmt.Sprintf("node %d is cut off %v after node %d", alone.id, wait, last.id), func() {
			u.down(last)
			u.since = time.Now()
			last.stop()
			last.old.Store(false)
			last.launch()
			last.ready()
			u.traffic(wait)
			side := map[int]int{alone.id: 1}
			heal := u.cutOff(side)
			u.traffic(6 * time.Second)
			heal()
			u.decisions++
			took := u.awaitMode("v2", true)
			u.t.Logf("all run as 2.0, %v after the network was whole", loadtest.Short(took))
			u.await()
			u.traffic(healed)
			u.compare()
		})
	}
	u.finish()
}
