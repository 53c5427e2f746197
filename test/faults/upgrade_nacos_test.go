package faults

import (
	"testing"
	"time"

	"nactor/test/loadtest"
)

// nacosFaults lists the defects of the upgrade in Nacos 2.0.3, each with the tests that show that
// Nactor does not have it.
var nacosFaults = [][2]string{
	{"N1 nodes decide independently, on stale votes", "TestUpgradeKilled, TestUpgradeStalled: a voter at its vote; the mode watcher in all tests"},
	{"N2 only counts are compared", "TestUpgradeComparesContents, TestUpgradeEdgeServices"},
	{"N3 a member change ends double write", "TestUpgradeNacos/N3"},
	{"N4 a node starts in its locally stored mode", "TestUpgradeMissedDowngrade/N4"},
	{"N5 pending double writes are lost in a downgrade", "TestUpgradeNacos/N5"},
	{"N6 changes during the switch are dropped", "TestUpgradeNacos/N5, N6"},
	{"N7 copying an instance resets its last heartbeat", "TestUpgradeNacos/N7"},
	{"N8 an unknown version is treated as an old one", "TestUpgradeStaysUpgraded/N8"},
	{"N9 a new owner has stale heartbeat times", "TestUpgradeFullRun, TestUpgradeFleet: each replaced node moves its services"},
}

func TestUpgradeNacos(t *testing.T) {
	long(t)
	const fault = "Nacos upgrade defects"
	for _, n := range nacosFaults {
		results.add(row{fault, n[0], "see " + n[1], "", ""})
	}
	// Instances are registered and deregistered constantly.
	p := mixedPlan
	p.Life, p.Beat, p.Crashes = [2]loadtest.Seconds{1, 3}, [2]loadtest.Seconds{1, 2}, 0
	u := beginUpgrade(t, fault, loopback{}, 3, true, p)
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	u.stage("N3 a 2.X node restarts while one 1.X node is left", func() {
		u.replace(a, false)
		u.replace(b, false)
		u.replace(a, false)
		for range 30 {
			for _, n := range u.newNodes() {
				if m, err := n.api.metrics(); err != nil || m.All20X || !m.DoubleWrite {
					u.t.Fatalf("%v: %v: with a 1.X node its metrics are %+v", n, err, m)
				}
			}
			u.runLoad(sampleInterval)
		}
		u.replace(c, false)
		u.awaitUpgrade()
		u.compare()
	})
	u.stage("N5, N6 downgrade and upgrade under heavy churn", func() {
		for _, n := range u.nodes {
			u.replace(n, true)
			u.awaitDowngrade()
			u.replace(n, false)
			u.awaitUpgrade()
		}
		u.compare()
	})
	u.stage("N7 a switch does not delay the expiry of dead instances", func() {
		u.abandonInstances(func() { u.replace(a, true); u.awaitDowngrade() })
		u.abandonInstances(func() { u.replace(a, false); u.awaitUpgrade() })
	})
	u.finish()
}

// abandonInstances registers instances that send no heartbeats and changes the mode shortly before
// they expire. It waits until the checker expects them to be gone from all nodes.
func (u *upgrade) abandonInstances(change func()) {
	u.t.Helper()
	begun := time.Now()
	const dead = 60
	for i := range dead {
		in := u.history.NewInstance(i%u.load.Services, false)
		if u.load.Attempt(in, loadtest.Register, u.nodes[1+i%2].api.Endpoint) != loadtest.Acked {
			u.t.Fatal("a registration is not acknowledged")
		}
	}
	u.runLoad(20*time.Second - time.Since(begun))
	change()
	u.runLoad(48*time.Second - time.Since(begun))
}
