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

// agreedAfter is how soon after a coordinator dies the other nodes must be in the same mode: they
// detect the failure, and a new coordinator decides or learns the decision.
const agreedAfter = 2 * writeAgain

// faultPoint is a point at which the coordinator's node, or a voter, exits or pauses.
type faultPoint struct {
	coordinator bool
	point       string
	committed   bool // the cluster has decided by then
}

func (m faultPoint) String() string {
	return map[bool]string{true: "coordinator", false: "voter"}[m.coordinator] + " at " + strings.TrimPrefix(m.point, "upgrade.")
}

// worst lacks upgrade.mid-broadcast, which a new coordinator reaches as it starts. The simulator
// covers it.
var worst = []faultPoint{
	{true, "upgrade.after-commit", true},
	{true, "upgrade.before-commit", false},
	{true, "upgrade.before-done", true},
	{true, "upgrade.mid-flip", true},
	{false, "upgrade.vote", false},
	{false, "upgrade.mid-flip", true},
}

// F24, F25: a node ends at the worst moments of a switch. Before the commit nothing has
// happened; after it all run as 2.0, also the node itself when it is back.
func TestUpgradeKilled(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F24 killed", loopback{}, 3, false, mixture)
	for _, m := range worst {
		u.stage(m.String(), func() { u.runFault(m, "exit") })
	}
	u.finish()
}

// The same for a node that is paused and later resumes with stale state.
func TestUpgradeStalled(t *testing.T) {
	long(t)
	for _, m := range worst {
		t.Run(m.String(), func(t *testing.T) {
			t.Parallel()
			u := beginUpgrade(t, "F24 stalled "+m.String(), loopback{}, 3, false, mixture)
			u.runFault(m, "stop")
			u.finish()
		})
	}
}

// runFault triggers a fault and checks the outcome.
func (u *upgrade) runFault(m faultPoint, action string) {
	u.t.Helper()
	var fate *faultyNode
	for range 4 { // the coordinator may have moved
		if fate = u.triggerFault(m.coordinator, m.point, action); fate.hit {
			break
		}
		u.switched()
	}
	if !fate.hit {
		u.t.Fatalf("no node has met %s", m.point)
	}
	committed := m.committed
	if m.point == "upgrade.before-commit" && action == "stop" {
		// The signal takes a moment, in which the decision may get away.
		u.traffic(agreedAfter)
		x, err := u.alive()[0].api.explain()
		committed = err == nil && x.Epoch > u.decisions
	}
	u.survive(fate, committed)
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
	u.down(last)
	if !u.injectFault(victim, point+"="+action) {
		u.replace(last, false)
		u.switched()
		results.skip(u.t, u.fault, point+" is met when the coordinator starts: it cannot be caused in a switch")
	}
	fate := u.expectFault(victim, action)
	u.since = time.Now()
	u.load.Outage.Store(true) // should it strike before the last one is up, two of three are away
	last.stop()
	last.old.Store(false)
	last.launch()
	last.ready()
	u.load.Outage.Store(false)
	proctest.Eventually(u.t, proctest.Timeout, "the fault strikes, or all have switched", func() error {
		if fate.triggered() {
			fate.fell()
			return nil
		}
		for _, n := range u.alive() {
			if c, err := n.api.counts(); err != nil || !c.Upgraded {
				return fmt.Errorf("%v: %v %+v", n, err, c)
			}
		}
		return nil
	})
	// A signal takes a moment, in which the node may have reported that it has switched.
	for end := time.Now().Add(2 * time.Second); !fate.hit && time.Now().Before(end); u.traffic(100 * time.Millisecond) {
		if fate.triggered() {
			fate.fell()
		}
	}
	if !fate.hit {
		fate.revive()
	}
	return fate
}

// survive checks that the others know what has been decided, and that the node does when it
// is back.
func (u *upgrade) survive(fate *faultyNode, committed bool) {
	u.t.Helper()
	mode := "v1"
	if committed {
		u.decisions++
		mode = "v2"
	}
	took := proctest.Eventually(u.t, proctest.Timeout, "the others go by what was decided", func() error {
		for _, n := range u.alive() {
			c, err := n.api.counts()
			if err != nil || c.Upgraded != committed {
				return fmt.Errorf("%v: %v %+v", n, err, c)
			}
			x, err := n.api.explain()
			if err != nil || x.Epoch != u.decisions || x.Mode != mode {
				return fmt.Errorf("%v: %v: it explains %s of epoch %d, phase %s, waits for %v", n, err, x.Mode, x.Epoch, x.Phase, x.WaitsFor)
			}
			// By its ip: who has not seen it since its own start knows only where its store is.
			if ip, _, _ := strings.Cut(fate.n.addr, ":"); !committed && !strings.Contains(strings.Join(x.WaitsFor, "; "), ip+":") {
				return fmt.Errorf("%v: it waits for %v, not for %v", n, x.WaitsFor, fate.n)
			}
		}
		return nil
	})
	u.measure(u.name()+": the others agree", took)
	u.expectNoDecision(mode, 5*checkEvery)
	fate.revive()
	if !committed {
		u.switched()
	}
	u.switches = u.switches[:min(1, len(u.switches))] // in the others somebody failed between the last vote and the last flip
	took = u.awaitMode("v2", true)
	u.t.Logf("all run as 2.0, %v after %v was back", loadtest.Short(took), fate.n)
	u.compare()
}

// name is the last part of the name of the test that runs.
func (u *upgrade) name() string {
	name := u.t.Name()
	return name[strings.LastIndexByte(name, '/')+1:]
}

