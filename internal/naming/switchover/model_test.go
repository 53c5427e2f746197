package switchover_test

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/test/randtest"
)

// node is a cluster member, whose process may have died.
type node struct {
	id, version string
	process     int
	up, ready   bool
	without1X   bool // its from.1x property is false
	applied     switchover.State
	checked     naming.Instant
	// confirmed has, for each poll, the epoch that the node had applied when it responded as ready.
	confirmed map[uint64]uint64
	services  int
}

func (n *node) member() switchover.Member {
	return switchover.Member{ID: n.id, Address: n.id, Process: n.processID(), Version: n.version, Up: n.up}
}

func (n *node) processID() string { return strconv.Itoa(n.process) }

func (n *node) votes() bool { return n.up && !switchover.Is1X(n.version) }

// coordinator is a Coordinator with a log of its inputs and outputs.
type coordinator struct {
	*switchover.Coordinator
	log     eventLog
	version uint64 // the store version that it last read
	settled uint64 // epoch+1 of the last Actions.Settled
}

// message is a report in flight.
type message struct {
	to     int
	report switchover.Report
}

// write is a decision in flight to the store.
type write struct {
	by        *coordinator
	version   uint64
	state     switchover.State
	tried     bool // the store has received it
	written   bool
	responded bool // its outcome has been reported
}

// world is a simulated cluster: nodes, a store, up to two coordinators, and messages in flight.
type world struct {
	t            *rapid.T
	now          naming.Instant
	nodes        []*node
	history      []switchover.State // of the store; the last index is its version
	coordinators [2]*coordinator    // either may be nil
	inFlight     []message
	writes       []*write
	firstRound   uint64 // base of the next coordinator's poll rounds
	restarts     int    // last process ID handed out
	without1X    bool   // the operator intends from.1x=false
	seen         *coverage
}

// coverage counts events over all runs, to make sure that each checked situation actually occurs.
type coverage struct{ switches, downgrades, closes, closedAtFirstDecision, conflicts, rejected, falseFailures, lateWrites, twoCoordinators, converged int }

const (
	names       = "abcd"
	maxInFlight = 12
)

func newWorld(t *rapid.T, seen *coverage) *world {
	w := &world{t: t, history: []switchover.State{switchover.Initial()}, seen: seen, without1X: rapid.IntRange(0, 5).Draw(t, "without 1.X") == 5}
	services := rapid.IntRange(0, 1).Draw(t, "services")
	for _, c := range names[:rapid.IntRange(1, 3).Draw(t, "nodes")] {
		w.nodes = append(w.nodes, &node{id: string(c), version: "2.0.3", up: true, ready: true, without1X: w.without1X, applied: w.store(), confirmed: map[uint64]uint64{}, services: services})
	}
	w.elect(0)
	return w
}

func (w *world) store() switchover.State { return w.history[len(w.history)-1] }

func (w *world) at() time.Time { return time.Unix(1_600_000_000, 0).Add(time.Duration(w.now)) }

// intN draws a number below n.
func (w *world) intN(n int, label string) int { return rapid.IntRange(0, n-1).Draw(w.t, label) }

func (w *world) flip(label string) bool { return rapid.Bool().Draw(w.t, label) }

func (w *world) anyNode() *node { return w.nodes[w.intN(len(w.nodes), "node")] }

// anyCoordinator draws a coordinator, and skips the action if that slot is empty.
func (w *world) anyCoordinator() *coordinator {
	c := w.coordinators[w.intN(len(w.coordinators), "coordinator")]
	if c == nil {
		w.t.Skip("no coordinator")
	}
	return c
}

// elect starts a coordinator in slot i, replacing any that is there.
func (w *world) elect(i int) {
	w.firstRound += 1 << 32
	w.coordinators[i] = &coordinator{Coordinator: switchover.New(switchover.DefaultRules(), w.firstRound)}
	if w.coordinators[1-i] != nil {
		w.seen.twoCoordinators++
	}
}

// start starts a new process for a node. Its copy of the store is up to lag versions behind.
func (w *world) start(n *node, version string, lag int) {
	w.restarts++
	n.process = w.restarts
	n.version, n.up, n.ready, n.checked = version, true, true, w.now
	n.without1X = w.without1X != (w.intN(8, "misconfigured") == 7)
	n.applied, n.confirmed = w.history[max(0, len(w.history)-1-lag)], map[uint64]uint64{}
}

// setMembers gives a coordinator a member list.
func (w *world) setMembers(c *coordinator, members []switchover.Member) {
	c.log = append(c.log, entry{at: w.now, members: members})
	c.Members(w.now, members)
}

func (w *world) actualMembers() []switchover.Member {
	out := make([]switchover.Member, len(w.nodes))
	for i, n := range w.nodes {
		out[i] = n.member()
	}
	return out
}

// read gives a coordinator the stored state as of lag versions ago.
func (w *world) read(c *coordinator, lag int) {
	version := max(0, len(w.history)-1-lag)
	s := w.history[version]
	c.version = max(c.version, uint64(version))
	c.log = append(c.log, entry{at: w.now, store: &s})
	before, known := c.State()
	c.Committed(w.now, s)
	if after, _ := c.State(); known && after.Epoch < before.Epoch {
		w.t.Fatalf("a coordinator went back from epoch %d to %d", before.Epoch, after.Epoch)
	}
}

