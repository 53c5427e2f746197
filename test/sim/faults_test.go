package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// fault is a named, temporary fault. run returns when the fault has ended.
type fault struct {
	name string
	run  func(*world) string // returns a description of what it did
}

// faults are used by all random runs.
var faults = slices.Concat(nodeFaults, networkFaults)

var nodeFaults = []fault{
	{"kill and restart", (*world).killRestart},
	{"leave and join", (*world).leaveJoin},
	{"pause", (*world).pause},
}

var networkFaults = []fault{
	{"partition", (*world).isolate},
	{"flapping link", (*world).flap},
	{"loss", (*world).loss},
	{"one way", (*world).oneWay},
	{"reset connections", (*world).reset},
	{"slow network", (*world).slow},
}

// repeatedFaults find what a recovery has forgotten to reset.
var repeatedFaults = []fault{{"the same fault twice", (*world).twice}}

func (w *world) twice() string {
	f := w.anyFault(faults)
	w.victim = w.anyNode()
	defer func() { w.victim = "" }()
	first := f.run(w)
	time.Sleep(w.randDuration(5*time.Second, 45*time.Second))
	return fmt.Sprintf("%s: %s, then %s", f.name, first, f.run(w))
}

// anyVictim returns the node that a fault hits.
func (w *world) anyVictim() string { return cmp.Or(w.victim, w.anyNode()) }

func (w *world) anyFault(of []fault) fault { return of[w.rand.IntN(len(of))] }

// anyNode returns the name of a random node.
func (w *world) anyNode() string { return w.names[w.rand.IntN(len(w.names))] }

func (w *world) randDuration(low, high time.Duration) time.Duration {
	if w.maxSpan > 0 {
		low, high = min(low, w.maxSpan/2), min(high, w.maxSpan)
	}
	return low + time.Duration(w.rand.Int64N(int64(high-low)))
}

// others returns the names of all other nodes.
func (w *world) others(name string) []string {
	var out []string
	for _, n := range w.names {
		if n != name {
			out = append(out, n)
		}
	}
	return out
}

// restart boots a node again and waits until it is serving.
func (w *world) restart(name string) {
	w.recordEvent()
	w.start(name)
	if w.healed != nil {
		<-w.healed // it may be cut off until then
	}
	w.within(30*time.Second, name+" is serving again", func() bool { return w.node(name).serving() })
	w.recordEvent()
}

func (w *world) killRestart() string {
	name, down := w.anyVictim(), w.randDuration(10*time.Millisecond, 30*time.Second)
	if w.rand.IntN(3) == 0 {
		down = w.randDuration(time.Millisecond, time.Second)
	}
	w.recordEvent()
	if w.rand.IntN(2) == 0 {
		w.trace("crash %s", name)
		w.node(name).host.Crash()
	}
	w.kill(name)
	time.Sleep(down)
	w.restart(name)
	return fmt.Sprintf("%s down for %v", name, down)
}

func (w *world) isolate() string {
	name, d := w.anyVictim(), w.randDuration(5*time.Second, time.Minute)
	buffered := w.chooseBuffering()
	w.trace("isolate %s for %v, messages buffered: %v", name, d, buffered)
	w.net.Partition([]string{name}, w.others(name))
	w.begin(partitioned, name)
	w.healAfter(d)
	return fmt.Sprintf("%s isolated for %v", name, d)
}

// chooseBuffering randomly decides whether the next partition buffers messages or drops them.
func (w *world) chooseBuffering() bool {
	buffered := w.rand.IntN(2) == 0
	w.net.BufferDuringCuts(buffered)
	return buffered
}

func (w *world) flap() string {
	a := w.anyVictim()
	b := w.others(a)[w.rand.IntN(len(w.names)-1)]
	times := 3 + w.rand.IntN(10)
	w.trace("link %s-%s flaps, messages buffered: %v", a, b, w.chooseBuffering())
	for range times {
		w.begin(linkCut, "")
		w.net.Cut(a, b)
		time.Sleep(w.randDuration(200*time.Millisecond, 6*time.Second))
		w.net.Restore(a, b)
		w.end(linkCut)
		time.Sleep(w.randDuration(200*time.Millisecond, 3*time.Second))
	}
	w.trace("link %s-%s is stable", a, b)
	return fmt.Sprintf("%s-%s, %d times", a, b, times)
}

func (w *world) leaveJoin() string {
	name, away := w.anyVictim(), w.randDuration(time.Second, 30*time.Second)
	w.trace("%s leaves", name)
	w.recordEvent()
	w.node(name).leave()
	w.recordEvent()
	time.Sleep(away)
	w.restart(name)
	return fmt.Sprintf("%s away for %v", name, away)
}

func (w *world) pause() string {
	name, d := w.anyVictim(), w.randDuration(500*time.Millisecond, 40*time.Second)
	w.trace("pause %s for %v", name, d)
	w.pauseNode(w.node(name))
	time.Sleep(d)
	w.trace("resume %s", name)
	w.resumeNode(w.node(name))
	return fmt.Sprintf("%s for %v", name, d)
}

func (w *world) loss() string {
	rate, d := 0.05+0.25*w.rand.Float64(), w.randDuration(5*time.Second, time.Minute)
	w.trace("drop %.0f %% of messages for %v", 100*rate, d)
	w.net.Drop(rate)
	w.begin(lossy, "")
	w.healAfter(d)
	return fmt.Sprintf("%.0f %% for %v", 100*rate, d)
}

func (w *world) oneWay() string {
	from := w.anyVictim()
	to := w.others(from)[w.rand.IntN(len(w.names)-1)]
	d := w.randDuration(5*time.Second, 40*time.Second)
	w.trace("block messages from %s to %s for %v, messages buffered: %v", from, to, d, w.chooseBuffering())
	w.net.CutOneWay(from, to)
	w.begin(linkCut, "")
	w.healAfter(d)
	return fmt.Sprintf("%s to %s for %v", from, to, d)
}

func (w *world) reset() string {
	a := w.anyVictim()
	b := w.others(a)[w.rand.IntN(len(w.names)-1)]
	times := 1 + w.rand.IntN(5)
	w.trace("reset connections between %s and %s", a, b)
	for range times {
		w.net.Break(a, b)
		w.recordEvent()
		time.Sleep(w.randDuration(10*time.Millisecond, 2*time.Second))
	}
	return fmt.Sprintf("%s-%s, %d times", a, b, times)
}

func (w *world) slow() string {
	base, d := w.randDuration(5*time.Millisecond, 100*time.Millisecond), w.randDuration(10*time.Second, time.Minute)
	w.trace("add %v of latency", base)
	w.net.Delay(base, base)
	w.begin(slowed, "")
	time.Sleep(d)
	w.net.Delay(200*time.Microsecond, 0)
	w.end(slowed)
	w.trace("restore normal latency")
	return fmt.Sprintf("%v for %v", base, d)
}
