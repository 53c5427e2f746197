package upgrade

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// Nacos log lines that operators search for.
const (
	lineFalse     = "upgrade check result false"
	lineTrue      = "upgrade check result true"
	lineWatch     = "Check whether close double write"
	lineUpgraded  = "Upgrade to 2.0.X"
	lineDowngrade = "Downgrade to 1.X"
	lineClosed    = "Disable Double write, stop and clean v1.x cache and features"
)

const (
	switchTime    = 25 * time.Second
	downgradeTime = 5 * time.Second
)

var (
	doubleWriteV1 = naming.Layout{Serves: naming.V1, DoubleWrite: true}
	doubleWriteV2 = naming.Layout{Serves: naming.V2, DoubleWrite: true}
)

// startAll starts all nodes as 2.X and waits for the switch.
func (r *rig) startAll() {
	r.t.Helper()
	for _, name := range r.names {
		r.start(name, v2x)
	}
	r.awaitDecision(switchTime, 1, switchover.V2)
}

func TestUpgradeDowngradeAndClose(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		old := r.start("c", v1x)
		r.start("a", v2x)
		r.start("b", v2x)
		time.Sleep(30 * time.Second)
		for _, n := range r.all() {
			if n.Applied().Epoch != 0 {
				t.Fatalf("%s applied epoch %d with a 1.X member", n.name, n.Applied().Epoch)
			}
		}
		r.kill("c")
		r.start("c", v2x)
		r.awaitDecision(switchTime, 1, switchover.V2)
		time.Sleep(time.Second)
		for _, n := range r.all() {
			if n.layout() != doubleWriteV2 {
				t.Errorf("%s: the layout is %v", n.name, n.layout())
			}
			lines := []string{lineWatch, lineFalse, lineTrue, lineUpgraded}
			if n.name == "c" { // it never saw an unready member
				lines = []string{lineWatch, lineTrue, lineUpgraded}
			}
			if line := n.missingLine(lines...); line != "" {
				t.Errorf("%s lacks %q in order:\n%s", n.name, line, strings.Join(n.log(), "\n"))
			}
			if before, _, _ := strings.Cut(strings.Join(n.log(), "\n"), lineUpgraded); strings.LastIndex(before, lineFalse) > strings.LastIndex(before, lineTrue) {
				t.Errorf("%s was not ready when it switched:\n%s", n.name, before)
			}
		}
		for _, line := range []string{lineWatch, lineFalse, lineTrue, lineUpgraded} {
			if slices.Contains(old.log(), line) {
				t.Errorf("the 1.X node logs %q", line)
			}
		}

		r.kill("b")
		old = r.start("b", v1x)
		r.awaitDecision(downgradeTime, 2, switchover.V1)
		if old.layout() != (naming.Layout{Serves: naming.V1}) {
			t.Errorf("the 1.X node has the layout %v", old.layout())
		}
		time.Sleep(10 * time.Second)
		for _, name := range []string{"a", "c"} {
			n := r.node(name)
			if n.layout() != doubleWriteV1 {
				t.Errorf("%s: the layout is %v", name, n.layout())
			}
			if line := n.missingLine(lineUpgraded, lineDowngrade, lineFalse); line != "" {
				t.Errorf("%s lacks %q in order:\n%s", name, line, strings.Join(n.log(), "\n"))
			}
			if n.ready == nil || *n.ready {
				t.Errorf("%s announces that it is ready despite a 1.X member", name)
			}
		}

		r.kill("b")
		r.start("b", v2x)
		r.awaitDecision(switchTime, 3, switchover.V2)
		if err := r.node("b").CloseDoubleWrite(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.awaitDecision(time.Second, 4, switchover.V2)
		time.Sleep(time.Second)
		for _, n := range r.all() {
			if n.layout() != (naming.Layout{Serves: naming.V2}) {
				t.Errorf("%s: the layout is %v after the close", n.name, n.layout())
			}
			if line := n.missingLine(lineTrue, lineUpgraded, lineClosed); line != "" {
				t.Errorf("%s lacks %q in order:\n%s", n.name, line, strings.Join(n.log(), "\n"))
			}
			_, after, _ := strings.Cut(strings.Join(n.log(), "\n"), lineUpgraded)
			after, _, _ = strings.Cut(after, lineDowngrade)
			if strings.Contains(after, "upgrade check result") {
				t.Errorf("%s runs as 2.0 and still checks:\n%s", n.name, after)
			}
			if got := strings.Count(strings.Join(n.log(), "\n"), lineClosed); got != 1 {
				t.Errorf("%s logs %d times that double write is closed", n.name, got)
			}
		}
		if a := r.node("a"); strings.Count(strings.Join(a.log(), "\n"), lineUpgraded) != 2 || a.missingLine(lineDowngrade, lineTrue, lineUpgraded) != "" {
			t.Errorf("a, which never restarted, logged:\n%s", strings.Join(a.log(), "\n"))
		}
	})
}

