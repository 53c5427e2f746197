package service

import (
	"cmp"
	"runtime"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Kind is the cluster kind of [ServiceGrain]. The identity of one is [naming.Key.String].
const Kind = "service"

const (
	// IdleTime is how long a grain stays active after its last command.
	IdleTime = 10 * time.Second
	// MaxIdle bounds the memory of idle grains. Once this many are active, as when a million
	// services register at once, further grains passivate as soon as their work is done.
	MaxIdle = 16_384
	// largeService is the number of instances from which a grain stays active for IdleTime
	// regardless of MaxIdle. Activating it takes a pass over all instances, and the grain needs
	// little memory compared with them.
	largeService = 256
)

// activation is the state of a grain from its spawn to its stop. It survives restarts.
type activation struct {
	pid      *actor.PID
	props    actor.Props
	idleTime time.Duration  // 0 to passivate as soon as its work is done
	idleAt   naming.Instant // when it passivates, unless another command comes

	stopping   bool // it has passivated or retired
	committing int  // pending calls that wait for a commit
	moved      bool // another node owns the service: commands are rejected
	movedBack  bool // the service has moved back: it needs a new entry once this one is closed
}

// Kind returns the kind to register with the cluster. [Host.Lookup] resolves its identities.
func (h *Host) Kind() *pacluster.Kind { return &pacluster.Kind{Kind: Kind, Props: h.props} }

// Lookup returns the PID of a service's grain, which it activates if it is passivated; nil if
// this node does not host the service. The cluster's IdentityLookup delegates to it, so that there is one
// directory. Commands use the same directory by key, which saves building the identity.
func (h *Host) Lookup(identity string) *actor.PID {
	key, ok := naming.ParseIdentity(identity)
	if !ok {
		return nil
	}
	e, err := h.reserve(key)
	if err != nil {
		return nil
	}
	pid := h.activate(e, true)
	if pid == nil {
		return nil
	}
	h.system.Root.Send(pid, keepActive{})
	if e.pending.Load() < 0 {
		return nil // the grain retired immediately: the service has no instances
	}
	return pid
}

// keepActive keeps a grain active for the caller of [Host.Lookup], who is about to use its PID.
type keepActive struct{}

func (keepActive) fail(*ServiceGrain, error) {}

// reserve returns the entry of a service, created if necessary, and reserves a mailbox slot in it
// for one message; see [entry.reserveSlot]. It returns an error if the service is overloaded.
func (h *Host) reserve(key naming.Key) (*entry, error) {
	for e := h.directory.find(key); ; e = nil {
		if e == nil {
			e = h.directory.add(key)
		}
		switch pending, ok := e.reserveSlot(); {
		case !ok:
			runtime.Gosched() // the entry is being removed
		case pending > maxPending:
			e.pending.Add(-1)
			return nil, errdefs.Unavailable("service %s is overloaded: %d requests are waiting; try again later", key.Grouped(), maxPending)
		default:
			return e, nil
		}
	}
}

// send sends a message whose slot is reserved, and activates the grain if it is passivated. It
// returns false, and releases the slot, if the service cannot run on this node.
func (h *Host) send(e *entry, message any) bool {
	_, command := message.(*call)
	pid := h.activate(e, command)
	if pid != nil {
		h.system.Root.Send(pid, message)
	}
	return pid != nil
}

// post reserves a slot and sends a task, even to an overloaded grain. It returns false if the entry
// is closed.
func (h *Host) post(e *entry, t task) bool {
	_, ok := e.reserveSlot()
	return ok && h.send(e, t)
}

// tell sends a task to a grain if it is active, and reports whether it did. e may be nil.
func (h *Host) tell(e *entry, t task) bool {
	if e == nil {
		return false
	}
	e.mu.Lock()
	a, ok := e.active, false
	if a != nil {
		_, ok = e.reserveSlot()
	}
	e.mu.Unlock()
	if ok {
		h.system.Root.Send(a.pid, t)
	}
	return ok
}

// activate returns the PID of a grain, which it spawns if necessary, or nil if the service cannot
// run on this node. The caller has reserved a slot. Set keep if more commands are likely, to keep
// the grain active for IdleTime.
func (h *Host) activate(e *entry, keep bool) *actor.PID {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !h.admit(e) {
		return nil
	}
	if e.active == nil {
		a := &activation{props: *h.props}
		v := e.checkpoint.View()
		if n := h.activations.Add(1); keep && n <= int64(cmp.Or(h.cfg.MaxIdle, MaxIdle)) || v != nil && len(v.Instances) >= largeService {
			a.idleTime = IdleTime
		}
		// As Proto.Actor's own activator does, bind a copy of the kind's props to the identity.
		a.props.Configure(actor.WithProducer(func() actor.Actor { return &ServiceGrain{host: h, entry: e, activation: a} }))
		a.pid = h.supervised.SpawnPrefix(&a.props, Kind+":"+e.key.String())
		e.active = a
	}
	return e.active.pid
}

// deactivate forgets the activation of a grain that is about to stop. e.mu is held.
func (h *Host) deactivate(e *entry) {
	e.active.stopping, e.active = true, nil
	h.activations.Add(-1)
}

// admit reports whether a service may run on this node. If not, it releases the caller's slot. e.mu
// is held.
//
// Ownership is checked after the entry was created. So a service that moves meanwhile is either
// rejected here, or found by [Host.Release].
func (h *Host) admit(e *entry) bool {
	if e.owned = e.owned || h.cfg.Owns(int(e.partition)); e.owned && !h.system.IsStopped() {
		return true
	}
	e.pending.Add(-1)
	if !e.owned && e.close() { // under the lock, or the service could move to this node meanwhile
		h.directory.drop(e)
	}
	return false
}

// remove takes a closed entry out of the directory.
func (h *Host) remove(e *entry) {
	defer h.directory.drop(e) // even after a panic, because reserve spins until then
	h.reminders(e).cancel(e)
	h.endRepair(e.key)
	h.updateHealthChecks(e.key, nil)
}

// notify sends a task, whose slot is reserved, to an active grain. A passivated grain is activated
// only if it has work to do.
func (h *Host) notify(e *entry, t task) {
	if h.needsGrain(e) {
		h.send(e, t)
	}
}

// needsGrain reports whether notify must send its task. If not, it releases the slot.
func (h *Host) needsGrain(e *entry) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !h.admit(e) {
		return false
	}
	if e.active != nil {
		return true
	}
	e.pending.Add(-1) // so that checkPassivated can close the entry
	if h.checkPassivated(e) {
		return false
	}
	_, ok := e.reserveSlot()
	return ok
}

// checkPassivated syncs the checkpoint of a passivated service with the replica and sets its next
// reminder. It returns false if the service has work to do now and needs its grain. e.mu is held.
func (h *Host) checkPassivated(e *entry) (ok bool) {
	defer func() {
		if r := recover(); r != nil { // the grain will panic too, under its supervisor
			h.cfg.Logger.Error("passivated service could not be checked", "service", e.key.String(), "panic", r)
		}
	}()
	now, view := h.cfg.Clock.Now(), h.cfg.Views.View(e.key)
	if view != e.checkpoint.View() {
		e.checkpoint = e.checkpoint.Sync(now, view)
		h.updateHealthChecks(e.key, view)
	}
	switch due, hasDeadline := e.checkpoint.Deadline(h.env(now)); {
	case hasUnsavedHealth(view):
		return false
	case hasDeadline && due <= now && h.cfg.CanCheckHealth(e.key):
		return false
	case hasDeadline:
		h.reminders(e).set(e, max(due, now.Add(reminderGap)))
	case (view == nil || len(view.Instances) == 0) && e.close():
		h.remove(e)
	default:
		h.reminders(e).cancel(e)
	}
	return true
}
