package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
	"nactor/test/randtest"
)

// agreementLimit is how soon after a coordinator dies the other nodes must be in the same mode:
// they detect the failure, and a new coordinator decides or learns the decision.
const agreementLimit = 2 * writeRecoveryLimit

// faultPoint is a point at which the coordinator's node, or a voter, exits or pauses.
type faultPoint struct {
	coordinator bool
	point       string
	committed   bool // the cluster has decided by then
}

func (m faultPoint) String() string {
	return map[bool]string{true: "coordinator", false: "voter"}[m.coordinator] + " at " + strings.TrimPrefix(m.point, "upgrade.")
}

// criticalPoints omits upgrade.mid-broadcast, which a new coordinator reaches as it starts. The
// simulator covers it.
var criticalPoints = []faultPoint{
	{true, "upgrade.after-commit", true},
	{true, "upgrade.before-commit", false},
	{true, "upgrade.before-done", true},
	{true, "upgrade.mid-flip", true},
	{false, "upgrade.vote", false},
	{false, "upgrade.mid-flip", true},
}

// F24, F25: a node exits at the critical points of a switch. Before the commit nothing changes.
// After it all nodes run as 2.0, including the failed one once it has restarted.
func TestUpgradeKilled(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F24 killed", loopback{}, 3, false, mixedPlan)
	for _, m := range criticalPoints {
		u.stage(m.String(), func() { u.runFault(m, "exit") })
	}
	u.finish()
}

// The same for a node that is paused and later resumes with stale state.
func TestUpgradeStalled(t *testing.T) {
	long(t)
	for _, m := range criticalPoints {
		t.Run(m.String(), func(t *testing.T) {
			t.Parallel()
			u := beginUpgrade(t, "F24 stalled "+m.String(), loopback{}, 3, false, mixedPlan)
			u.runFault(m, "stop")
			u.finish()
		})
	}
}

// runFault triggers a fault and checks the outcome.
func (u *upgrade) runFault(m faultPoint, action string) {
	u.t.Helper()
	var faulty *faultyNode
	for range 4 { // the coordinator may have moved
		if faulty = u.triggerFault(m.coordinator, m.point, action); faulty.hit {
			break
		}
		u.awaitUpgrade()
	}
	if !faulty.hit {
		u.t.Fatalf("no node has reached %s", m.point)
	}
	committed := m.committed
	if m.point == "upgrade.before-commit" && action == "stop" {
		// Signal delivery is asynchronous, so the decision may still be committed.
		u.runLoad(agreementLimit)
		x, err := u.alive()[0].api.explain()
		committed = err == nil && x.Epoch > u.decisions
	}
	u.expectRecovery(faulty, committed)
}

// triggerFault downgrades the cluster and upgrades it again, with a fault injected into the
// coordinator's node or another one. It returns when the fault has triggered or all nodes have
// switched.
func (u *upgrade) triggerFault(coordinator bool, point, action string) *faultyNode {
	u.t.Helper()
	victim := u.coordinator()
	if !coordinator {
		victim = u.except(victim)[0]
	}
	last := u.except(victim)[0]
	u.downgradeNodes(last)
	if !u.injectFault(victim, point+"="+action) {
		u.replace(last, false)
		return &faultyNode{} // it has triggered at startup, before the switch
	}
	faulty := u.expectFault(victim, action)
	u.since = time.Now()
	u.load.Outage.Store(true) // if the fault triggers before the last node is up, two of three are down
	last.stop()
	last.old.Store(false)
	last.launch()
	last.awaitReady()
	u.load.Outage.Store(false)
	proctest.Eventually(u.t, proctest.Timeout, "the fault triggers, or all nodes have switched", func() error {
		if faulty.triggered() {
			faulty.markHit()
			return nil
		}
		for _, n := range u.alive() {
			if c, err := n.api.metrics(); err != nil || !c.Upgraded {
				return fmt.Errorf("%v: %v %+v", n, err, c)
			}
		}
		return nil
	})
	// Signal delivery is asynchronous, so the node may have reported the switch before it paused.
	for end := time.Now().Add(2 * time.Second); !faulty.hit && time.Now().Before(end); u.runLoad(100 * time.Millisecond) {
		if faulty.triggered() {
			faulty.markHit()
		}
	}
	if !faulty.hit {
		faulty.revive()
	}
	return faulty
}

