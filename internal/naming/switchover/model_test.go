package switchover_test

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming/switchover"
	"nactor/test/harness/randtest"
)

var pauses = []time.Duration{time.Millisecond, 200 * time.Millisecond, time.Second, 2 * time.Second, 2500 * time.Millisecond, 5 * time.Second, 13 * time.Second}

// actions returns the events that can happen, in any order.
func (w *world) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"pass time": func(*rapid.T) { w.now = w.now.Add(pauses[w.intN(len(pauses), "time")]) },
		"join": func(*rapid.T) {
			if len(w.nodes) == len(names) {
				w.t.Skip("the cluster is full")
			}
			for _, c := range names {
				if !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.id == string(c) }) {
					n := &node{id: string(c)}
					w.start(n, w.version(), w.intN(2, "lag"))
					w.nodes = append(w.nodes, n)
					return
				}
			}
		},
		"die":                   func(*rapid.T) { w.anyNode().up = false },
		"return from partition": func(*rapid.T) { w.anyNode().up = true }, // the same process, after a partition
		"restart":               func(*rapid.T) { w.start(w.anyNode(), w.version(), w.intN(2, "lag")) },
		"leave": func(*rapid.T) {
			if len(w.nodes) > 1 {
				i := w.intN(len(w.nodes), "node")
				w.nodes = slices.Delete(slices.Clone(w.nodes), i, i+1)
			}
		},
		"ready":            func(*rapid.T) { n := w.anyNode(); n.ready = !n.ready },
		"get stored state": func(*rapid.T) { w.anyNode().applied = w.store() },
		"check readiness": func(*rapid.T) {
			if n := w.anyNode(); n.votes() {
				w.send(w.intN(len(w.coordinators), "coordinator"), w.report(n, 0))
			}
		},
		"deliver": func(*rapid.T) {
			if len(w.inFlight) == 0 {
				w.t.Skip("no message in flight")
			}
			i := w.intN(len(w.inFlight), "message")
			l := w.inFlight[i]
			if !w.flip("duplicate") {
				w.inFlight = slices.Delete(w.inFlight, i, i+1)
			}
			if c := w.coordinators[l.to]; c != nil {
				w.deliver(c, l.report)
				w.poll(c, w.step(c))
			}
		},
		"flush": func(*rapid.T) { // deliver all messages for one coordinator
			i := w.intN(len(w.coordinators), "coordinator")
			inFlight, c := w.inFlight, w.coordinators[i]
			w.inFlight = slices.DeleteFunc(slices.Clone(inFlight), func(l message) bool { return l.to == i })
			for _, l := range inFlight {
				if l.to == i && c != nil {
					w.deliver(c, l.report)
				}
			}
			if c != nil {
				w.poll(c, w.step(c))
			}
		},
		"advance to confirming": func(*rapid.T) { w.reachConfirming(w.anyCoordinator()) },
		"elect":                 func(*rapid.T) { w.elect(w.intN(len(w.coordinators), "coordinator")) },
		"retire coordinator":    func(*rapid.T) { w.coordinators[w.intN(len(w.coordinators), "coordinator")] = nil },
		"update members":        func(*rapid.T) { c := w.anyCoordinator(); w.setMembers(c, w.actualMembers()); w.poll(c, w.step(c)) },
		"member list is stale": func(*rapid.T) { // a stale list, with a member added, removed, of unknown version, or down
			c := w.anyCoordinator()
			list := slices.Clone(c.log.members())
			switch i, n := w.intN(5, "fault"), w.anyNode().member(); {
			case i == 0:
				n.Version = ""
				fallthrough
			case i == 4:
				n.Up = i == 0 && n.Up
				fallthrough
			case i == 1:
				list = append(slices.DeleteFunc(list, func(m switchover.Member) bool { return m.ID == n.ID }), n)
			case i == 2:
				list = slices.DeleteFunc(list, func(m switchover.Member) bool { return m.ID == n.ID })
			}
			if list == nil {
				list = []switchover.Member{}
			}
			w.setMembers(c, list)
		},
		"read": func(*rapid.T) { c := w.anyCoordinator(); w.read(c, w.intN(3, "lag")); w.poll(c, w.step(c)) },
		"step": func(*rapid.T) { c := w.anyCoordinator(); w.poll(c, w.step(c)) },
		"close": func(*rapid.T) {
			c := w.anyCoordinator()
			s, err := c.Close(w.now, w.at())
			if known, _ := c.State(); err == nil && s == nil && !known.Closed() {
				w.t.Fatalf("Close reports that double write is already closed, but the state is: %+v", known)
			}
			w.decided(c, s, true)
		},
		"write": func(*rapid.T) {
			if len(w.writes) == 0 {
				w.t.Skip("no write")
			}
			x := w.writes[w.intN(len(w.writes), "write")]
			if how := w.intN(3, "fault"); how == 0 && !x.responded {
				w.respond(x, true)
			} else if !x.tried {
				w.try(x)
			} else if !x.responded {
				w.respond(x, how == 1)
			}
			w.dropFinished()
		},
		"advance without faults": func(*rapid.T) { w.runHealthy(rapid.IntRange(1, 12).Draw(w.t, "seconds")) },
	}
}

