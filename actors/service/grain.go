package service

import (
	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/naming"
	"nactor/internal/naming/service"
)

// ServiceGrain is the actor of one service. It owns the service's v1 and v2 state and is its only
// writer in the cluster.
//
// A message activates it (activation.go). It executes commands one at a time (execute.go), commits
// what must be durable (commit.go), and publishes the changes: to readers on this node, then to the
// other nodes, then to the caller (publish.go). When it has been idle for a while it passivates,
// and leaves a checkpoint and a reminder. After a panic its supervisor restarts it (supervisor.go).
type ServiceGrain struct {
	// state has the service in both data models. The one that serves is kept; the other is derived
	// from it. See [ServiceGrain.V1] and [ServiceGrain.V2].
	state    service.Service
	revision *naming.Revision // of the stored records that the state includes
	loaded   bool

	lastRemoval  naming.Instant // no instance has been removed or mirrored after it
	lastReminder naming.Instant
	repairs      int // writes to the data model that does not serve, as reported to the host

	work // in progress

	host        *Host
	*entry      // in the directory: the identity, and what outlasts passivation
	*activation // what outlasts a restart
}

// V1 returns the service in the data model of Nacos 1.x, or nil if that model does not have it.
func (g *ServiceGrain) V1() *naming.View { return g.state.ViewIn(naming.V1, g.host.doubleWrite.Load()) }

// V2 returns the service in the data model of Nacos 2.0, or nil if that model does not have it.
func (g *ServiceGrain) V2() *naming.View { return g.state.ViewIn(naming.V2, g.host.doubleWrite.Load()) }

// work is what a grain has begun. It does not passivate before that is done.
type work struct {
	call   *call          // being executed
	task   task           // being run
	events []naming.Event // buffer for the events of a step

	changes []naming.Registration // not published yet
	held    []*call               // get their responses once the changes are published
	since   int                   // messages since the oldest change

	batch            // not submitted to the store yet
	commit   *commit // in flight, or nil
	queue    []*call // durable commands that wait for it
	reloaded bool    // the state was reloaded and lacks the batch or the commit

	leaving *leave // waits for the commit in flight
}

// done reports whether nothing is left to do.
func (w *work) done() bool {
	return len(w.changes)+len(w.held)+len(w.queue) == 0 && !w.writes() && w.leaving == nil
}

// writes reports whether a write is being collected or is in flight.
func (w *work) writes() bool { return w.commit != nil || !w.batch.empty() }

// task is a message to a grain other than a client's command.
type task interface {
	run(*ServiceGrain)
	// fail responds in place of run when the grain has panicked.
	fail(*ServiceGrain, error)
}

// Receive implements actor.Actor.
func (g *ServiceGrain) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *call:
		g.call = m
		_, beat := m.cmd.(naming.Beat)
		g.touch(!beat)
		g.load()
		g.take(m)
	case task:
		g.pending.Add(-1)
		g.task = m
		g.load()
		m.run(g)
		g.task = nil
	case *actor.Restarting:
		g.restarting()
		return
	default:
		return
	}
	g.reportRepairs()
	g.flush()
	if g.done() {
		g.since, g.reloaded = 0, false
	}
	if g.retire() || g.passivate() {
		ctx.Stop(ctx.Self())
		return
	}
	g.schedule()
}

// load restores the state from the checkpoint and the replica. It runs for the first message, not
// for actor.Started, so that a panic here costs one restart for each message and is no crash loop.
func (g *ServiceGrain) load() {
	if g.loaded || g.moved {
		return
	}
	g.state, g.loaded = g.checkpoint.Restore(g.key), true
	g.reload()
	g.checkpoint = service.Checkpoint{}
	g.idleAt = g.host.cfg.Clock.Now().Add(g.idleTime)
	g.flush()
}

