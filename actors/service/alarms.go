package service

import (
	"sync"
	"time"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
)

// alarms wake grains at their deadlines. One timer does it for all of them: with one each, a service would take a tenth
// more memory.
type alarms struct {
	now  func() naming.Instant
	wake func(*handle)

	mu    sync.Mutex
	by    *btree.BTreeG[alarm] // time; no two have the same
	timer *time.Timer          // for the first; nil: there has been none
}

type alarm struct {
	at naming.Instant
	of *handle
}

func newAlarms(now func() naming.Instant, wake func(*handle)) *alarms {
	earlier := func(a, b alarm) bool { return a.at < b.at }
	return &alarms{now: now, wake: wake, by: btree.NewBTreeGOptions(earlier, btree.Options{NoLocks: true})}
}

// set has a grain woken, and returns the instant that names the alarm.
func (a *alarms) set(at naming.Instant, of *handle) naming.Instant {
	a.mu.Lock()
	defer a.mu.Unlock()
	for taken := true; taken; {
		if _, taken = a.by.Get(alarm{at: at}); taken {
			at++
		}
	}
	a.by.Set(alarm{at, of})
	if first, _ := a.by.Min(); first.at == at {
		a.wind(at)
	}
	return at
}

// drop takes back the alarm of a grain, unless it has rung: another grain may have one at the same instant since.
func (a *alarms) drop(at naming.Instant, of *handle) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if held, _ := a.by.Get(alarm{at: at}); held.of == of {
		a.by.Delete(held)
	}
	if a.by.Len() == 0 {
		a.timer.Stop()
	}
}

// wind sets the timer.
func (a *alarms) wind(at naming.Instant) {
	after := max(0, at.Since(a.now()))
	if a.timer == nil {
		a.timer = time.AfterFunc(after, a.ring)
		return
	}
	a.timer.Reset(after)
}

func (a *alarms) ring() {
	var due []alarm
	a.mu.Lock()
	now := a.now()
	first, more := a.by.Min()
	for ; more && first.at <= now; first, more = a.by.Min() {
		a.by.PopMin()
		due = append(due, first)
	}
	if more {
		a.wind(first.at)
	}
	a.mu.Unlock()
	for _, d := range due {
		a.wake(d.of)
	}
}

// ring is the message of an alarm.
type ring struct{}

func (ring) run(g *grain) {
	now := g.host.cfg.Clock.Now()
	if g.alarm > now { // another one was set meanwhile, or the clock has gone back: the grain sets a new one before it rests
		g.disarm()
		return
	}
	g.alarm, g.rang = 0, now
	if !g.moved && g.host.cfg.Judges(g.key) {
		if !g.writes() && g.host.cfg.Views.Stored(g.key).Version() != g.revision.Version() {
			g.follow() // a service in the same slot was written: the store would reject what the tick removes
		}
		g.listen()
		g.step(nil, naming.Tick{})
	}
}
func (ring) fail(*grain, error) {}

// ringPause lets time-outs that fall close together be one pass over the instances.
const ringPause = 200 * time.Millisecond

// arm sets the alarm for the next deadline.
func (g *grain) arm() {
	deadline, waits := g.state.Deadline()
	if !waits || g.alarm != 0 && g.alarm <= deadline {
		return
	}
	if g.rang != 0 {
		deadline = max(deadline, g.rang.Add(ringPause))
	}
	g.disarm()
	g.alarm = g.alarms().set(deadline, g.handle)
}

func (g *grain) disarm() {
	if g.alarm != 0 {
		g.alarms().drop(g.alarm, g.handle)
		g.alarm = 0
	}
}

func (g *grain) alarms() *alarms { return g.host.handles.shard(g.part).alarms }
