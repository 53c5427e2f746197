package sim

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"nactor/actors/upgrade"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// upgradeChecker checks the upgrade: the decisions, each node's mode, and what readers see.
type upgradeChecker struct {
	w       *world
	clients map[naming.Key][]*client

	mu         sync.Mutex
	decisions  []decision                // indexed by epoch
	reached    map[string]uint64         // by node: the newest epoch that any incarnation has applied
	seen       map[observation]bool      // the instance was last listed as healthy
	mixedSince map[[2]string]time.Time   // since when a 1.X node and a 2.0 node have been connected
	applied    map[uint64]map[*node]bool // nodes that have applied each epoch
	slowest    time.Duration             // longest time to apply a decision, without faults
	switches   int
	failures   int
}

// decision is a stored upgrade state and the time it was committed.
type decision struct {
	switchover.State
	at time.Time
}

// observation identifies a client as seen by one incarnation of a node.
type observation struct {
	n *node
	c *client
}

func newUpgradeChecker(w *world, clients []*client) *upgradeChecker {
	r := &upgradeChecker{
		w: w, clients: map[naming.Key][]*client{}, decisions: []decision{{switchover.Initial(), time.Now()}}, reached: map[string]uint64{},
		seen: map[observation]bool{}, mixedSince: map[[2]string]time.Time{}, applied: map[uint64]map[*node]bool{},
	}
	for _, c := range clients {
		r.clients[c.key] = append(r.clients[c.key], c)
	}
	return r
}

// Time limits of the upgrade, with some slack.
const (
	upgradeCheckInterval = 100 * time.Millisecond
	applyLimit           = time.Second // until all connected nodes have applied a decision
	detectionLimit       = 8 * time.Second
	consistencyLimit     = 2 * time.Second // from the last change until the data models are equal
)

func (r *upgradeChecker) fail(format string, args ...any) {
	r.failures++
	text := fmt.Sprintf(format, args...)
	r.w.trace("VIOLATION %s", text)
	if r.failures <= maxFailures {
		r.w.t.Errorf("%.3f s: %s", time.Since(r.w.began).Seconds(), text)
	}
}

// stable reports whether no fault is active and the cluster has had time to recover from the last
// one.
func (w *world) stable() bool {
	return w.disturbances().settled(time.Now())
}

// latest returns the latest decision.
func (r *upgradeChecker) latest() decision {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decisions[len(r.decisions)-1]
}

func (n *node) old() bool { return switchover.Is1X(n.version) }

// watch makes a node report the decisions that it stores, and each change that readers can see. r may
// be nil.
func (r *upgradeChecker) watch(n *node) {
	if r == nil {
		return
	}
	n.raft.OnDocument(func(name string, value []byte, _ uint64) {
		if name == upgrade.Document {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.checkDecision(n, value)
		}
	})
	subscriber := n.Clients.Connect(naming.ConnectionInfo{
		ID: "checker", Addr: netip.MustParseAddrPort("10.9.9.9:9999"), Changed: func(key naming.Key, _ int) { r.checkVisible(n, key) },
	})
	for key := range r.clients {
		subscriber.Subscribe(key, "")
	}
}

// checkDecision checks a decision in a node's store. It records a new one, and checks it against the
// previous one and the membership. The caller holds the lock.
func (r *upgradeChecker) checkDecision(by *node, value []byte) {
	next, err := switchover.Decode(value)
	if err != nil {
		r.fail("%s stores %q: %v", by.name, value, err)
		return
	}
	last := r.decisions[len(r.decisions)-1]
	if next.Epoch <= last.Epoch {
		if first := r.decisions[next.Epoch].State; !next.Same(first) {
			r.fail("upgrade: %s stores %+v, and another node %+v", by.name, next, first)
		}
		return
	}
	r.w.trace("%s stores the decision: epoch %d, %v, double write %v: %s", by.name, next.Epoch, next.Mode, next.DoubleWrite, next.Cause)
	r.decisions = append(r.decisions, decision{next, time.Now()})
	if next.Epoch != last.Epoch+1 {
		r.fail("upgrade: epoch %d comes after %d", next.Epoch, last.Epoch)
	}
	if last.Closed() {
		r.fail("upgrade: double write was closed at epoch %d, so no decision may follow", last.Epoch)
	}
	switch {
	case next.Closed() && last.Mode != switchover.V2:
		r.fail("upgrade: double write is closed in mode %v", last.Mode)
	case next.Mode == last.Mode && next.DoubleWrite == last.DoubleWrite:
		r.fail("upgrade: epoch %d changes nothing", next.Epoch)
	case next.Mode == switchover.V2:
		r.switches++
		for _, n := range r.w.all() {
			switch {
			case n.old() && n.host.Alive() && time.Since(n.startedAt) > detectionLimit:
				r.fail("the switch must wait for all nodes: 2.0 was decided while %s runs %s", n.name, n.version)
			case last.Mode == switchover.V1 && !n.host.Alive() && r.w.stable():
				r.fail("the switch must wait for all nodes: 2.0 was decided while %s is down", n.name)
			}
		}
	default:
		old := false
		for _, n := range r.w.all() {
			old = old || n.old()
		}
		if !old {
			r.fail("upgrade: the cluster downgrades although there is no 1.X node")
		}
	}
}

