package faults

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// Upgrade and downgrade paths, modeled on etcd's tests. The stages share a cluster: each starts
// with what the previous one left, three 2.X nodes that run as 2.0.
func TestUpgradeMatrix(t *testing.T) {
	long(t)
	p := mixedPlan
	p.Services, p.Instances, p.PersistentServices, p.PersistentInstances = 200, 2000, 20, 200
	p.Beat, p.Life = [2]loadtest.Seconds{4, 6}, [2]loadtest.Seconds{10, 120}
	u := beginUpgrade(t, "upgrade matrix", loopback{}, 3, true, p)
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	u.stage("U1 one by one", func() { u.compare(); u.upgradeNodes(a, b, c); u.awaitUpgrade(); u.compare() })
	u.stage("U3 downgrade one node, upgrade again", func() { u.downgradeAndUpgrade(b) })
	u.stage("U4 downgrade two nodes, upgrade again", func() { u.downgradeAndUpgrade(c, a) })
	u.stage("U5 downgrade all nodes, upgrade again", func() { u.downgradeAndUpgrade(a, b, c) })
	u.stage("U7 a 1.X node joins before the last vote", func() {
		u.downgradeNodes(c)
		d := u.add(true)
		u.replace(c, false)
		c.awaitLine(lineNotReady, u.since)
		u.awaitMode("v1", true)
		u.expectNoDecision("v1", 10*checkInterval)
		u.compare()
		u.drop(d)
		u.awaitUpgrade()
		u.compare()
	})
	u.stage("U9 a 1.X node joins after one node was downgraded", func() {
		u.downgradeNodes(a)
		d := u.add(true)
		u.awaitMode("v1", true)
		u.compare()
		u.upgradeNodes(a)
		u.expectNoDecision("v1", 10*checkInterval)
		u.drop(d)
		u.awaitUpgrade()
	})
	u.stage("U9 after two nodes were downgraded", func() {
		u.downgradeNodes(a, b)
		d := u.add(true)
		u.awaitMode("v1", true)
		u.upgradeNodes(b, a)
		u.expectNoDecision("v1", 10*checkInterval)
		u.drop(d)
		u.awaitUpgrade()
		u.compare()
	})
	u.stage("U10 a node joins and leaves at each point", func() {
		join := func(mode string) {
			d := u.add(false)
			u.awaitMode(mode, true)
			u.compare()
			u.drop(d)
			u.awaitMode(mode, true)
		}
		join("v2")
		u.downgradeNodes(a)
		join("v1")
		u.downgradeNodes(b)
		join("v1")
		u.upgradeNodes(a, b)
		u.awaitUpgrade()
		join("v2")
	})
	u.finish()
}

// downgradeAndUpgrade downgrades nodes and upgrades them again.
func (u *upgrade) downgradeAndUpgrade(nodes ...*node) {
	u.t.Helper()
	u.downgradeNodes(nodes...)
	u.upgradeNodes(nodes...)
	u.awaitUpgrade()
	u.compare()
}

// U2: all 1.X nodes are stopped and restarted as 2.X. Persistent instances are all kept, and
// ephemeral ones return with their next heartbeat.
func TestUpgradeAllAtOnce(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "U2 all at once", loopback{}, 3, true, mixedPlan)
	u.load.Outage.Store(true)
	u.since = time.Now()
	for _, n := range u.nodes {
		u.history.NodeDown(n.id, true)
		n.up = false
	}
	u.history.AllNodesDown()
	for _, n := range u.nodes {
		n.server.Terminate()
	}
	for _, n := range u.nodes {
		n.server.Wait(20 * time.Second)
	}
	u.history.AllNodesDown()
	for _, n := range u.nodes {
		n.old.Store(false)
		n.launch()
	}
	for _, n := range u.nodes {
		n.awaitReady()
	}
	recovery := u.awaitRecovery()
	u.within("ready → all live instances listed on all nodes", 5*time.Second, justEnded(recovery))
	u.awaitUpgrade()
	u.compare()
	u.finish()
}

