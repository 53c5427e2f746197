package sim

import (
	"context"
	"fmt"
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

	mu        sync.Mutex
	decisions []decision                // by epoch, from 0 on
	reached   map[string]uint64         // by node: the newest epoch that any incarnation has applied
	seen      map[observation]bool      // was shown healthy
	apart     map[[2]string]time.Time   // since when a 1.X node and a 2.0 node have been connected
	followed  map[uint64]map[*node]bool // nodes that have applied each epoch
	slowest   time.Duration             // longest time to apply a decision, without faults
	switches  int
	failures  int
}

// decision is what the store holds, and since when.
type decision struct {
	switchover.State
	at time.Time
}

// observation identifies a client as seen by one incarnation of a node.
type observation struct {
	n *node
	c *client
}

func newReferee(w *world, clients []*client) *upgradeChecker {
	r := &upgradeChecker{
		w: w, clients: map[naming.Key][]*client{}, decisions: []decision{{switchover.Initial(), time.Now()}}, reached: map[string]uint64{},
		seen: map[observation]bool{}, apart: map[[2]string]time.Time{}, followed: map[uint64]map[*node]bool{},
	}
	for _, c := range clients {
		r.clients[c.key] = append(r.clients[c.key], c)
	}
	return r
}

// Time limits of the upgrade, with some slack.
const (
	refereeEvery = 100 * time.Millisecond
	followIn     = time.Second // from a decision to the last node, while all are connected
	noticedIn    = 8 * time.Second
	evenIn       = 2 * time.Second // from the last change until the data models are equal
)

func (r *upgradeChecker) fail(format string, args ...any) {
	r.failures++
	text := fmt.Sprintf(format, args...)
	r.w.trace("VIOLATION %s", text)
	if r.failures <= maxFailures {
		r.w.t.Errorf("%.3f s: %s", time.Since(r.w.began).Seconds(), text)
	}
}

// calm reports whether no fault is under way, nor its consequences.
func (w *world) calm() bool {
	sky := w.weather()
	return !sky.lossy && !sky.split && time.Since(sky.event) > movedAfter && (sky.healed.IsZero() || time.Since(sky.healed) > mergedAfter)
}

// newest returns the newest decision.
func (r *upgradeChecker) newest() decision {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decisions[len(r.decisions)-1]
}

// decided checks a decision against the previous one and the membership.
func (r *upgradeChecker) decided(by *node, d document) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := switchover.Decode(d.value)
	if err != nil {
		r.fail("%s wrote %q: %v", by.name, d.value, err)
		return
	}
	last := r.decisions[len(r.decisions)-1]
	r.w.trace("%s has decided: epoch %d, %v, double write %v: %s", by.name, next.Epoch, next.Mode, next.DoubleWrite, next.Cause)
	r.decisions = append(r.decisions, decision{next, time.Now()})
	if next.Epoch != last.Epoch+1 {
		r.fail("upgrade: epoch %d comes after %d", next.Epoch, last.Epoch)
	}
	if last.Closed() {
		r.fail("upgrade: double write was closed at epoch %d, which is for good", last.Epoch)
	}
	switch {
	case next.Closed() && last.Mode != switchover.V2:
		r.fail("upgrade: double write is closed in mode %v", last.Mode)
	case next.Mode == last.Mode && next.DoubleWrite == last.DoubleWrite:
		r.fail("upgrade: epoch %d decides nothing", next.Epoch)
	case next.Mode == switchover.V2:
		r.switches++
		for _, n := range r.w.all() {
			switch {
			case n.old() && n.host.Alive() && time.Since(n.born) > noticedIn:
				r.fail("I2: 2.0 was decided while %s runs %s", n.name, n.version)
			case last.Mode == switchover.V1 && !n.host.Alive() && r.w.calm():
				r.fail("I2: 2.0 was decided while %s is down", n.name)
			}
		}
	default:
		old := false
		for _, n := range r.w.all() {
			old = old || n.old()
		}
		if !old {
			r.fail("upgrade: the cluster goes back to 1.X, and there is no node of 1.X")
		}
	}
}