// F26: a 1.X node joins and leaves eight times. A brief visit changes nothing; a longer one causes
// a downgrade and an upgrade.
func TestUpgradeFlapping(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F26 flapping 1.X", loopback{}, 3, false, mixture)
	random := randtest.New(t)
	guest := u.add(false) // it has been here before
	u.awaitMode("v2", true)
	u.drop(guest)
	guest.old.Store(true)
	visits := 0
	for i := range 8 {
		u.since = time.Now()
		guest.launch()
		if i%2 == 0 {
			// Killed before it has been here for as long as makes a difference.
			u.traffic(time.Duration(random.IntN(1000)) * time.Millisecond)
			guest.server.Kill()
			u.await()
			u.expectNoDecision("v2", 5*checkEvery)
			continue
		}
		guest.ready()
		visits++
		u.downgraded()
		u.traffic(time.Duration(random.IntN(2000)) * time.Millisecond)
		u.since = time.Now()
		guest.stop()
		u.switched()
	}
	u.compare()
	u.expect(u.modes.newest() <= 1+2*visits, "decisions for "+fmt.Sprint(visits)+" visits that lasted, of 8", fmt.Sprint(u.modes.newest()), fmt.Sprint("≤ ", 1+2*visits))
	u.finish()
}

// Two nodes of 1.X come at once: one reason, one decision.
func TestUpgradeTwoOldNodes(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "two 1.X at once", loopback{}, 3, false, mixture)
	var guests []*node
	u.since = time.Now()
	for range 2 {
		n := u.joiner(u.nodes[0])
		n.old.Store(true)
		guests = append(guests, n)
	}
	for _, n := range guests {
		n.launch()
	}
	for _, n := range guests {
		n.ready()
		u.load.Add(n.api.Endpoint)
	}
	u.downgraded()
	u.compare()
	u.drop(guests[0])
	u.expectNoDecision("v1", 10*checkEvery)
	u.drop(guests[1])
	u.switched()
	u.compare()
	u.finish()
}

// F27: nodes are downgraded while others are still down. A node misses the downgrade and starts in
// the mode decided meanwhile.
func TestUpgradeMissedDowngrade(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "F27 back on the way, missed", loopback{}, 3, true, mixture)
	a, b, c := u.nodes[0], u.nodes[1], u.nodes[2]
	u.stage("swapped back while others are of 1.X", func() {
		u.up(a)
		u.awaitFalse()
		u.replace(a, true)
		u.expectNoDecision("v1", 5*checkEvery)
		u.compare()
		u.up(a, b, c)
		u.switched()
	})
	replaceA := func(old bool) { // while c is down, so that the store has no majority
		u.load.Outage.Store(true)
		defer u.load.Outage.Store(false)
		u.replace(a, old)
	}
	u.stage("N4 a node misses the way back", func() {
		u.since = time.Now()
		c.stop()
		replaceA(true)
		u.downgraded()
		u.launch(c)
		// It must never run as 2.0: it learns the decision before it serves.
		if counts, err := c.api.counts(); err != nil || counts.Upgraded {
			u.t.Errorf("%v: %v: just started, it runs as 2.0", c, err)
		}
		u.awaitMode("v1", true)
		u.compare()
	})
	u.stage("a node misses the way up", func() {
		// It is one of the nodes that are waited for: the others must not switch without it.
		c.stop()
		u.since = time.Now()
		replaceA(false)
		u.expectNoDecision("v1", 10*checkEvery)
		u.launch(c)
		u.switched()
		u.compare()
	})
	u.finish()
}

func (u *upgrade) awaitFalse() {
	u.t.Helper()
	for _, n := range u.newNodes() {
		n.awaitLine(lineNotReady, u.since)
	}
}

// F28: double write is closed while a node of 1.X joins. Exactly one of them succeeds.
func TestUpgradeCloseAndJoin(t *testing.T) {
	long(t)
	const fault = "F28 close and 1.X join"
	random := randtest.New(t)
	outcomes := map[string]int{}
	for i := range 3 {
		t.Run(fmt.Sprint("race ", i), func(t *testing.T) {
			u := beginUpgrade(t, fault, loopback{}, 3, false, mixture)
			if i == 0 {
				u.expectCloseRejected()
			}
			guest := u.joiner(u.nodes[0])
			guest.old.Store(true)
			u.since = time.Now()
			guest.launch()
			u.traffic(time.Duration(random.IntN(4000)) * time.Millisecond)
			err := u.nodes[i%3].api.closeDoubleWrite()
			if err != nil {
				outcomes["joined"]++
				t.Logf("close: %v", err)
				if !strings.Contains(err.Error(), guest.addr) && !strings.Contains(err.Error(), "1.X") {
					t.Errorf("close: %v; want a refusal that names %v", err, guest)
				}
				guest.ready()
				u.downgraded()
				u.compare()
				u.load.Add(guest.api.Endpoint)
				u.drop(guest)
				u.switched()
			} else {
				outcomes["closed"]++
				if code := guest.server.Wait(proctest.Timeout); code == 0 {
					t.Errorf("%v ends with code 0", guest)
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
	u.down(n)
	for _, at := range u.newNodes() {
		err := at.api.closeDoubleWrite()
		if err == nil || !strings.Contains(err.Error(), "status 400") || !strings.Contains(err.Error(), n.addr) {
			u.t.Errorf("%v: double write closed with %v of 1.X here: %v; want 400 and its address", at, n, err)
		}
	}
	u.awaitMode("v1", true)
	u.up(n)
	u.switched()
}
