//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// upgrade is a run in which 1.X and 2.X nodes replace each other.
type upgrade struct {
	*run
	decisions   int       // expected number of cluster decisions
	since       time.Time // time of the last event that affects the decision
	closed      bool      // double write is closed
	broken      bool      // a stage failed, so later ones are skipped
	switchTimes []time.Duration
}

const (
	checkInterval = 300 * time.Millisecond
	// convergeTimeout is how long all nodes may take to agree. The slowest case is the expiry of an
	// instance whose client has crashed.
	convergeTimeout = 50*time.Second + proctest.Timeout
)

// mixedPlan is a constant load with all kinds of services and instances.
var mixedPlan = loadtest.Plan{
	Services: 42, Instances: 210, PersistentServices: 8, PersistentInstances: 30,
	Beat: [2]loadtest.Seconds{1, 4}, Life: [2]loadtest.Seconds{5, 60}, PersistentLife: [2]loadtest.Seconds{3, 20}, Edits: 0.1, Lists: 60,
	Variety: loadtest.Mixed,
}

// beginUpgrade starts a 1.X cluster of three nodes under load.
func beginUpgrade(t *testing.T, fault string, p loadtest.Plan) *upgrade {
	t.Helper()
	c := newCluster(t, loopback{}, 3)
	c.extraArgs = []string{"--set", fmt.Sprint("nactor.upgrade.check-interval=", checkInterval.Milliseconds())}
	for _, n := range c.nodes {
		n.old.Store(true)
	}
	u := &upgrade{since: time.Now()}
	c.start()
	u.run = c.startLoad(t, fault, p)
	u.alwaysAvailable = true
	return u
}

// stage runs f as a subtest. Stages after a failed one are skipped.
func (u *upgrade) stage(name string, f func()) {
	owner := u.owner.(*testing.T)
	owner.Run(name, func(t *testing.T) {
		if u.broken {
			t.Skip("a stage before this one has failed")
		}
		u.t, u.cluster.t, u.broken = t, t, true
		defer func() { u.t, u.cluster.t = owner, owner }()
		begin := time.Now()
		defer func() {
			if u.broken = t.Failed(); t.Skipped() {
				return // its table row gives the reason
			}
			results.add(row{u.fault, name, "done in " + loadtest.Short(time.Since(begin)).String(), "", map[bool]string{false: passed, true: failed}[u.broken]})
		}()
		f()
	})
}

// replace stops a node and restarts it as 1.X or 2.X, as the upgrade guide describes.
func (u *upgrade) replace(n *node, old bool) {
	u.t.Helper()
	u.since = time.Now()
	n.stop()
	n.old.Store(old)
	u.launch(n)
}

// launch starts a node and waits until it is ready and has logged its startup lines.
func (u *upgrade) launch(n *node) {
	u.t.Helper()
	began := time.Now()
	n.launch()
	n.awaitReady()
	u.awaitMembers()
	n.awaitLine(lineStarted, began)
	if !n.old.Load() && !u.closed {
		n.awaitLine(lineDoubleWriteCheck, began)
	}
}

// newNodes returns the serving 2.X nodes.
func (u *upgrade) newNodes() []*node {
	var out []*node
	for _, n := range u.alive() {
		if !n.old.Load() {
			out = append(out, n)
		}
	}
	return out
}

func (u *upgrade) anyOld() bool { return len(u.newNodes()) < len(u.alive()) }

// awaitMode waits until all nodes report the latest decision.
func (u *upgrade) awaitMode(mode string, doubleWrite bool) time.Duration {
	u.t.Helper()
	return proctest.Eventually(u.t, proctest.Timeout, fmt.Sprintf("all nodes are in mode %s at epoch %d", mode, u.decisions), func() error {
		for _, n := range u.alive() {
			if err := u.checkState(n, mode, doubleWrite); err != nil {
				return fmt.Errorf("%v: %w", n, err)
			}
		}
		return nil
	})
}