// A failed 1.X member is still a member, so its failure makes no node ready for 2.0.
func TestFailedMemberOf1X(t *testing.T) {
	for _, version := range []string{v1x, ""} { // "": the version is not known yet
		inRig(t, func(t *testing.T, r *rig) {
			r.start("c", v1x)
			r.start("a", v2x)
			r.start("b", v2x)
			time.Sleep(30 * time.Second)
			r.kill("c")
			r.mu.Lock()
			r.nodes["c"].version = version
			r.mu.Unlock()
			time.Sleep(30 * time.Second)
			for _, n := range r.all() {
				n.mu.Lock()
				ready := n.ready
				n.mu.Unlock()
				if ready == nil || *ready {
					t.Errorf("%s says that it is ready: %v", n.name, ready)
				}
				if n.missingLine(lineTrue) == "" {
					t.Errorf("%s has logged that it is ready", n.name)
				}
			}
			r.mu.Lock()
			r.names = []string{"a", "b"} // c is removed for good
			r.mu.Unlock()
			r.awaitDecision(switchTime, 1, switchover.V2)
		})
	}
}

// 2.x clients are rejected until a new cluster runs as 2.0.
func TestNewClusterDoesNotWait(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.fresh = true
		r.blockers.Store(&[]string{"it is taking over services"})
		for _, name := range r.names {
			r.start(name, v2x)
		}
		time.Sleep(7 * time.Second) // between two regular checks
		r.blockers.Store(new([]string))
		r.awaitDecision(time.Second, 1, switchover.V2)
	})
}

func TestStartWithStoredDecision(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.startAll()
		r.kill("c")
		n := r.start("c", v2x)
		if n.Applied().Mode != switchover.V2 || n.layouts[0] != doubleWriteV2 {
			t.Errorf("starts in mode %v, with %v", n.Applied().Mode, n.layouts[0])
		}
		time.Sleep(time.Second)
		if line := n.missingLine(lineWatch, lineUpgraded); line != "" {
			t.Errorf("it lacks %q:\n%s", line, strings.Join(n.log(), "\n"))
		}
		if err := n.CloseDoubleWrite(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.kill("b")
		n = r.start("b", v2x)
		if !n.Applied().Closed() || n.layouts[0] != (naming.Layout{Serves: naming.V2}) {
			t.Errorf("starts closed: %v, with %v", n.Applied().Closed(), n.layouts[0])
		}
		time.Sleep(time.Second)
		if n.missingLine(lineClosed) != "" || n.missingLine(lineWatch) == "" || n.missingLine(lineUpgraded) == "" {
			t.Errorf("started after the close, and logged:\n%s", strings.Join(n.log(), "\n"))
		}
	})
}