// reload makes the state what the replica has. Unpublished changes are published first;
// uncommitted ones are missing from the state until they are committed.
func (g *ServiceGrain) reload() {
	if len(g.changes) > 0 {
		g.publish()
	}
	g.reloaded = g.writes()
	g.revision = g.host.cfg.Views.StoredRevision(g.key) // before the view, which may only be newer
	view := g.host.cfg.Views.View(g.key)
	now := g.host.cfg.Clock.Now()
	g.lastRemoval = now // another node may have removed an instance
	g.state.Sync(now, g.host.serves(g.entry), view)
	if view != nil && !g.reloaded {
		for _, addr := range view.Surplus {
			g.collect([]naming.Record{{Kind: naming.RecordInstance, Key: view.Key, Addr: addr, Delete: true}}, nil)
		}
	}
	g.watch(view)
}

// watch starts or updates the health checks of a view's persistent instances.
func (g *ServiceGrain) watch(v *naming.View) {
	if !g.moved {
		g.host.watch(g.key, v)
	}
}

// touch counts a message. If keep is set, it also postpones passivation.
func (g *ServiceGrain) touch(keep bool) {
	now := g.host.cfg.Clock.Now()
	if g.count(now); keep {
		g.idleAt = now.Add(g.idleTime)
	}
}

// schedule sets the reminder for the next timeout, or for passivation if that comes first.
func (g *ServiceGrain) schedule() {
	due, ok := g.state.Deadline()
	if !g.idle() && (!ok || g.idleAt < due) {
		due, ok = g.idleAt, true
	}
	if ok && !g.moved {
		g.host.reminders(g.entry).set(g.entry, max(due, g.lastReminder.Add(reminderGap)))
	}
}

// idle reports whether the grain has waited long enough for another command.
func (g *ServiceGrain) idle() bool { return g.idleTime == 0 || g.lastReminder >= g.idleAt }

// reminder is the message for a deadline that has come: an instance may have timed out.
type reminder struct{}

func (reminder) run(g *ServiceGrain) {
	now := g.host.cfg.Clock.Now()
	g.lastReminder = now
	if deadline, ok := g.state.Deadline(); !ok || deadline > now || g.moved || !g.host.cfg.CanCheckHealth(g.key) {
		return
	}
	if !g.writes() && g.host.cfg.Views.StoredRevision(g.key).Version() != g.revision.Version() {
		g.reload() // a service in the same slot was written: the store would reject what the tick removes
	}
	g.mergeBeats()
	before := len(g.changes) + len(g.records)
	if g.step(nil, naming.Tick{}); len(g.changes)+len(g.records) > before {
		g.count(now)
	}
}
func (reminder) fail(*ServiceGrain, error) {}

// passivate reports whether the grain is idle and has left a checkpoint. It must stop then.
func (g *ServiceGrain) passivate() bool {
	if !g.idle() || g.moved || !g.done() || g.state.Repairs() > 0 {
		return false
	}
	now := g.host.cfg.Clock.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending.Load() > 0 {
		return false
	}
	view := g.host.cfg.Views.View(g.key)
	g.watch(view) // it may be newer than the state
	g.checkpoint = g.state.Checkpoint(now, view)
	g.host.deactivate(g.entry)
	if !g.host.review(g.entry) {
		g.host.reminders(g.entry).set(g.entry, now.Add(reminderGap))
	}
	return true
}

// retire reports whether the service has left this node's directory, because it has moved or has
// no instances and nothing to wait for. The grain must stop then.
func (g *ServiceGrain) retire() bool {
	_, waits := g.state.Deadline()
	unused := g.state.Len() == 0 && g.state.Repairs() == 0 && len(g.changes) == 0 && !g.writes() && (!waits || !g.state.Exists())
	if !g.moved && !unused || !g.entry.close() {
		return false
	}
	g.work = work{}
	g.mu.Lock()
	g.host.deactivate(g.entry)
	g.mu.Unlock()
	g.host.remove(g.entry)
	if g.wanted {
		g.host.Changed(g.key)
	}
	return true
}