// expectRecovery checks that the other nodes know the decision, and that the failed node does too
// once it is back.
func (u *upgrade) expectRecovery(faulty *faultyNode, committed bool) {
	u.t.Helper()
	mode := "v1"
	if committed {
		u.decisions++
		mode = "v2"
	}
	took := proctest.Eventually(u.t, proctest.Timeout, "the other nodes apply the decision", func() error {
		for _, n := range u.alive() {
			c, err := n.api.metrics()
			if err != nil || c.Upgraded != committed {
				return fmt.Errorf("%v: %v %+v", n, err, c)
			}
			x, err := n.api.explain()
			if err != nil || x.Epoch != u.decisions || x.Mode != mode {
				return fmt.Errorf("%v: %v: it reports %s of epoch %d, phase %s, waits for %v", n, err, x.Mode, x.Epoch, x.Phase, x.WaitsFor)
			}
			// Match by IP: a node that has not seen the failed one since its own start knows only
			// its raft address.
			if ip, _, _ := strings.Cut(faulty.n.addr, ":"); !committed && !strings.Contains(strings.Join(x.WaitsFor, "; "), ip+":") {
				return fmt.Errorf("%v: it waits for %v, not for %v", n, x.WaitsFor, faulty.n)
			}
		}
		return nil
	})
	u.measure(u.stageName()+": the others agree", took)
	u.expectNoDecision(mode, 5*checkInterval)
	faulty.revive()
	if !committed {
		u.awaitUpgrade()
	}
	u.switchTimes = u.switchTimes[:min(1, len(u.switchTimes))] // keep only the first: in the others a node failed between the last vote and the last flip
	took = u.awaitMode("v2", true)
	u.t.Logf("all run as 2.0, %v after %v was back", loadtest.Short(took), faulty.n)
	u.compare()
}

// stageName returns the last element of the running test's name.
func (u *upgrade) stageName() string {
	name := u.t.Name()
	return name[strings.LastIndexByte(name, '/')+1:]
}

// F26: a 1.X node joins and leaves eight times. A brief membership changes nothing; a longer one
// causes a downgrade and an upgrade.
func TestUpgradeFlapping(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F26 flapping 1.X", loopback{}, 3, false, mixedPlan)
	random := randtest.New(t)
	oldNode := u.add(false) // first make it a known member
	u.awaitMode("v2", true)
	u.drop(oldNode)
	oldNode.old.Store(true)
	visits := 0
	for i := range 8 {
		u.since = time.Now()
		oldNode.launch()
		if i%2 == 0 {
			// Kill it before it has been up long enough to cause a downgrade.
			u.runLoad(time.Duration(random.IntN(1000)) * time.Millisecond)
			oldNode.server.Kill()
			u.awaitMembers()
			u.expectNoDecision("v2", 5*checkInterval)
			continue
		}
		oldNode.awaitReady()
		visits++
		u.awaitDowngrade()
		u.runLoad(time.Duration(random.IntN(2000)) * time.Millisecond)
		u.since = time.Now()
		oldNode.stop()
		u.awaitUpgrade()
	}
	u.compare()
	u.expect(u.modes.latestEpoch() <= 1+2*visits, "decisions for "+fmt.Sprint(visits)+" lasting joins out of 8", fmt.Sprint(u.modes.latestEpoch()), fmt.Sprint("≤ ", 1+2*visits))
	u.finish()
}

// Two 1.X nodes join at once and cause a single downgrade decision.
func TestUpgradeTwoOldNodes(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "two 1.X at once", loopback{}, 3, false, mixedPlan)
	var oldNodes []*node
	u.since = time.Now()
	for range 2 {
		n := u.newJoiner(u.nodes[0])
		n.old.Store(true)
		oldNodes = append(oldNodes, n)
	}
	for _, n := range oldNodes {
		n.launch()
	}
	for _, n := range oldNodes {
		n.awaitReady()
		u.load.Add(n.api.Endpoint)
	}
	u.awaitDowngrade()
	u.compare()
	u.drop(oldNodes[0])
	u.expectNoDecision("v1", 10*checkInterval)
	u.drop(oldNodes[1])
	u.awaitUpgrade()
	u.compare()
	u.finish()
}