// Whichever node dies at whichever point, the decision is made once and applied by all.
func TestCrashAtEachFaultPoint(t *testing.T) {
	for _, point := range []string{
		"upgrade.vote", "upgrade.before-commit", "upgrade.after-commit", "upgrade.mid-broadcast", "upgrade.mid-flip", "upgrade.before-done",
	} {
		t.Run(point, func(t *testing.T) {
			inRig(t, func(t *testing.T, r *rig) {
				r.blockers.Store(&[]string{"the test is not ready"})
				for _, name := range r.names {
					r.start(name, v2x)
				}
				died := make(chan string, 1)
				var once sync.Once
				slow := make(chan struct{})
				r.mu.Lock()
				r.onFaultPoint = func(n *testNode, at string) {
					if point == "upgrade.mid-broadcast" && at == "upgrade.mid-flip" && n.name == "c" {
						<-slow // so that the decision has to be resent
					}
					if at == point {
						once.Do(func() { n.dead.Store(true); died <- n.name })
					}
				}
				r.mu.Unlock()
				r.blockers.Store(new([]string))
				r.until(switchTime, "a node dies at "+point, func() bool { return len(died) > 0 })
				name := <-died
				r.kill(name)
				close(slow)
				time.Sleep(20 * time.Second)
				// A node that is down blocks a new decision, but not the others from applying one
				// that was made.
				before := r.decided()
				if len(before) == 1 {
					r.awaitDecision(time.Second, 1, switchover.V2)
				}
				if point == "upgrade.before-commit" && len(before) != 0 {
					t.Errorf("a decision was made while %s was down: %+v", name, before)
				}
				r.start(name, v2x)
				r.awaitDecision(switchTime, 1, switchover.V2)
				time.Sleep(20 * time.Second)
				if all := r.decided(); len(all) != 1 {
					t.Errorf("%d decisions: %+v", len(all), all)
				}
				for _, n := range r.all() {
					e, err := n.Explain(t.Context())
					if err != nil || e.Phase != switchover.Done {
						t.Errorf("%s: %v, %v", n.name, e.Phase, err)
					}
				}
			})
		})
	}
}

// When the store's leader has died, a node learns from the others what was decided.
func TestDecisionFromOthers(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		for _, name := range r.names {
			r.start(name, v2x)
		}
		r.node("b").behind.Store(true)
		r.until(switchTime, "c has switched", func() bool { return r.node("c").Applied().Epoch == 1 })
		r.awaitDecision(100*time.Millisecond, 1, switchover.V2)
	})
}

// A write that was applied but not confirmed is not repeated.
func TestUnconfirmedDecision(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.unconfirmed = 1
		r.startAll()
		time.Sleep(30 * time.Second)
		if all := r.decided(); len(all) != 1 {
			t.Errorf("%d decisions: %+v", len(all), all)
		}
		r.mu.Lock()
		r.unconfirmed = 1
		r.mu.Unlock()
		if err := r.node("c").CloseDoubleWrite(t.Context()); err != nil && errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Error(err)
		}
		time.Sleep(10 * time.Second)
		if all := r.decided(); len(all) != 2 || !all[1].Closed() {
			t.Errorf("decided: %+v", all)
		}
		if err := r.node("b").CloseDoubleWrite(t.Context()); err != nil {
			t.Errorf("closing again: %v", err)
		}
	})
}