// checkState checks that a node reports the expected cluster state.
func (u *upgrade) checkState(n *node, mode string, doubleWrite bool) error {
	members, err := n.api.members()
	if err != nil {
		return err
	}
	for _, other := range u.alive() {
		if err := checkMember(members, other, mode == "v2"); err != nil {
			return err
		}
	}
	if n.old.Load() {
		return nil
	}
	c, err := n.api.metrics()
	if err != nil {
		return err
	}
	if c.Upgraded != (mode == "v2") || c.DoubleWrite != doubleWrite || c.All20X && u.anyOld() {
		return fmt.Errorf("its metrics are %+v", c)
	}
	x, err := n.api.explain()
	if err != nil {
		return err
	}
	if x.Mode != mode || x.Epoch != u.decisions || x.DoubleWrite != doubleWrite {
		return fmt.Errorf("it reports mode %s at epoch %d, double write %v: %s; waits for %v", x.Mode, x.Epoch, x.DoubleWrite, x.Cause, x.WaitsFor)
	}
	if u.decisions > 0 {
		if _, err := time.Parse(time.RFC3339, x.DecidedAt); err != nil || x.Cause == "" {
			return fmt.Errorf("it reports an empty cause (%q) or an invalid time: %v", x.Cause, err)
		}
	}
	phase := map[bool]string{true: "done", false: "closed"}[doubleWrite]
	if mode == "v1" {
		phase = "waiting"
	}
	if x.Phase != phase || mode == "v1" && len(x.WaitsFor) == 0 {
		return fmt.Errorf("its phase is %s, it waits for %v", x.Phase, x.WaitsFor)
	}
	explained := 0
	for _, m := range x.Members {
		at := slices.IndexFunc(u.alive(), func(n *node) bool { return n.addr == m.Address })
		if at < 0 {
			continue
		}
		explained++
		if old := u.alive()[at].old.Load(); !old && (m.Mode != mode || m.Epoch != u.decisions) {
			return fmt.Errorf("it reports that %s is in mode %s at epoch %d", m.Address, m.Mode, m.Epoch)
		}
	}
	if explained != len(u.alive()) {
		return fmt.Errorf("it reports %d members of %d", explained, len(u.alive()))
	}
	return nil
}

// checkMember checks a node's entry in a member list.
func checkMember(members []member, n *node, ready bool) error {
	for _, m := range members {
		if m.Address != n.addr {
			continue
		}
		x := m.ExtendInfo
		switch {
		case (x.Version == oldVersion) != n.old.Load():
			return fmt.Errorf("%v has version %s", n, x.Version)
		case n.old.Load() && x.ReadyToUpgrade != nil:
			return fmt.Errorf("%v runs 1.X but has readyToUpgrade: %v", n, *x.ReadyToUpgrade)
		case !n.old.Load() && (x.ReadyToUpgrade == nil || *x.ReadyToUpgrade != ready):
			return fmt.Errorf("%v does not have readyToUpgrade: %v", n, ready)
		}
		return nil
	}
	return fmt.Errorf("%v is not a member", n)
}

// awaitUpgrade waits for the switch to 2.0 and its log lines.
func (u *upgrade) awaitUpgrade() {
	u.t.Helper()
	u.decisions++
	u.awaitMode("v2", true)
	var vote, flip time.Time
	for _, n := range u.newNodes() {
		flipped := n.awaitLine(lineUpgraded, u.since)
		n.awaitLine(lineReady, u.since)
		votes := n.logged(namingLog, lineReady, u.since)
		last := votes[0]
		if len(votes) > 1 && !votes[1].After(flipped) {
			last = votes[1] // a node needs two consecutive passing checks
		}
		if last.After(vote) {
			vote = last
		}
		if flipped.After(flip) {
			flip = flipped
		}
	}
	u.switchTimes = append(u.switchTimes, flip.Sub(vote))
}

// awaitDowngrade waits for the downgrade to 1.X and its log lines.
func (u *upgrade) awaitDowngrade() {
	u.t.Helper()
	u.decisions++
	u.awaitMode("v1", true)
	for _, n := range u.newNodes() {
		n.awaitLine(lineNotReady, u.since)
	}
}

// finish calls end and reports the duration of each switch.
func (u *upgrade) finish() {
	u.t.Helper()
	if len(u.switchTimes) > 0 {
		u.measure("last vote → last flip", u.switchTimes...)
	}
	if u.broken {
		u.check() // the violations may explain the failure
		return
	}
	u.end()
}
