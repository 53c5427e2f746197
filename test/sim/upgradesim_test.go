package sim

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/test/harness/tier"
)

const (
	oldVersion = "1.4.2"
	newVersion = "2.0.4"

	upgradeServices = 8
	upgradeClients  = 12

	upgradeLimit   = 40 * time.Second // from the last fault to the switch, when all nodes run 2.X
	downgradeLimit = 20 * time.Second
)

// hasty is for investigating overlapping faults, in which a service's owner stops before both sides
// of a partition have merged.
var hasty = flag.Bool("sim.hasty", false, "let the next step of an upgrade begin the moment a fault ends")

// TestSimUpgrade upgrades a 1.X cluster to 2.0, downgrades and upgrades it again, and closes double
// write, all under client load. One seed in four has no faults. The others inject faults between
// the steps and at the critical points of a step.
func TestSimUpgrade(t *testing.T) {
	tier.CI(t)
	for i := range max(*seeds/2, 1) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			begun := time.Now()
			var took time.Duration
			inWorld(t, seed, threeNodes, func(w *world) {
				w.simUpgrade(seed%4 != 0)
				took = time.Since(w.began)
			})
			if t.Failed() {
				t.Logf("to reproduce: go test -tags ci ./test/sim -run 'TestSimUpgrade$' -sim.seeds 1 -sim.seed %d", seed)
			}
			t.Logf("%v of virtual time took %v", took.Round(time.Second), time.Since(begun).Round(time.Millisecond))
		})
	}
}

// simUpgrade performs one random upgrade.
func (w *world) simUpgrade(withFaults bool) {
	keys := keys(upgradeServices)
	var clients []*client
	for i := range upgradeClients {
		clients = append(clients, w.newClient(i, keys[w.rand.IntN(len(keys))]))
	}
	w.settings = nil
	for _, name := range w.names {
		w.versions[name] = oldVersion
	}
	w.upgradeCheck = newUpgradeChecker(w, clients)
	s := &upgradeScenario{world: w, withFaults: withFaults}
	for _, name := range w.names {
		s.start(name)
	}
	w.within(20*time.Second, "all nodes are serving", func() bool { return len(w.serving()) == len(w.names) })
	w.recordEvent()
	quiet, stop := make(chan struct{}), make(chan struct{})
	defer close(stop)
	quiesce := sync.OnceFunc(func() { close(quiet) })
	defer quiesce()
	for _, c := range clients {
		w.wg.Go(func() { c.run(quiet, stop) })
	}
	o := w.newOperator()
	operatorDone := make(chan struct{})
	w.wg.Go(func() {
		defer close(operatorDone)
		o.run(quiet)
	})
	check := newChecker(w, clients)
	w.wg.Go(func() { check.run(stop) })
	w.wg.Go(func() { w.upgradeCheck.run(stop) })

	s.run()
	w.trace("no more faults or new writes")
	quiesce()
	time.Sleep(naming.DefaultDeleteTimeout + expirySlack + 15*time.Second)
	<-operatorDone
	all := append(keys, o.keys...)
	w.awaitConvergence(10*time.Second, all)
	settleTime := w.upgradeCheck.awaitSettled(consistencyLimit, all)
	o.check()
	w.expectNoLeak()
	w.expectEqualDataModels()
	last := w.upgradeCheck.latest()
	w.t.Logf("%d decisions, %d switches, the slowest applied after %v; double write closed: %v; %d checks; settled after %v; %d traps triggered",
		last.Epoch, w.upgradeCheck.switches, w.upgradeCheck.slowest, last.Closed(), check.checks.Load(), settleTime, s.trapsTriggered)
}

// upgradeScenario is the script of one upgrade.
type upgradeScenario struct {
	*world
	withFaults     bool
	trapsTriggered int
}

func (s *upgradeScenario) run() {
	time.Sleep(s.randDuration(5*time.Second, 20*time.Second))
	s.expectCloseRejected()
	s.upgradeAll()
	for range s.rand.IntN(2) + 1 {
		s.downgradeOne()
		s.upgradeAll()
	}
	if s.rand.IntN(3) > 0 {
		s.closeDoubleWrite()
		s.expectJoinRejected()
	}
}

// upgradeAll replaces the 1.X nodes one by one, and waits for the switch.
func (s *upgradeScenario) upgradeAll() {
	for _, i := range s.rand.Perm(len(s.names)) {
		if s.version(s.names[i]) == oldVersion {
			s.replace(s.names[i], newVersion)
			s.maybeInjectFault()
		}
	}
	s.awaitMode(switchover.V2, upgradeLimit)
}

// downgradeOne restarts one node as 1.X and waits for the downgrade.
func (s *upgradeScenario) downgradeOne() {
	s.replace(s.anyNode(), oldVersion)
	s.awaitMode(switchover.V1, downgradeLimit)
	s.maybeInjectFault()
}