// A failed write is retried once all nodes have voted ready again.
func TestRejectedDecision(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.fail = 1
		for _, name := range r.names {
			r.start(name, v2x)
		}
		r.until(switchTime, "a decision is rejected", func() bool { r.mu.Lock(); defer r.mu.Unlock(); return r.fail == 0 })
		r.awaitDecision(switchover.DefaultRules().Check+3*time.Second, 1, switchover.V2)
		r.mu.Lock()
		r.fail = 1
		r.mu.Unlock()
		if err := r.node("b").CloseDoubleWrite(t.Context()); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("closed without a store: %v", err)
		}
		time.Sleep(20 * time.Second)
		if r.node("c").Applied().Closed() {
			t.Error("a rejected close was applied later")
		}
		if err := r.node("b").CloseDoubleWrite(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// There is one coordinator, and it moves to its owner.
func TestCoordinatorMoves(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.startAll()
		for i, order := range [][]string{{"b", "a", "c"}, {"c", "a", "b"}, {"a", "b", "c"}} {
			r.mu.Lock()
			r.names = order
			r.mu.Unlock()
			r.until(time.Second, "the coordinator is at "+order[0], func() bool {
				return r.node(order[0]).coordinates() && !r.node(order[1]).coordinates() && !r.node(order[2]).coordinates()
			})
			time.Sleep(time.Second)
			for _, n := range r.all() {
				e, err := n.Explain(t.Context())
				if err != nil || e.Phase != switchover.Done || e.Epoch != 1 || len(e.Members) != 3 {
					t.Errorf("move %d, asked at %s: %+v, %v", i, n.name, e, err)
				}
				for _, m := range e.Members {
					if m.Epoch != 1 || m.Ready == nil {
						t.Errorf("move %d, asked at %s: the new coordinator's report for %s is %+v", i, n.name, m.Address, m)
					}
				}
			}
		}
		if all := r.decided(); len(all) != 1 {
			t.Errorf("%d decisions", len(all))
		}
	})
}

// A node whose data models differ blocks the switch, and reports why.
func TestSwitchBlockers(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		b := r.start("b", v2x, func(b *testNode) { b.differs = []switchover.Differing{{Service: "public##g@@s"}} })
		for _, name := range []string{"a", "c"} {
			r.start(name, v2x)
		}
		time.Sleep(30 * time.Second)
		if len(r.decided()) > 0 {
			t.Fatal("a decision was made despite the difference")
		}
		const text = "1 services differ between 1.x and 2.0, such as public##g@@s"
		e, err := r.node("a").Explain(t.Context())
		if err != nil || !strings.Contains(strings.Join(e.WaitsFor, "; "), text) {
			t.Errorf("waits for %q, not %q; %v", e.WaitsFor, text, err)
		}
		if err := b.CloseDoubleWrite(t.Context()); errdefs.KindOf(err) != errdefs.KindInvalid || !strings.Contains(err.Error(), text) {
			t.Errorf("Close: %v", err)
		}
		b.edit(func() { b.differs = nil })
		r.awaitDecision(switchTime, 1, switchover.V2)
	})
}

// A node that was paused rejoins with its previous state, and others see that it is ready.
func TestRejoin(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.startAll()
		b := r.node("b")
		for range 2 {
			if err := b.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * switchover.DefaultRules().Check)
			b.mu.Lock()
			if b.ready == nil || !*b.ready {
				t.Error("the node does not announce that it is ready")
			}
			b.mu.Unlock()
		}
	})
}

// Requests fail when no coordinator is available.
func TestNoCoordinator(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		n := r.start("a", v2x)
		n.dead.Store(true)
		time.Sleep(time.Second)
		if _, err := n.Explain(context.Background()); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("Explain: %v", err)
		}
		if err := n.CloseDoubleWrite(context.Background()); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("Close: %v", err)
		}
		n.dead.Store(false)
	})
}

// Every node learns the homes of the others, also of one that does not vote, and keeps that of a
// node that is down.
func TestInstallations(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.start("a", v2x)
		b := r.start("b", v2x)
		r.start("c", v1x)
		want := map[string]switchover.Installation{"a": {Home: "/opt/a"}, "b": {Home: "/opt/b"}, "c": {Home: "/opt/c", Scripts: true}}
		r.until(2*b.Rules.Check, "b knows all homes", func() bool { return maps.Equal(b.Installations(), want) })
		r.kill("c")
		time.Sleep(switchTime)
		if got := b.Installations(); !maps.Equal(got, want) {
			t.Errorf("with c down, b knows %v", got)
		}
	})
}
