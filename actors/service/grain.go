package service

import (
	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

// ServiceGrain is the actor of one service. It owns the service's v1 and v2 state, and executes all
// commands for it. docs/architecture.md lists what bypasses it.
//
// A message activates it (activation.go). It executes commands one at a time (execute.go), commits
// what must be durable (commit.go), and publishes the changes: to readers on this node, then to the
// other nodes, then to the caller (publish.go). When it has been idle for a while it passivates,
// and leaves a checkpoint and a reminder. After a panic its supervisor restarts it (supervisor.go).
type ServiceGrain struct {
	host       *Host
	entry      *entry      // the identity: it survives passivation, and other goroutines share it
	activation *activation // from spawn to stop: it survives a restart

	// The other fields belong to this instance of the actor. A restart resets them.

	// state has the service in both data models. Only the serving model is stored; the other is
	// derived from it. See [ServiceGrain.V1] and [ServiceGrain.V2].
	state    fsm.Service
	revision *naming.Revision // of the stored records that the state includes
	loaded   bool

	lastRemoval  naming.Instant // latest time at which an instance may have been removed or mirrored
	lastReminder naming.Instant
	repairs      int // Writes of the last [Repair] reported to the host

	work // in progress
	healthWriter
}

// V1 returns the service in the data model of Nacos 1.x, or nil if that model does not have it.
func (g *ServiceGrain) V1() *naming.View { return g.state.ViewIn(naming.V1, g.host.acceptsRepairs()) }

// V2 returns the service in the data model of Nacos 2.0, or nil if that model does not have it.
func (g *ServiceGrain) V2() *naming.View { return g.state.ViewIn(naming.V2, g.host.acceptsRepairs()) }

// Receive implements actor.Actor. It never blocks.
func (g *ServiceGrain) Receive(ctx actor.Context) {
	message := ctx.Message()
	if !g.begin(message) {
		return
	}
	switch m := message.(type) {
	case *call: // a client's command: register, deregister, update, ...
		g.dispatch(m)
	case *beats: // heartbeats that have had their response
		g.applyBeats(m.list)
	case reminder: // an instance may have timed out
		g.checkTimeouts()

	case switchDataModel: // the cluster has switched to 2.0, or back to 1.x
		g.convert()
	case closeDoubleWrite: // the data model that does not serve is given up
		g.dropOtherModel()
	case read: // ver=v1 or ver=v2
		m.respond(g.viewIn(m.DataModel), nil)

	case *replicated: // the other nodes have what a write waited for
		g.replicated(m)
	case *committed: // the store has decided a write
		g.committed(m)
	case changed: // another node or the store has changed the replica
		g.changed()
	case *leave: // the service moves to another node
		g.leave(m)

	case *inspect: // nactor actors
		m.reply <- g.describe()
	case keepActive: // the cluster's identity lookup has handed out the PID
		g.activation.idleTime = IdleTime
		g.touch(true)
	}
	g.task = nil

	g.reportRepairs()
	g.flush()
	g.saveHealth()
	if g.done() {
		g.sinceFlush, g.reloaded = 0, false
	}
	if g.retire() || g.passivate() {
		ctx.Stop(ctx.Self())
		return
	}
	g.schedule()
}

// work is a grain's work in progress. The grain does not passivate until it is done.
type work struct {
	call   *call          // being executed
	task   task           // being run
	events []naming.Event // buffer for the events of a step

	changes         []naming.Registration // not published yet
	awaitingPublish []*call               // calls to respond to once changes is published
	sinceFlush      int                   // messages handled since the oldest unflushed change

	batch            // not submitted to the store yet
	commit   *commit // in flight, or nil
	queue    []*call // durable commands that wait for the commit
	reloaded bool    // the state was reloaded and lacks the batch or the commit

	leaving *leave // waits for the commit in flight
}

// done reports whether nothing is left to do.
func (w *work) done() bool {
	return len(w.changes)+len(w.awaitingPublish)+len(w.queue) == 0 && !w.hasPendingWrite() && w.leaving == nil
}

// hasPendingWrite reports whether a write is being collected or is in flight.
func (w *work) hasPendingWrite() bool { return w.commit != nil || !w.batch.empty() }

// task is a message to a grain other than a client's command.
type task interface {
	// fail responds to it when the grain has panicked.
	fail(*ServiceGrain, error)
}

// begin notes a message as in progress, so that a restart can fail it, and loads the state. It
// returns false for the messages of the actor's life cycle.
func (g *ServiceGrain) begin(message any) bool {
	switch m := message.(type) {
	case *call:
		g.call = m
		_, beat := m.cmd.(naming.Beat)
		g.touch(!beat)
	case task:
		g.entry.pending.Add(-1)
		g.task = m
	case *actor.Restarting:
		g.restarting()
		return false
	default:
		return false
	}
	g.load()
	return true
}

// load restores the state from the checkpoint and the replica. It runs for the first message, not
// for actor.Started, so that a panic here causes one restart for each message instead of a crash
// loop.
func (g *ServiceGrain) load() {
	if g.loaded || g.activation.moved {
		return
	}
	g.state = g.entry.checkpoint.Restore(g.entry.key)
	g.loaded = true
	g.reload()
	g.entry.checkpoint = fsm.Checkpoint{}
	g.activation.idleAt = g.host.cfg.Clock.Now().Add(g.activation.idleTime)
	g.flush()
}

// reload replaces the state with that of the replica. Unpublished changes are published first;
// uncommitted ones are missing from the state until they are committed.
func (g *ServiceGrain) reload() {
	if len(g.changes) > 0 {
		g.publish()
	}
	g.reloaded = g.hasPendingWrite()
	g.revision = g.host.cfg.Views.StoredRevision(g.entry.key) // read first: the view must not be older than the revision
	view := g.host.cfg.Views.View(g.entry.key)
	now := g.host.cfg.Clock.Now()
	g.lastRemoval = now // another node may have removed an instance
	g.state.Sync(now, g.host.servingModel(g.entry), view)
	g.updateHealthChecks(view)
}

// updateHealthChecks starts or updates the health checks of a view's persistent instances.
func (g *ServiceGrain) updateHealthChecks(v *naming.View) {
	if !g.activation.moved {
		g.host.updateHealthChecks(g.entry.key, v)
		g.unsaved = hasUnsavedHealth(v)
	}
}

// touch counts a message. If keep is set, it also postpones passivation.
func (g *ServiceGrain) touch(keep bool) {
	now := g.host.cfg.Clock.Now()
	g.entry.countMessage(now)
	if keep {
		g.activation.idleAt = now.Add(g.activation.idleTime)
	}
}

// schedule sets the reminder for the next timeout, or for passivation if that comes first.
func (g *ServiceGrain) schedule() {
	due, ok := g.state.Deadline()
	if !g.idle() && (!ok || g.activation.idleAt < due) {
		due, ok = g.activation.idleAt, true
	}
	if ok && !g.activation.moved {
		g.host.reminders(g.entry).set(g.entry, max(due, g.lastReminder.Add(reminderGap)))
	}
}

// idle reports whether the grain has waited long enough for another command.
func (g *ServiceGrain) idle() bool {
	return g.activation.idleTime == 0 || g.lastReminder >= g.activation.idleAt
}

// reminder is the message for a deadline that has passed: an instance may have timed out.
type reminder struct{}

func (reminder) fail(*ServiceGrain, error) {}

func (g *ServiceGrain) checkTimeouts() {
	now := g.host.cfg.Clock.Now()
	g.lastReminder = now
	deadline, ok := g.state.Deadline()
	due := ok && deadline <= now
	if !due || g.activation.moved || !g.host.cfg.CanCheckHealth(g.entry.key) {
		return
	}
	if !g.hasPendingWrite() && g.host.cfg.Views.StoredRevision(g.entry.key).Version() != g.revision.Version() {
		g.reload() // a service that shares the revision was written, so the tick's removals would conflict
	}
	g.mergeBeats()
	before := len(g.changes) + len(g.records)
	g.step(nil, naming.Tick{})
	if len(g.changes)+len(g.records) > before {
		g.entry.countMessage(now)
		g.entry.nextTurn.Store(int64(now.Add(g.host.takeTurn(now))))
	}
}

// passivate saves a checkpoint and deactivates the grain if it is idle. If it returns true, the
// grain must stop.
func (g *ServiceGrain) passivate() bool {
	if !g.idle() || g.activation.moved || !g.done() || g.unsaved || g.state.Repairs() > 0 {
		return false
	}
	now := g.host.cfg.Clock.Now()
	g.entry.mu.Lock()
	defer g.entry.mu.Unlock()
	if g.entry.pending.Load() > 0 {
		return false
	}
	view := g.host.cfg.Views.View(g.entry.key)
	g.updateHealthChecks(view) // it may be newer than the state
	g.entry.checkpoint = g.state.Checkpoint(now, view)
	g.host.deactivate(g.entry)
	if !g.host.checkPassivated(g.entry) {
		g.host.reminders(g.entry).set(g.entry, now.Add(reminderGap))
	}
	return true
}

// retire removes the service from this node's directory if it has moved, or has no instances and no
// pending deadline. If it returns true, the grain must stop.
func (g *ServiceGrain) retire() bool {
	_, hasDeadline := g.state.Deadline()
	empty := g.state.Len() == 0 && g.state.Repairs() == 0
	writing := len(g.changes) > 0 || g.hasPendingWrite()
	awaitsDeadline := hasDeadline && g.state.Exists()
	inUse := !empty || writing || awaitsDeadline
	if inUse && !g.activation.moved {
		return false
	}
	if !g.entry.close() { // a message is in flight
		return false
	}
	g.work = work{}
	g.entry.mu.Lock()
	g.host.deactivate(g.entry)
	g.entry.mu.Unlock()
	g.host.remove(g.entry)
	if g.activation.movedBack {
		g.host.Changed(g.entry.key)
	}
	return true
}