// run checks periodically until stop is closed.
func (r *upgradeChecker) run(stop <-chan struct{}) {
	t := time.NewTicker(refereeEvery)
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

// checkAll checks the mode of every node.
func (r *upgradeChecker) checkAll() {
	calm := r.w.calm()
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.decisions[len(r.decisions)-1]
	for _, n := range r.w.all() {
		if n.begun.Load() && n.host.Alive() {
			r.checkNode(n, last, calm)
		}
	}
	r.mixed()
}

// checkNode checks one node against the decision.
func (r *upgradeChecker) checkNode(n *node, last decision, calm bool) {
	state := n.upgrade.State()
	switch {
	case state.Epoch < r.reached[n.name]:
		r.fail("I2: %s follows epoch %d, and went by %d before", n.name, state.Epoch, r.reached[n.name])
	case state.Epoch > last.Epoch:
		r.fail("I2: %s follows epoch %d, which was not decided", n.name, state.Epoch)
		return
	case !state.Same(r.decisions[state.Epoch].State):
		r.fail("I2: %s goes by %v, double write %v at epoch %d, which is %v, %v", n.name, state.Mode, state.DoubleWrite, state.Epoch,
			r.decisions[state.Epoch].Mode, r.decisions[state.Epoch].DoubleWrite)
	}
	r.reached[n.name] = state.Epoch
	late := time.Since(last.at)
	if state.Epoch == last.Epoch {
		if r.followed[state.Epoch] == nil {
			r.followed[state.Epoch] = map[*node]bool{}
		}
		if first := !r.followed[state.Epoch][n]; first && calm && n.serving.Load() && n.born.Before(last.at) {
			r.slowest = max(r.slowest, late)
		}
		r.followed[state.Epoch][n] = true
	}
	if !calm || !n.serving.Load() {
		return
	}
	if state.Epoch < last.Epoch && late > followIn+refereeEvery {
		r.fail("I2: %s follows epoch %d, %v after %d was decided", n.name, state.Epoch, late, last.Epoch)
	}
	if differ, _ := n.services.Host.Differing(); differ > 0 {
		r.fail("I3: at %s %d services differ between the structures, and nobody has repaired one", n.name, differ)
	}
	if n.old() && time.Since(n.born) > noticedIn && last.Mode == switchover.V2 {
		r.fail("I2: %s of %s has been here for %v, and the cluster runs as 2.0", n.name, n.version, time.Since(n.born))
	}
}

// mixed looks for nodes of 1.X that serve beside others that run as 2.0.
func (r *upgradeChecker) mixed() {
	apart := map[[2]string]time.Time{}
	for _, a := range r.w.serving() {
		for _, b := range r.w.serving() {
			if !a.old() || b.old() || b.upgrade.State().Mode != switchover.V2 || !r.w.net.Connected(a.name, b.name) {
				continue
			}
			pair := [2]string{a.name, b.name}
			if apart[pair] = r.apart[pair]; apart[pair].IsZero() {
				apart[pair] = time.Now()
			}
			if d := time.Since(apart[pair]); d > followIn+refereeEvery {
				r.fail("I2: for %v %s has served as %s, and %s by 2.0", d, a.name, a.version, b.name)
			}
		}
	}
	r.apart = apart
}

// shown examines what a node shows from this moment on.
func (r *upgradeChecker) shown(n *node, key naming.Key) {
	clients := r.clients[key]
	if len(clients) == 0 {
		return
	}
	v := n.views.View(key)
	calm := r.w.calm()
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
		if was := r.seen[observation{n, c}]; !was || f.phase != up || len(f.beats) == 0 {
			continue
		}
		r.seen[observation{n, c}] = false
		if beat := f.beats[len(f.beats)-1]; calm && time.Since(beat.at) < naming.DefaultBeatTimeout-beatMargin {
			what := "unhealthy"
			if in == nil {
				what = "no more"
			}
			r.fail("I5: %s shows %s %s, %v after its last beat at %s; goes by %v, epoch %d", n.name, c.name, what, time.Since(beat.at), beat.node,
				n.upgrade.State().Mode, n.upgrade.State().Epoch)
		}
	}
}

// unsettled describes how the cluster differs from its final steady state, or returns "".
func (r *upgradeChecker) unsettled(keys []naming.Key) string {
	last := r.newest()
	old := 0
	for _, n := range r.w.all() {
		if n.old() {
			old++
		}
	}
	switch {
	case old > 0 && last.Mode != switchover.V1:
		return fmt.Sprintf("%d nodes run 1.X, and the cluster goes by %v", old, last.Mode)
	case old == 0 && last.Mode != switchover.V2:
		return fmt.Sprintf("all nodes run 2.X, and the cluster goes by %v: %s", last.Mode, r.explain())
	}
	coordinators := 0
	for _, n := range r.w.all() {
		if !n.serving.Load() {
			return n.name + " does not serve"
		}
		if state := n.upgrade.State(); !state.Same(last.State) {
			return fmt.Sprintf("%s follows epoch %d, not %d", n.name, state.Epoch, last.Epoch)
		}
		if n.place.has(upgrade.Kind, upgrade.Identity) {
			coordinators++
		}
		if got, want := n.services.Host.Layout(), r.layout(n, last.State); got != want {
			return fmt.Sprintf("the services of %s go by %v, not %v", n.name, got, want)
		}
		if c := n.services.Census(); last.Closed() && c.V1.Services != 0 {
			return fmt.Sprintf("%s: after the close the 1.x structure holds %+v", n.name, c.V1)
		}
		m := r.w.all()[0].members().Find(n.name)
		if want := old == 0; !n.old() && (m == nil || m.ReadyToUpgrade == nil || *m.ReadyToUpgrade != want) {
			return fmt.Sprintf("%s does not say readyToUpgrade=%v", n.name, want)
		}
	}
	if coordinators != 1 {
		return fmt.Sprintf("%d coordinators", coordinators)
	}
	return r.explained(last)
}

// layout is how services are to be kept on a node.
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

// explained asks every node where the upgrade stands.
func (r *upgradeChecker) explained(last decision) string {
	phase := switchover.Waiting
	switch {
	case last.Closed():
		phase = switchover.Closed
	case last.Mode == switchover.V2:
		phase = switchover.Done
	}
	for _, n := range r.w.all() {
		e, err := n.upgrade.Explain(context.Background())
		if err != nil {
			return fmt.Sprintf("%s does not explain: %v", n.name, err)
		}
		if e.Phase != phase || !e.Same(last.State) {
			return fmt.Sprintf("%s explains phase %s of epoch %d, not %s of %d: waits for %q", n.name, e.Phase, e.Epoch, phase, last.Epoch, e.WaitsFor)
		}
		if phase == switchover.Waiting && len(e.WaitsFor) == 0 {
			return n.name + " does not explain what the upgrade waits for"
		}
	}
	return ""
}

// explain returns what some node says the upgrade waits for.
func (r *upgradeChecker) explain() string {
	text := ""
	for _, n := range r.w.serving() {
		e, err := n.upgrade.Explain(context.Background())
		text += fmt.Sprintf("%s: %s %q %v; ", n.name, e.Phase, e.WaitsFor, err)
	}
	return text
}

// settled waits until nothing is unsettled.
func (r *upgradeChecker) settled(limit time.Duration, keys []naming.Key) time.Duration {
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