// replace stops a node and restarts it as another version.
func (s *upgradeScenario) replace(name, version string) {
	s.trace("replace %s by %s", name, version)
	s.recordEvent()
	if s.withFaults && s.rand.IntN(3) == 0 {
		s.kill(name)
	} else {
		s.node(name).leave()
	}
	s.recordEvent()
	time.Sleep(s.randDuration(10*time.Millisecond, 3*time.Second))
	s.mu.Lock()
	s.versions[name] = version
	s.mu.Unlock()
	s.start(name)
	s.recordEvent()
	s.within(30*time.Second, name+" serves as "+version, func() bool { return s.node(name).serving() })
	s.recordEvent()
}

// maybeInjectFault waits for a random time and, in a run with faults, injects one half of the time.
func (s *upgradeScenario) maybeInjectFault() {
	time.Sleep(s.randDuration(0, 8*time.Second))
	if !s.withFaults || s.rand.IntN(2) == 0 {
		return
	}
	f := s.anyFault(faults)
	s.trace("fault %s", f.name)
	s.trace("fault %s: %s", f.name, f.run(s.world))
	if !*hasty {
		time.Sleep(mergeLimit)
	}
}

// awaitMode waits until all nodes are in a mode. In a run with faults it usually sets a trap first.
func (s *upgradeScenario) awaitMode(mode switchover.Mode, limit time.Duration) {
	s.t.Helper()
	inMode := func() bool {
		last := s.upgradeCheck.latest()
		return last.Mode == mode && len(s.serving()) == len(s.names) && !slices.ContainsFunc(s.all(), func(n *node) bool {
			return n.Services.Paused() || !n.Upgrade.Applied().Same(last.State)
		})
	}
	var t *trap
	if s.withFaults && s.rand.IntN(4) > 0 {
		t = s.setTrap()
		begun := time.Now()
		for !inMode() && time.Since(begun) < limit && len(t.triggered) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond) // let the last fault points be reached
		s.finishTrap(t)
	}
	begun := time.Now()
	for !inMode() {
		if time.Since(begun) > limit {
			s.t.Fatalf("upgrade: not in mode %v after %v: %s", mode, limit, s.upgradeCheck.explain())
		}
		time.Sleep(10 * time.Millisecond)
	}
	s.trace("all nodes are in mode %v", mode)
	s.expectEqualDataModels()
	time.Sleep(s.randDuration(0, 12*time.Second))
}

// finishTrap disarms a trap, or ends its fault if it has triggered.
func (s *upgradeScenario) finishTrap(t *trap) {
	if s.disarm(t) {
		return
	}
	s.trapsTriggered++
	s.trace("trap: %s", s.release(t, <-t.triggered, s.randDuration(10*time.Millisecond, 12*time.Second)))
}

// expectCloseRejected checks that double write cannot be closed in a 1.X cluster.
func (s *upgradeScenario) expectCloseRejected() {
	n := s.node(s.anyNode())
	err := n.Upgrade.CloseDoubleWrite(context.Background())
	if kind := errdefs.KindOf(err); err == nil || kind != errdefs.KindInvalid && kind != errdefs.KindUnavailable {
		s.t.Errorf("upgrade: closing double write in a 1.X cluster was not rejected: %v", err)
	}
}

// closeDoubleWrite closes double write through a random node, possibly with a trap set.
func (s *upgradeScenario) closeDoubleWrite() {
	var t *trap
	if s.withFaults && s.rand.IntN(2) == 0 {
		t = s.setTrap()
	}
	begun := time.Now()
	for {
		nodes := s.serving()
		if len(nodes) == 0 {
			s.t.Fatal("no node is serving")
		}
		n := nodes[s.rand.IntN(len(nodes))]
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		err := n.Upgrade.CloseDoubleWrite(ctx)
		cancel()
		if t != nil && len(t.triggered) > 0 {
			s.finishTrap(t)
			t = nil
		}
		if err == nil && n.ctx.Err() == nil {
			if !n.Upgrade.Applied().Closed() {
				s.t.Errorf("upgrade: %s has closed double write, but has not applied that", n.name)
			}
			break
		}
		s.trace("close through %s: %v", n.name, err)
		if errdefs.KindOf(err) == errdefs.KindInvalid || time.Since(begun) > upgradeLimit {
			s.t.Fatalf("upgrade: cannot close double write through %s after %v: %v", n.name, time.Since(begun), err)
		}
		time.Sleep(time.Second)
	}
	time.Sleep(s.randDuration(0, 5*time.Second))
	if t != nil {
		s.finishTrap(t)
	}
}

// expectJoinRejected starts a 1.X node after double write is closed. It is rejected and changes
// nothing.
func (s *upgradeScenario) expectJoinRejected() {
	name := s.anyNode()
	s.trace("replace %s by %s, after double write is closed", name, oldVersion)
	s.recordEvent()
	s.node(name).leave()
	s.recordEvent()
	s.versions[name] = oldVersion
	n := s.start(name)
	s.within(20*time.Second, name+" is rejected", func() bool { return n.startErr.Load() != nil || n.serving() })
	if n.serving() {
		s.t.Errorf("upgrade: %s serves as %s after double write is closed", name, oldVersion)
	}
	s.kill(name)
	s.mu.Lock()
	s.versions[name] = newVersion
	s.mu.Unlock()
	s.start(name)
	s.within(30*time.Second, name+" is serving again", func() bool { return s.node(name).serving() })
	s.recordEvent()
}