// run checks periodically until stop is closed.
func (r *upgradeChecker) run(stop <-chan struct{}) {
	t := time.NewTicker(upgradeCheckInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			r.checkAll()
		case <-stop:
			return
		}
	}
}

// checkAll checks the mode of every node. r may be nil.
func (r *upgradeChecker) checkAll() {
	if r == nil {
		return
	}
	stable := r.w.stable()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.w.all() {
		if n.started.Load() && n.listening() || n.accepting() {
			r.checkNode(n, stable)
		}
	}
	r.checkMixedModes()
}

// checkNode checks one node against the decision.
func (r *upgradeChecker) checkNode(n *node, stable bool) {
	state := n.Upgrade.Applied()
	if state.Epoch >= uint64(len(r.decisions)) { // the node hears from its store before watch does
		value, _, _ := n.raft.Document(upgrade.Document)
		r.checkDecision(n, value)
	}
	last := r.decisions[len(r.decisions)-1]
	switch {
	case state.Epoch < r.reached[n.name]:
		r.fail("epochs must only grow: %s is at epoch %d, but was at %d before", n.name, state.Epoch, r.reached[n.name])
	case state.Epoch > last.Epoch:
		r.fail("nodes must follow the decision: %s is at epoch %d, which was not decided", n.name, state.Epoch)
		return
	case !state.Same(r.decisions[state.Epoch].State):
		r.fail("nodes must follow the decision: %s is in mode %v, double write %v at epoch %d; want %v, %v", n.name, state.Mode, state.DoubleWrite, state.Epoch,
			r.decisions[state.Epoch].Mode, r.decisions[state.Epoch].DoubleWrite)
	}
	r.reached[n.name] = state.Epoch
	age := time.Since(last.at)
	if state.Epoch == last.Epoch {
		if r.applied[state.Epoch] == nil {
			r.applied[state.Epoch] = map[*node]bool{}
		}
		if first := !r.applied[state.Epoch][n]; first && stable && n.serving() && n.startedAt.Before(last.at) {
			r.slowest = max(r.slowest, age)
		}
		r.applied[state.Epoch][n] = true
	}
	if !stable || !n.serving() {
		return
	}
	if state.Epoch < last.Epoch && age > applyLimit+upgradeCheckInterval {
		r.fail("nodes must follow the decision: %s is still at epoch %d, %v after %d was decided", n.name, state.Epoch, age, last.Epoch)
	}
	if n.old() && time.Since(n.startedAt) > detectionLimit && last.Mode == switchover.V2 {
		r.fail("a 1.X node must cause a downgrade: %s (version %s) has been up for %v, but the cluster runs as 2.0", n.name, n.version, time.Since(n.startedAt))
	}
}

// checkMixedModes checks that no 1.X node serves for long while connected to a node that runs as
// 2.0.
func (r *upgradeChecker) checkMixedModes() {
	mixedSince := map[[2]string]time.Time{}
	for _, a := range r.w.serving() {
		for _, b := range r.w.serving() {
			if !a.old() || b.old() || b.Upgrade.Applied().Mode != switchover.V2 || !r.w.net.Connected(a.name, b.name) {
				continue
			}
			pair := [2]string{a.name, b.name}
			if mixedSince[pair] = r.mixedSince[pair]; mixedSince[pair].IsZero() {
				mixedSince[pair] = time.Now()
			}
			if d := time.Since(mixedSince[pair]); d > applyLimit+upgradeCheckInterval {
				r.fail("connected nodes must serve in one mode: for %v %s has served as %s, while %s ran as 2.0", d, a.name, a.version, b.name)
			}
		}
	}
	r.mixedSince = mixedSince
}

// checkVisible checks a service's instances at the moment a change becomes visible on a node.
func (r *upgradeChecker) checkVisible(n *node, key naming.Key) {
	clients := r.clients[key]
	if len(clients) == 0 {
		return
	}
	v := n.Views.View(key)
	stable := r.w.stable()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range clients {
		f := c.state()
		var in *naming.Instance
		if v != nil {
			in = v.FindClient(c.ip, c.port, true)
		}
		if in != nil && in.Healthy {
			r.seen[observation{n, c}] = true
			continue
		}
		if wasHealthy := r.seen[observation{n, c}]; !wasHealthy || f.phase != up || len(f.beats) == 0 {
			continue
		}
		r.seen[observation{n, c}] = false
		if beat := f.beats[len(f.beats)-1]; stable && time.Since(beat.at) < naming.DefaultBeatTimeout-beatMargin {
			what := "unhealthy"
			if in == nil {
				what = "as missing"
			}
			r.fail("a live instance must stay listed: %s shows %s %s, %v after its last beat at %s; mode %v, epoch %d", n.name, c.name, what, time.Since(beat.at), beat.node,
				n.Upgrade.Applied().Mode, n.Upgrade.Applied().Epoch)
		}
	}
}

