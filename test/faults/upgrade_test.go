//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Under load, a 1.X cluster is upgraded node by node as the upgrade guide describes, downgraded the
// same way and upgraded again, and then double write is closed. No read from any node sees a live
// instance disappear or become unhealthy.
func TestUpgradeFullRun(t *testing.T) {
	t.Parallel()
	p, runTime := mixedPlan, 2*time.Second
	if tier.IsFull {
		p.Services, p.Instances, p.PersistentServices, p.PersistentInstances = 270, 1350, 30, 150 // 300 × 5
		p.Beat, p.Crashes = [2]loadtest.Seconds{3, 5}, 0.1
		runTime = 10 * time.Second
	}
	u := beginUpgrade(t, "upgrade, full run", p)
	u.setServiceMetadata()
	u.stage("1.4.2", func() {
		for _, n := range u.nodes {
			members, err := n.api.members()
			for _, other := range u.nodes {
				if err == nil {
					err = checkMember(members, other, false)
				}
			}
			if err != nil {
				t.Fatalf("%v: %v", n, err)
			}
		}
		u.compare()
	})
	u.stage("upgrade, node by node", func() { u.upgradeNodes(u.nodes...); u.awaitUpgrade() })
	u.stage("run as 2.0", func() { u.compare(); u.runLoad(runTime); u.compare() })
	u.stage("downgrade, node by node", func() { u.downgradeNodes(u.nodes...); u.compare(); u.runLoad(runTime) })
	u.stage("upgrade again", func() { u.upgradeNodes(u.nodes...); u.awaitUpgrade(); u.compare() })
	u.stage("close double write", func() { u.closeDoubleWrite(u.nodes[1]); u.compare() })
	u.stage("double write stays closed", u.expectStaysClosed)
	u.stage("service metadata is preserved", u.expectServiceMetadata)
	written := 0
	for _, n := range u.nodes {
		written += len(n.logged(namingLog, lineDecided, time.Time{}))
	}
	u.expect(written == u.decisions, "decisions logged, including failed attempts", fmt.Sprint(written), fmt.Sprint(u.decisions))
	edits := 0
	for _, in := range u.history.All() {
		least, _ := in.Edited()
		edits += least
	}
	u.expect(edits > 20, "edits acknowledged", fmt.Sprint(edits), "> 20")
	u.finish()
}

// upgradeNodes restarts nodes as 2.X one by one, comparing the data models in between.
func (u *upgrade) upgradeNodes(nodes ...*node) {
	u.t.Helper()
	for i, n := range nodes {
		u.replace(n, false)
		if i < len(nodes)-1 {
			n.awaitLine(lineNotReady, u.since)
			u.awaitMode("v1", true)
			u.compare()
		}
	}
}

// downgradeNodes restarts nodes as 1.X one by one. The first 1.X node downgrades the cluster, and
// serves only after that.
func (u *upgrade) downgradeNodes(nodes ...*node) {
	u.t.Helper()
	needsDowngrade := !u.anyOld()
	for _, n := range nodes {
		u.replace(n, true)
		if needsDowngrade {
			needsDowngrade = false
			u.awaitDowngrade()
		}
		u.compare()
	}
}

// closeDoubleWrite closes double write through a node.
func (u *upgrade) closeDoubleWrite(through *node) {
	u.t.Helper()
	u.since = time.Now()
	if err := through.api.closeDoubleWrite(); err != nil {
		u.t.Fatal(err)
	}
	u.decisions++
	u.closed = true
	u.awaitMode("v2", false)
	for _, n := range u.newNodes() {
		n.awaitLine(lineClosed, u.since)
	}
}

// expectStaysClosed checks that a downgrade is no longer possible.
func (u *upgrade) expectStaysClosed() {
	if err := u.nodes[0].api.closeDoubleWrite(); err != nil {
		u.t.Errorf("closed again: %v", err)
	}
	if err := u.nodes[2].api.setDoubleWrite(true); err == nil || !strings.Contains(err.Error(), "status 4") || len(err.Error()) < 40 {
		u.t.Errorf("double write opened again: %v; want a rejection with a reason", err)
	}
	u.expectJoinRejected(u.nodes[2])
	u.nodes[2].old.Store(false)
	u.launch(u.nodes[2])
	u.awaitMode("v2", false)
	u.nodes[2].awaitLine(lineClosed, u.since)
	u.compare()
}

// expectJoinRejected starts a 1.X node and checks that it exits and that all nodes report why.
func (u *upgrade) expectJoinRejected(n *node) {
	u.t.Helper()
	if n.up {
		n.stop()
	}
	u.since = time.Now()
	n.old.Store(true)
	n.launch()
	code := n.server.Wait(proctest.Timeout)
	u.expect(code != 0, "1.X after the close: exit code", fmt.Sprint(code), "not 0")
	output := n.server.Output() + n.tail("nacos.log", 4000)
	if !strings.Contains(strings.ToLower(output), "double write") {
		u.t.Errorf("%v does not report why it exits:\n%s", n, output)
	}
	for _, other := range u.newNodes() {
		other.awaitLine("a 1.X node is rejected", u.since)
	}
}