// reachConfirming drives a coordinator to the phase in which all members are polled again. Most
// races begin in that phase.
func (w *world) reachConfirming(c *coordinator) {
	for _, n := range w.nodes {
		if !n.votes() {
			w.start(n, "2.0.3", 0)
		}
		n.ready = true
		if w.intN(4, "lags") != 3 {
			n.applied = w.store()
		}
	}
	w.read(c, 0)
	for range 2 {
		w.now = w.now.Add(switchover.DefaultRules().Check)
		if c.log.members() == nil || w.flip("update members") {
			w.setMembers(c, w.actualMembers())
		}
		for _, n := range w.nodes {
			w.deliver(c, w.report(n, 0))
		}
	}
	w.poll(c, w.step(c))
}

func (w *world) version() string {
	if w.intN(4, "version") == 0 {
		return "1.4.2"
	}
	return "2.0.3"
}

// runHealthy lets time pass without faults, one second at a time.
func (w *world) runHealthy(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		for _, n := range w.nodes {
			if n.votes() && n.applied.Epoch < w.store().Epoch {
				n.applied, n.checked = w.store(), 0
			}
		}
		var present []*coordinator
		for _, c := range w.coordinators {
			if c != nil {
				w.setMembers(c, w.actualMembers())
				w.read(c, 0)
				present = append(present, c)
			}
		}
		w.healthySecond(present)
		for _, n := range w.nodes {
			if n.votes() && w.now.Since(n.checked) >= switchover.DefaultRules().Check {
				n.checked = w.now
			}
		}
	}
}

// healthySecond runs the coordinators for one second without faults.
func (w *world) healthySecond(coordinators []*coordinator) {
	for _, c := range coordinators {
		for _, n := range w.nodes {
			if n.votes() && w.now.Since(n.checked) >= switchover.DefaultRules().Check {
				w.deliver(c, w.report(n, 0))
			}
		}
		round := w.step(c)
		for _, n := range w.nodes {
			if n.votes() && round != 0 {
				w.deliver(c, w.report(n, round))
			}
		}
		if round != 0 {
			w.step(c)
		}
	}
	for _, x := range w.writes {
		if !x.tried {
			w.try(x)
			w.respond(x, false)
		}
	}
	w.dropFinished()
}

// convergeSeconds is how long a cluster without faults may take to converge: the commit timeout,
// two checks and the polls.
const convergeSeconds = 15 + 1 + 2*5 + 4

