package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// upgrade is a run in which nodes of 1.X and of 2.X replace each other.
type upgrade struct {
	*run
	modes     *modes
	decisions int       // expected number of cluster decisions
	since     time.Time // time of the last event that affects the decision
	closed    bool      // double write is closed
	broken    bool      // a stage failed, so later ones are skipped
	switches  []time.Duration
}

const (
	checkEvery = 300 * time.Millisecond
	// quietTime is how long it may take until all agree: the longest is an instance whose client
	// has crashed.
	quietTime = 50*time.Second + proctest.Timeout
)

// mixture is a constant load of all kinds.
var mixture = loadtest.Plan{
	Services: 42, Instances: 210, PersistentServices: 8, PersistentInstances: 30,
	Beat: [2]loadtest.Seconds{1, 4}, Life: [2]loadtest.Seconds{5, 60}, PersistentLife: [2]loadtest.Seconds{3, 20}, Edits: 0.1, Lists: 60,
	Variety: loadtest.Mixed,
}

// beginUpgrade starts a new cluster of 1.X or of 2.X under load.
func beginUpgrade(t *testing.T, fault string, g testNetwork, size int, old bool, p loadtest.Plan, args ...string) *upgrade {
	t.Helper()
	c := newCluster(t, g, size)
	c.extraArgs = append([]string{"--set", fmt.Sprint("nactor.upgrade.check-interval=", checkEvery.Milliseconds())}, args...)
	for _, n := range c.nodes {
		n.old.Store(old)
	}
	u := &upgrade{since: time.Now()}
	c.start()
	u.run = c.loaded(t, fault, p)
	u.alwaysAvailable = true
	u.modes = c.watchModes()
	if !old {
		u.switched()
	}
	return u
}

// stage runs a part of the test as a test of its own. What follows a failed one is skipped.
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
				return // its row says why
			}
			results.add(row{u.fault, name, "done in " + loadtest.Short(time.Since(begin)).String(), "", map[bool]string{false: passed, true: failed}[u.broken]})
		}()
		f()
	})
}

// replace ends a node and starts it again as one of 1.X or 2.X, as the manual says.
func (u *upgrade) replace(n *node, old bool) {
	u.t.Helper()
	u.since = time.Now()
	n.stop()
	n.old.Store(old)
	u.launch(n)
}

// launch starts a node and waits until it serves, and the log says so.
func (u *upgrade) launch(n *node) {
	u.t.Helper()
	began := time.Now()
	n.launch()
	n.ready()
	u.await()
	n.awaitLine(lineStarted, began)
	if !n.old.Load() && !u.closed {
		n.awaitLine(lineWatches, began)
	}
}

// add starts one more node, and has clients use it.
func (u *upgrade) add(old bool) *node {
	u.t.Helper()
	n := u.joiner(u.alive()[0])
	n.old.Store(old)
	u.since = time.Now()
	u.launch(n)
	u.modes.watch(n)
	u.load.Add(n.api.Endpoint)
	return n
}

// drop ends a node for good, as an operator would.
func (u *upgrade) drop(n *node) {
	u.t.Helper()
	u.since = time.Now()
	u.load.Remove(n.api.Endpoint)
	n.stop()
	u.await()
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
func (u *upgrade) awaitMode(mode string, double bool) time.Duration {
	u.t.Helper()
	return proctest.Eventually(u.t, proctest.Timeout, fmt.Sprintf("all nodes go by %s of epoch %d", mode, u.decisions), func() error {
		for _, n := range u.alive() {
			if err := u.checkState(n, mode, double); err != nil {
				return fmt.Errorf("%v: %w", n, err)
			}
		}
		return nil
	})
}

// checkState checks that a node reports the expected cluster state.
func (u *upgrade) checkState(n *node, mode string, double bool) error {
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
	c, err := n.api.counts()
	if err != nil {
		return err
	}
	if c.Upgraded != (mode == "v2") || c.DoubleWrite != double || c.All20X && u.anyOld() {
		return fmt.Errorf("its metrics are %+v", c)
	}
	x, err := n.api.explain()
	if err != nil {
		return err
	}
	if x.Mode != mode || x.Epoch != u.decisions || x.DoubleWrite != double {
		return fmt.Errorf("it explains %s of epoch %d, double write %v: %s; waits for %v", x.Mode, x.Epoch, x.DoubleWrite, x.Cause, x.WaitsFor)
	}
	if u.decisions > 0 {
		if _, err := time.Parse(time.RFC3339, x.DecidedAt); err != nil || x.Cause == "" {
			return fmt.Errorf("it explains no cause %q, or no time: %v", x.Cause, err)
		}
	}
	phase := map[bool]string{true: "done", false: "closed"}[double]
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
			return fmt.Errorf("it says that %s goes by %s of epoch %d", m.Address, m.Mode, m.Epoch)
		}
	}
	if explained != len(u.alive()) {
		return fmt.Errorf("it explains %d members of %d", explained, len(u.alive()))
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
			return fmt.Errorf("%v of 1.X has readyToUpgrade: %v", n, *x.ReadyToUpgrade)
		case !n.old.Load() && (x.ReadyToUpgrade == nil || *x.ReadyToUpgrade != ready):
			return fmt.Errorf("%v has not readyToUpgrade: %v", n, ready)
		}
		return nil
	}
	return fmt.Errorf("%v is not a member", n)
}

// switched waits for the switch to 2.0, and for its lines in the logs.
func (u *upgrade) switched() {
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
			last = votes[1] // two must be in a row
		}
		if last.After(vote) {
			vote = last
		}
		if flipped.After(flip) {
			flip = flipped
		}
	}
	u.switches = append(u.switches, flip.Sub(vote))
}

// downgraded waits for the downgrade to 1.X and its log lines.
func (u *upgrade) downgraded() {
	u.t.Helper()
	u.decisions++
	u.awaitMode("v1", true)
	for _, n := range u.newNodes() {
		n.awaitLine(lineNotReady, u.since)
	}
}

// expectNoDecision checks that nothing is decided for some time.
func (u *upgrade) expectNoDecision(mode string, d time.Duration) {
	u.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		for _, n := range u.newNodes() {
			if x, err := n.api.explain(); err == nil && (x.Epoch != u.decisions || x.Mode != mode) {
				u.t.Fatalf("%v goes by %s of epoch %d, because %s; there was no reason", n, x.Mode, x.Epoch, x.Cause)
			}
		}
		u.traffic(modeEvery)
	}
}

// coordinator returns the node that has written the last decision, according to the logs.
func (u *upgrade) coordinator() *node {
	u.t.Helper()
	var last time.Time
	var who *node
	for _, n := range u.nodes {
		for _, at := range n.logged(namingLog, lineDecided, time.Time{}) {
			if at.After(last) {
				last, who = at, n
			}
		}
	}
	if who == nil {
		u.t.Fatal("no log tells who decides")
	}
	return who
}

// finish calls end and checks the decisions and the duration of each switch.
func (u *upgrade) finish() {
	u.t.Helper()
	u.modes.report(u.t, u.fault, u.decisions)
	if len(u.switches) > 0 {
		u.measure("last vote → last flip", u.switches...)
	}
	if u.broken {
		u.check() // it may tell why
		return
	}
	u.end()
}
