package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/randtest"
)

// An upgraded cluster is not downgraded by 2.X nodes that join, leave, restart or die. A restarted
// node knows the decisions made while it was down.
func TestUpgradeStaysUpgraded(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "stays upgraded", loopback{}, 3, false, mixedPlan)
	original := slices.Clone(u.nodes)
	u.stage("a new node joins, leaves, and comes back", func() { u.joinAndLeaveTwice(true) })
	u.stage("each node restarts", func() {
		for _, n := range original {
			u.replace(n, false)
			u.expectUpgraded(n)
			u.awaitMode("v2", true)
		}
		u.compare()
	})
	u.stage("N8 each node is killed", func() {
		for _, n := range original {
			n.kill()
			u.awaitMembers() // the others have noticed
			u.expectNoDecision("v2", 5*checkInterval)
			u.launch(n)
			u.expectUpgraded(n)
		}
		u.compare()
	})
	u.stage("all are killed at once", func() {
		u.load.Outage.Store(true)
		for _, n := range original {
			u.history.NodeDown(n.id, true)
			n.up = false
		}
		u.history.AllNodesDown()
		for _, n := range original {
			n.server.Kill()
		}
		u.history.AllNodesDown()
		for _, n := range original {
			n.launch()
		}
		for _, n := range original {
			n.awaitReady()
			u.expectUpgraded(n)
		}
		u.awaitMode("v2", true)
		u.awaitRecovery()
		u.compare()
	})
	u.stage("a node is down when double write is closed", func() {
		n := u.nodes[0]
		u.since = time.Now()
		n.stop()
		u.closeDoubleWrite(u.nodes[2])
		u.launch(n)
		n.awaitLine(lineClosed, u.since)
		u.awaitMode("v2", false)
		u.compare()
	})
	u.stage("joins and restarts after double write is closed", func() {
		u.joinAndLeaveTwice(false)
		for _, n := range original {
			u.replace(n, false)
			u.awaitMode("v2", false)
		}
		u.compare()
	})
	u.finish()
}

// joinAndLeaveTwice has a new node join, leave, rejoin and leave again.
func (u *upgrade) joinAndLeaveTwice(doubleWrite bool) {
	u.t.Helper()
	d := u.add(false)
	u.awaitMode("v2", doubleWrite)
	u.expectNoDecision("v2", 10*checkInterval)
	u.compare()
	u.drop(d)
	u.awaitMode("v2", doubleWrite)
	u.launch(d)
	u.awaitMode("v2", doubleWrite)
	u.compare()
	u.drop(d)
}

// expectUpgraded checks that a node that has just become ready runs as 2.0.
func (u *upgrade) expectUpgraded(n *node) {
	u.t.Helper()
	if c, err := n.api.metrics(); err != nil || !c.Upgraded {
		u.t.Errorf("%v: %v: just started, it does not run as 2.0: %+v", n, err, c)
	}
}

// The network is partitioned while the cluster switches. Connected nodes always agree, all nodes
// agree soon after the partition heals, and there is only one decision.
func TestUpgradeCut(t *testing.T) {
	long(t)
	const fault = "partition during the switch"
	u := beginUpgrade(t, fault, newNamespaces(t), 3, false, mixedPlan)
	random := randtest.New(t)
	for i := range 4 {
		isolated, last := u.nodes[i%3], u.nodes[(i+1)%3]
		if i >= 2 {
			isolated = u.coordinator()
			last = u.except(isolated)[0]
		}
		wait := time.Duration(random.IntN(2500)) * time.Millisecond
		u.stage(fmt.Sprintf("node %d is isolated %v after the upgrade of node %d", isolated.id, wait, last.id), func() {
			u.downgradeNodes(last)
			u.since = time.Now()
			last.stop()
			last.old.Store(false)
			last.launch()
			last.awaitReady()
			u.runLoad(wait)
			side := map[int]int{isolated.id: 1}
			heal := u.partition(side)
			u.runLoad(6 * time.Second)
			heal()
			u.decisions++
			took := u.awaitMode("v2", true)
			u.t.Logf("all run as 2.0, %v after the partition healed", loadtest.Short(took))
			u.awaitMembers()
			u.runLoad(healLimit)
			u.compare()
		})
	}
	u.finish()
}