// report returns a node's readiness report.
func (w *world) report(n *node, round uint64) switchover.Report {
	if n.ready && round != 0 {
		n.confirmed[round] = n.applied.Epoch
	}
	return switchover.Report{Node: n.id, Process: n.processID(), Applied: n.applied, Round: round, Ready: n.ready, Without1X: n.without1X, Services: n.services}
}

func (w *world) deliver(c *coordinator, r switchover.Report) {
	c.log = append(c.log, entry{at: w.now, report: &r})
	c.Report(w.now, r)
}

func (w *world) send(to int, r switchover.Report) {
	if len(w.inFlight) == maxInFlight {
		w.inFlight = w.inFlight[1:]
	}
	w.inFlight = append(w.inFlight, message{to, r})
}

// step runs one step of a coordinator and returns the round of its poll, if any.
func (w *world) step(c *coordinator) (round uint64) {
	a := c.Step(w.now, w.at())
	state, known := c.log.state()
	if !known && a != (switchover.Actions{}) {
		w.t.Fatalf("a coordinator without a loaded state returns %+v", a)
	}
	behind := ""
	for _, m := range c.log.members() {
		if m.Up && !switchover.Is1X(m.Version) && !c.log.hasApplied(m, state.Epoch) {
			behind = m.ID
		}
	}
	switch {
	case a.Settled != nil && (behind != "" || c.settled > state.Epoch):
		w.t.Fatalf("epoch %d is settled, but %q has not applied it; settled before: %v", state.Epoch, behind, c.settled > state.Epoch)
	case a.Settled != nil:
		c.settled = state.Epoch + 1
	case a.Remind && behind == "":
		w.t.Fatalf("reminder although all have applied epoch %d", state.Epoch)
	}
	if a.Poll != 0 {
		c.log = append(c.log, entry{at: w.now, poll: a.Poll})
	}
	w.decided(c, a.Commit, false)
	return a.Poll
}

// hasApplied reports whether a member's latest report says that it has applied a decision.
func (d eventLog) hasApplied(m switchover.Member, epoch uint64) bool {
	present, hasApplied := false, false
	for _, e := range d {
		switch {
		case e.members != nil:
			member := find(e.members, m.ID)
			if present = member != nil && member.Process == m.Process; !present {
				hasApplied = false
			}
		case e.report != nil && present && e.report.Node == m.ID && e.report.Process == m.Process:
			hasApplied = e.report.Applied.Epoch >= epoch // the latest report counts
		}
	}
	return hasApplied
}

// decided checks a decision against the coordinator's inputs, and a switch against the nodes'
// actual responses.
func (w *world) decided(c *coordinator, s *switchover.State, operator bool) {
	if s == nil {
		return
	}
	if why := c.log.mayDecide(w.now, *s, operator); why != "" {
		w.t.Fatalf("decided %+v, but %s", *s, why)
	}
	before, _ := c.log.state()
	if s.Mode == switchover.V2 && before.Mode == switchover.V1 {
		for _, m := range c.log.members() {
			i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.id == m.ID && n.processID() == m.Process })
			if i < 0 {
				continue // it has died since, so its response is lost
			}
			if epoch, ok := w.nodes[i].confirmed[c.log.lastPoll()]; !ok || epoch != before.Epoch {
				w.t.Fatalf("decided %+v, but %s has not confirmed readiness at epoch %d", *s, m.ID, before.Epoch)
			}
		}
	}
	c.log = append(c.log, entry{at: w.now, decided: s})
	w.writes = append(w.writes, &write{by: c, version: c.version, state: *s})
}

// try writes a decision if the store has the preceding version.
func (w *world) try(x *write) {
	x.tried = true
	if x.version != uint64(len(w.history)-1) {
		w.seen.rejected++
		return
	}
	x.written = true
	before := w.store()
	w.history = append(w.history, x.state)
	if x.responded {
		w.seen.lateWrites++
	}
	switch {
	case x.state.Epoch != before.Epoch+1:
		w.t.Fatalf("epoch %d was followed by %d", before.Epoch, x.state.Epoch)
	case before.Closed() && (!x.state.Closed() || x.state.Mode != switchover.V2):
		w.t.Fatalf("%+v was opened again: %+v", before, x.state)
	case x.state.Mode == switchover.V1 && x.state.Closed():
		w.t.Fatalf("%+v is invalid", x.state)
	case x.state.Closed() && before.Mode == switchover.V1:
		w.seen.closedAtFirstDecision++
	case x.state.Closed():
		w.seen.closes++
	case x.state.Mode == switchover.V2:
		w.seen.switches++
	default:
		w.seen.downgrades++
	}
}

// respond reports to a coordinator that its write failed; if falseFailure is set, it does so even
// if the write succeeded. A success is not reported: the coordinator reads it from the store.
func (w *world) respond(x *write, falseFailure bool) {
	x.responded = true
	if x.written && !falseFailure || !slices.Contains(w.coordinators[:], x.by) {
		return
	}
	if x.written {
		w.seen.falseFailures++
	}
	x.by.log = append(x.by.log, entry{at: w.now, failed: true})
	x.by.Failed(w.now)
}

func (w *world) dropFinished() {
	w.writes = slices.DeleteFunc(w.writes, func(x *write) bool { return x.responded && x.tried })
}

// poll sends a coordinator's poll to the nodes and puts their responses in flight.
func (w *world) poll(c *coordinator, round uint64) {
	for _, n := range w.nodes {
		if round != 0 && n.votes() {
			w.send(slices.Index(w.coordinators[:], c), w.report(n, round))
		}
	}
}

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