// unsettled describes how the cluster differs from its final steady state, or returns "".
func (r *upgradeChecker) unsettled(keys []naming.Key) string {
	last := r.latest()
	old := 0
	for _, n := range r.w.all() {
		if n.old() {
			old++
		}
	}
	switch {
	case old > 0 && last.Mode != switchover.V1:
		return fmt.Sprintf("%d nodes run 1.X, but the cluster is in mode %v", old, last.Mode)
	case old == 0 && last.Mode != switchover.V2:
		return fmt.Sprintf("all nodes run 2.X, but the cluster is in mode %v: %s", last.Mode, r.explain())
	}
	coordinators := 0
	for _, n := range r.w.all() {
		if !n.serving() || n.Services.Paused() {
			return n.name + " is not serving"
		}
		if state := n.Upgrade.Applied(); !state.Same(last.State) {
			return fmt.Sprintf("%s is at epoch %d, not %d", n.name, state.Epoch, last.Epoch)
		}
		coordinators += n.coordinators()
		if got, want := n.Services.Host.Layout(), r.layout(n, last.State); got != want {
			return fmt.Sprintf("the services of %s have layout %v, want %v", n.name, got, want)
		}
		if c := n.Services.Census(nil); last.Closed() && c.V1.Services != 0 {
			return fmt.Sprintf("%s: double write is closed, but the 1.x data model holds %+v", n.name, c.V1)
		}
		m := r.w.all()[0].members().Find(n.Directory.ID)
		if want := old == 0; !n.old() && (m == nil || m.ReadyToUpgrade == nil || *m.ReadyToUpgrade != want) {
			return fmt.Sprintf("%s does not announce readyToUpgrade=%v", n.name, want)
		}
	}
	if coordinators != 1 {
		return fmt.Sprintf("%d coordinators", coordinators)
	}
	return r.checkExplanations(last)
}

// coordinators returns the number of the upgrade's coordinators that run on a node.
func (n *node) coordinators() (count int) {
	for _, actors := range n.Directory.Cluster.System().ProcessRegistry.LocalPIDs.LocalPIDs {
		for _, id := range actors.Keys() {
			if strings.HasPrefix(id, upgrade.Kind+":") {
				count++
			}
		}
	}
	return count
}

// layout returns the layout that a node's services must have in state s.
func (r *upgradeChecker) layout(n *node, s switchover.State) naming.Layout {
	switch {
	case n.old():
		return naming.Layout{Serves: naming.V1}
	case s.Closed():
		return naming.Layout{Serves: naming.V2}
	case s.Mode == switchover.V2:
		return naming.Layout{Serves: naming.V2, DoubleWrite: true}
	}
	return naming.Layout{Serves: naming.V1, DoubleWrite: true}
}

// checkExplanations returns "" if every node's upgrade explanation matches the last decision.
// Otherwise it describes the mismatch.
func (r *upgradeChecker) checkExplanations(last decision) string {
	phase := switchover.Waiting
	switch {
	case last.Closed():
		phase = switchover.Closed
	case last.Mode == switchover.V2:
		phase = switchover.Done
	}
	for _, n := range r.w.all() {
		e, err := n.Upgrade.Explain(context.Background())
		if err != nil {
			return fmt.Sprintf("%s: Explain failed: %v", n.name, err)
		}
		if e.Phase != phase || !e.Same(last.State) {
			return fmt.Sprintf("%s reports phase %s of epoch %d, not %s of %d: waits for %q", n.name, e.Phase, e.Epoch, phase, last.Epoch, e.WaitsFor)
		}
		if phase == switchover.Waiting && len(e.WaitsFor) == 0 {
			return n.name + " does not report what the upgrade waits for"
		}
	}
	return ""
}

// explain returns what the upgrade waits for, according to each serving node.
func (r *upgradeChecker) explain() string {
	text := ""
	for _, n := range r.w.serving() {
		e, err := n.Upgrade.Explain(context.Background())
		text += fmt.Sprintf("%s: %s %q %v; ", n.name, e.Phase, e.WaitsFor, err)
	}
	return text
}

// awaitSettled waits until the cluster has reached its final steady state.
func (r *upgradeChecker) awaitSettled(limit time.Duration, keys []naming.Key) time.Duration {
	r.w.t.Helper()
	begun, text := time.Now(), ""
	for {
		if text = r.unsettled(keys); text == "" {
			return time.Since(begun)
		}
		if time.Since(begun) > limit {
			r.mu.Lock()
			r.fail("upgrade: not settled after %v: %s", limit, text)
			r.mu.Unlock()
			return limit
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// maxFailures limits how many failures are reported.
const maxFailures = 8
