package service

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/errdefs"
)

// restartBackoff is how long a restarted grain waits before it loads its state, unless a message
// comes first.
const restartBackoff = time.Second

// supervisor is the strategy of the guardian of all service grains: one for one, always restart.
// Proto.Actor's own strategies stop an actor that fails too often. That would drop its mailbox, and
// its instances would never expire.
type supervisor struct{ host *Host }

// HandleFailure implements actor.SupervisorStrategy. The mailbox calls it while it recovers, so the
// stack is that of the panic.
func (s supervisor) HandleFailure(
	_ *actor.ActorSystem, guardian actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, reason, _ any,
) {
	s.host.restarts.Add(1)
	s.host.cfg.Logger.Error("service failed and is restarted", "pid", child.Id, "panic", reason, "stack", string(debug.Stack()))
	guardian.RestartChildren(child)
}

// restarting handles the last message of a grain that has panicked. It fails the requests in
// progress, which are not retried, and saves a checkpoint for the restarted grain. If it panics
// itself it is called again, so each step first clears what it uses.
func (g *ServiceGrain) restarting() {
	g.entry.restarts.Add(1)
	lost, state, loaded := g.work, g.state, g.loaded
	g.work, g.loaded = work{}, false

	err := fmt.Errorf("service %s failed on this request and was restarted; see the log of its node for the cause", g.entry.key)
	if c := lost.call; c != nil {
		c.err = err
		g.reply(c)
	}
	if lost.task != nil {
		lost.task.fail(g, err)
	}
	g.failCalls(slices.Concat(lost.awaitingPublish, lost.writers, lost.queue))
	if lost.leaving != nil {
		lost.leaving.fail(g, err)
	}
	if g.activation.stopping {
		g.host.system.Root.Stop(g.activation.pid)
		return
	}
	now := g.host.cfg.Clock.Now()
	g.host.repairs.set(g.entry.key, Repair{})
	g.host.reminders(g.entry).set(g.entry, now.Add(restartBackoff))
	if loaded {
		g.entry.checkpoint = state.Checkpoint(now, g.host.cfg.Views.View(g.entry.key))
	}
}

// failCalls responds to calls whose outcome was lost in a restart.
func (g *ServiceGrain) failCalls(calls []*call) {
	for _, c := range calls {
		c.err = errdefs.Unavailable("service %s was restarted before it could respond; try again", g.entry.key)
		g.reply(c)
	}
}
