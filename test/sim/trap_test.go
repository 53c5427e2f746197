package sim

import (
	"fmt"
	"time"
)

// trap is a fault that triggers at a fault point of the upgrade.
type trap struct {
	point     string
	action    string           // crash, cut, pause, hold
	victim    string           // "" for the first node to reach the point
	only      func(*node) bool // which nodes trigger it; nil for all
	triggered chan string
}

// holdTime is how long the action "hold" keeps a goroutine at its fault point.
const holdTime = 5 * time.Second

// faultPoints are the fault points of package actors/upgrade.
var faultPoints = []string{
	"upgrade.vote", "upgrade.before-commit", "upgrade.after-commit", "upgrade.mid-broadcast", "upgrade.mid-flip", "upgrade.before-done",
}

// setTrap arms a random fault at a random fault point.
func (w *world) setTrap() *trap {
	t := &trap{point: faultPoints[w.rand.IntN(len(faultPoints))], action: []string{"crash", "crash", "cut", "pause"}[w.rand.IntN(4)], triggered: make(chan string, 1)}
	if w.rand.IntN(3) == 0 {
		t.victim = w.anyNode()
	}
	return w.arm(t)
}

func (w *world) arm(t *trap) *trap {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trap = t
	return t
}

// disarm removes a trap. It returns false if the trap has already triggered.
func (w *world) disarm(t *trap) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.trap != t {
		return false
	}
	w.trap = nil
	return true
}

// onFaultPoint triggers the trap set at a point.
func (n *node) onFaultPoint(point string) {
	w := n.w
	w.mu.Lock()
	t := w.trap
	if t == nil || t.point != point || !n.serving() || n.ctx.Err() != nil || t.only != nil && !t.only(n) {
		w.mu.Unlock()
		return
	}
	w.trap = nil
	victim := n
	if t.victim != "" {
		victim = w.nodes[t.victim]
	}
	w.mu.Unlock()
	w.trace("at %s, %s: %s %s", n.name, point, t.action, victim.name)
	switch t.action {
	case "crash":
		w.recordEvent()
		victim.host.Crash()
	case "cut":
		w.begin(partitioned, victim.name)
		w.net.Partition([]string{victim.name}, w.others(victim.name))
	case "pause":
		w.pauseNode(victim)
	}
	t.triggered <- victim.name
	if t.action == "hold" {
		time.Sleep(holdTime)
	}
}

// release ends the fault of a triggered trap.
func (w *world) release(t *trap, victim string, d time.Duration) string {
	if t.action == "crash" {
		w.kill(victim)
	}
	time.Sleep(d)
	switch t.action {
	case "crash":
		w.restart(victim)
	case "cut":
		w.healAfter(0)
	case "pause":
		w.trace("resume %s", victim)
		w.resumeNode(w.node(victim))
	}
	return fmt.Sprintf("%s of %s at %s for %v", t.action, victim, t.point, d)
}