// checkConverges checks that the cluster reaches the right mode once the faults stop.
func (w *world) checkConverges() {
	if w.flip("writes lost") {
		w.writes = nil // the store never responds
	}
	if w.coordinators[0] == nil && w.coordinators[1] == nil {
		w.elect(0)
	} else if w.flip("single coordinator") && w.coordinators[0] != nil {
		w.coordinators[1] = nil
	}
	old := -1
	if w.flip("1.X stays") {
		old = w.intN(len(w.nodes), "1.X node")
	}
	for i, n := range w.nodes {
		switch {
		case i == old:
			if !n.up || !switchover.Is1X(n.version) {
				w.start(n, "1.4.2", 0)
			}
		case !n.votes():
			w.start(n, "2.0.3", 0)
		}
		n.ready = true
	}
	first := old < 0 && w.store().Epoch == 0 && len(w.writes) == 0
	if first && w.flip("from.1x conflict") && w.checkConflict() {
		return
	}
	for _, n := range w.nodes { // the operator fixes the property, as the status asks
		if n.without1X != w.without1X && w.store().Epoch == 0 && n.votes() {
			w.start(n, n.version, 0)
			n.without1X = w.without1X
		}
	}
	w.runHealthy(convergeSeconds)
	if first && w.store().Epoch == 1 && w.store().Closed() != w.without1X {
		w.t.Fatalf("without 1.X: %v, and the cluster is at %+v", w.without1X, w.store())
	}
	reached := w.store()
	w.runHealthy(8)
	want := switchover.V2
	if old >= 0 && !reached.Closed() {
		want = switchover.V1
	}
	w.seen.converged++
	if reached.Mode != want || !reached.Same(w.store()) {
		w.t.Fatalf("after %d s without faults the cluster is at %+v, and then %+v; want %s", convergeSeconds, reached, w.store(), want)
	}
	for _, c := range w.coordinators {
		if c == nil {
			continue
		}
		if p := c.Phase(); p == switchover.Committing || p == switchover.Switching || c.settled == 0 && len(w.nodes) > 1 {
			w.t.Fatalf("the cluster has converged, but a coordinator is still %s: %+v", p, c.Explain(w.now))
		}
	}
}

// checkConflict checks that nothing is decided while members disagree on the from.1x property. It
// returns false if they agree.
func (w *world) checkConflict() bool {
	isOn := func(n *node) bool { return n.without1X }
	isOff := func(n *node) bool { return !n.without1X }
	if !slices.ContainsFunc(w.nodes, isOn) || !slices.ContainsFunc(w.nodes, isOff) {
		return false
	}
	w.runHealthy(convergeSeconds)
	if w.store().Epoch != 0 {
		w.t.Fatalf("members disagree on from.1x, but the cluster is at %+v", w.store())
	}
	for _, c := range w.coordinators {
		if c == nil {
			continue
		}
		if waits := c.WaitsFor(w.now); len(waits) != 1 || !strings.Contains(waits[0], "upgrade.from.1x is false on") {
			w.t.Fatalf("members disagree on from.1x, but the coordinator waits for %q", waits)
		}
	}
	w.seen.conflicts++
	return true
}

// Whatever happens to nodes, reports, coordinators and writes, no forbidden decision is made
// (safety), and the right one is made once the faults stop (liveness).
func TestModel(t *testing.T) {
	checks := flag.Lookup("rapid.checks")
	if n, err := strconv.Atoi(checks.Value.String()); err != nil || n < runs {
		t.Cleanup(func() { _ = checks.Value.Set(strconv.Itoa(n)) })
		if err := checks.Value.Set(strconv.Itoa(runs)); err != nil {
			t.Fatal(err)
		}
	}
	seen := &coverage{}
	randtest.Check(t, func(t *rapid.T) {
		w := newWorld(t, seen)
		t.Repeat(w.actions())
		w.checkConverges()
	})
	t.Logf("%+v", *seen)
	if !t.Failed() && slices.Contains([]int{seen.switches, seen.downgrades, seen.closes, seen.closedAtFirstDecision, seen.conflicts, seen.rejected, seen.falseFailures, seen.lateWrites, seen.twoCoordinators, seen.converged}, 0) {
		t.Errorf("some situations never occurred: %+v", *seen)
	}
}

// runs is the minimum number of runs. Use -rapid.checks for more, and -rapid.seed to repeat one.
const runs = 10_000