// U6: the decisions are restored from a raft snapshot instead of the log.
func TestUpgradeFromSnapshot(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "U6 from a snapshot", loopback{}, 3, true, mixedPlan, "--set", "nactor.store.snapshot-threshold=10")
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	u.stage("upgrade", func() { u.upgradeNodes(a, b, c); u.awaitUpgrade() })
	u.stage("a snapshot on each node", func() {
		u.runLoad(2 * time.Second)
		for _, n := range u.nodes {
			proctest.Eventually(u.t, time.Minute, fmt.Sprintf("%v has a snapshot", n), func() error {
				if found, _ := filepath.Glob(filepath.Join(n.spec.Home, "data", "raft", "snapshots", "*", "meta.json")); len(found) == 0 {
					return fmt.Errorf("none in %s", n.spec.Home)
				}
				return nil
			})
		}
	})
	u.stage("each node restarts", func() {
		for _, n := range u.nodes {
			u.replace(n, false)
			u.awaitMode("v2", true)
		}
		u.compare()
	})
	u.stage("a new node", func() {
		d := u.add(false)
		u.awaitMode("v2", true)
		u.compare()
		u.drop(d)
	})
	u.stage("downgrade two nodes, upgrade again", func() { u.downgradeAndUpgrade(a, b) })
	u.finish()
}

// U8: a 1.X node joins after the decision, but before the last node has applied it. One node is
// paused halfway through switching its services until the 1.X node has started.
func TestUpgradeOldNodeJoinsDuringSwitch(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "U8 1.X joins during the switch", loopback{}, 3, false, mixedPlan)
	slow, last := u.nodes[1], u.nodes[2]
	u.downgradeNodes(last)
	if !u.injectFault(slow, "upgrade.mid-flip=stop") {
		t.Fatal("the node switched services during startup")
	}
	faulty := u.expectFault(slow, "stop")
	u.replace(last, false)
	faulty.awaitFault()
	d := u.newJoiner(u.nodes[0])
	d.old.Store(true)
	d.launch()
	u.runLoad(time.Second)
	faulty.revive()
	d.awaitReady()
	u.modes.watch(d)
	u.load.Add(d.api.Endpoint)
	u.decisions += 2 // the upgrade, and the downgrade for the new node
	u.awaitMode("v1", true)
	u.compare()
	u.drop(d)
	u.awaitUpgrade()
	u.compare()
	u.finish()
}

// U11: an instance has a different weight in the 2.0 data model, so all counts are equal but the
// contents are not. The switch must wait until they match, and must not keep the wrong weight.
func TestUpgradeComparesContents(t *testing.T) {
	long(t)
	const fault = "U11 contents"
	u := beginUpgrade(t, fault, loopback{}, 3, true, mixedPlan)
	u.upgradeNodes(u.nodes[0], u.nodes[1])
	const addr = "&ip=127.9.9.9&port=1&ephemeral=false"
	n := u.nodes[0].api
	const name = "contents"
	post := func(path string) error {
		return n.Do(http.MethodPost, path+"&serviceName="+name+addr, nil, loadtest.WriteTimeout, nil)
	}
	if err := post("/v1/ns/instance?weight=1"); err != nil {
		t.Fatal(err)
	}
	// All 2.X nodes report both weights, and the upgrade check names the service.
	differ := func() error {
		// The service drops this write when it changes, or moves to the node that has just restarted.
		if err := post("/v1/ns/upgrade/ops/instance?ver=v2&weight=2"); err != nil {
			return err
		}
		for _, n := range u.newNodes() {
			for ver, want := range map[string]float64{"v1": 1, "v2": 2} {
				var in struct{ Weight float64 }
				if err := n.api.Get("/v1/ns/upgrade/ops/instance?ver="+ver+"&serviceName="+name+addr, &in); err != nil || in.Weight != want {
					return fmt.Errorf("%v has weight %v in %s (%v), want %v", n, in.Weight, ver, err, want)
				}
			}
			var list struct{ Doms []string }
			if err := n.api.Get("/v1/ns/upgrade/ops/service/list?ver=v2&pageNo=1&pageSize=1000", &list); err != nil || !slices.Contains(list.Doms, name) {
				return fmt.Errorf("%v lists %v (%v) in v2", n, list.Doms, err)
			}
			x, err := n.api.explain()
			if err != nil || !strings.Contains(fmt.Sprint(x.Members), name) {
				return fmt.Errorf("%v does not name %s: %v, %+v", n, name, err, x.Members)
			}
		}
		return nil
	}
	proctest.Eventually(t, proctest.Timeout, "the difference is reported", differ)
	u.upgradeNodes(u.nodes[2])
	u.awaitUpgrade()
	for _, n := range u.nodes {
		var list struct{ Hosts []struct{ Weight float64 } }
		if err := n.api.Get("/v1/ns/instance/list?serviceName="+name, &list); err != nil || len(list.Hosts) != 1 || list.Hosts[0].Weight != 1 {
			t.Errorf("%v lists %v %v, want the one with weight 1", n, list, err)
		}
	}
	u.finish()
}