// F27: nodes are downgraded while others are still down. A node misses the downgrade and starts in
// the mode decided meanwhile.
func TestUpgradeMissedDowngrade(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F27 missed downgrade", loopback{}, 3, true, mixedPlan)
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	u.stage("one node is rolled back while the others run 1.X", func() {
		u.upgradeNodes(a)
		u.awaitNotReadyLogs()
		u.replace(a, true)
		u.expectNoDecision("v1", 5*checkInterval)
		u.compare()
		u.upgradeNodes(a, b, c)
		u.awaitUpgrade()
	})
	replaceA := func(old bool) { // while c is down, so the store loses its quorum
		u.load.Outage.Store(true)
		defer u.load.Outage.Store(false)
		u.replace(a, old)
	}
	u.stage("N4 a node misses the downgrade", func() {
		u.since = time.Now()
		c.stop()
		replaceA(true)
		u.awaitDowngrade()
		u.launch(c)
		// It must never run as 2.0: it learns the decision before it serves.
		if counts, err := c.api.metrics(); err != nil || counts.Upgraded {
			u.t.Errorf("%v: %v: just started, it runs as 2.0", c, err)
		}
		u.awaitMode("v1", true)
		u.compare()
	})
	u.stage("a node is down during the upgrade", func() {
		// The upgrade waits for c: the others must not switch without it.
		c.stop()
		u.since = time.Now()
		replaceA(false)
		u.expectNoDecision("v1", 10*checkInterval)
		u.launch(c)
		u.awaitUpgrade()
		u.compare()
	})
	u.finish()
}

func (u *upgrade) awaitNotReadyLogs() {
	u.t.Helper()
	for _, n := range u.newNodes() {
		n.awaitLine(lineNotReady, u.since)
	}
}

// F28: double write is closed while a 1.X node joins. Exactly one of the two succeeds.
func TestUpgradeCloseAndJoin(t *testing.T) {
	long(t)
	const fault = "F28 close and 1.X join"
	random := randtest.New(t)
	outcomes := map[string]int{}
	for i := range 3 {
		t.Run(fmt.Sprint("race ", i), func(t *testing.T) {
			u := beginUpgrade(t, fault, loopback{}, 3, false, mixedPlan)
			if i == 0 {
				u.expectCloseRejected()
			}
			oldNode := u.newJoiner(u.nodes[0])
			oldNode.old.Store(true)
			u.since = time.Now()
			oldNode.launch()
			u.runLoad(time.Duration(random.IntN(4000)) * time.Millisecond)
			err := u.nodes[i%3].api.closeDoubleWrite()
			if err != nil {
				outcomes["joined"]++
				t.Logf("close: %v", err)
				if !strings.Contains(err.Error(), oldNode.addr) && !strings.Contains(err.Error(), "1.X") {
					t.Errorf("close: %v; want a rejection that names %v", err, oldNode)
				}
				oldNode.awaitReady()
				u.awaitDowngrade()
				u.compare()
				u.load.Add(oldNode.api.Endpoint)
				u.drop(oldNode)
				u.awaitUpgrade()
			} else {
				outcomes["closed"]++
				if code := oldNode.server.Wait(proctest.Timeout); code == 0 {
					t.Errorf("%v exits with code 0", oldNode)
				}
				u.decisions++
				u.closed = true
				u.awaitMode("v2", false)
				u.compare()
			}
			u.finish()
		})
	}
	results.add(row{fault, "outcomes", fmt.Sprint(outcomes), "", passed})
}

// expectCloseRejected checks that double write cannot be closed while a 1.X node is a member.
func (u *upgrade) expectCloseRejected() {
	u.t.Helper()
	n := u.nodes[2]
	u.downgradeNodes(n)
	for _, at := range u.newNodes() {
		err := at.api.closeDoubleWrite()
		if err == nil || !strings.Contains(err.Error(), "status 400") || !strings.Contains(err.Error(), n.addr) {
			u.t.Errorf("%v: double write closed while %v runs 1.X: %v; want 400 and its address", at, n, err)
		}
	}
	u.awaitMode("v1", true)
	u.upgradeNodes(n)
	u.awaitUpgrade()
}
