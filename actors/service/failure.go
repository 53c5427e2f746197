package service

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"nactor/internal/naming"
)

// restartPause is how long a grain that has failed waits before it begins again, unless a message comes before.
const restartPause = time.Second

// contain keeps a panic to this grain: whoever waits for it is told, and it begins again from what readers are shown.
// The command that did it is not tried again.
//
// A supervisor would count the failures of an actor, which serves many services in turn, and drop its mailbox in the end.
func (g *grain) contain() {
	r := recover()
	if r == nil {
		return
	}
	g.host.restarts.Add(1)
	g.host.cfg.Logger.Error("service failed and is restarted", "service", g.key.String(), "panic", r, "stack", string(debug.Stack()))
	lost := g.work
	g.disarm()
	g.memory, g.work = memory{moved: g.moved, wanted: g.wanted}, work{}
	g.host.repairs.set(g.key, Repair{})
	g.alarm = g.alarms().set(g.host.cfg.Clock.Now().Add(restartPause), g.handle)

	err := fmt.Errorf("service %s failed at this request and was restarted: %v", g.key, r)
	if c := lost.call; c != nil {
		c.err = err
		g.reply(c)
	}
	if lost.task != nil {
		lost.task.fail(g, err)
	}
	g.disappoint(slices.Concat(lost.held, lost.writers, lost.queue))
	if lost.leaving != nil {
		lost.leaving.fail(g, err)
	}
}

// disappoint answers calls whose outcome the grain has forgotten.
func (g *grain) disappoint(calls []*call) {
	for _, c := range calls {
		c.err = naming.Unavailable("service %s was restarted before it could answer; try again", g.key)
		g.reply(c)
	}
}
