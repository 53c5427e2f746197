package service

import (
	"runtime"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"

	"nactor/internal/naming"
)

// Kind is the cluster kind of [ServiceGrain]. The identity of one is [naming.Key.String].
const Kind = "service"

const (
	// IdleTime is how long a grain stays active after its last command.
	IdleTime = 10 * time.Second
	// MaxIdle bounds the memory of idle grains. One that is activated beyond it, as when a million
	// services register at once, passivates as soon as its work is done.
	MaxIdle = 16_384
	// largeService is the number of instances from which a grain always stays for IdleTime. Its
	// activation costs a pass over them, and its memory is small beside theirs.
	largeService = 256
)

// activation is a grain from its spawn to its stop. It outlasts restarts.
type activation struct {
	pid      *actor.PID
	idleTime time.Duration  // 0: it passivates as soon as its work is done
	idleAt   naming.Instant // when it passivates, unless another command comes

	stopping bool // it has passivated or retired
	writing  int  // pending calls that wait for a commit
	moved    bool // another node owns the service: commands are rejected
	wanted   bool // the service has moved back: it needs a new entry once this one is closed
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
	e, err := h.hold(key)
	if err != nil {
		return nil
	}
	pid := h.activate(e, true)
	if pid == nil {
		return nil
	}
	if h.system.Root.Send(pid, keepActive{}); e.pending.Load() < 0 {
		return nil // it has retired at once: the service has no instances
	}
	return pid
}

// keepActive keeps a grain active for the caller of [Host.Lookup], who is about to use its PID.
type keepActive struct{}

func (keepActive) run(g *ServiceGrain) {
	g.idleTime = IdleTime
	g.touch(true)
}
func (keepActive) fail(*ServiceGrain, error) {}

// hold returns the entry of a service, created if necessary, with one more message announced.
func (h *Host) hold(key naming.Key) (*entry, error) {
	for e := h.directory.find(key); ; e = nil {
		if e == nil {
			e = h.directory.add(key)
		}
		switch pending, ok := e.announce(); {
		case !ok:
			runtime.Gosched() // it is being removed
		case pending > maxPending:
			e.pending.Add(-1)
			return nil, naming.Unavailable("service %s is overloaded: %d requests are waiting; try again later", key.Grouped(), maxPending)
		default:
			return e, nil
		}
	}
}

// send sends an announced message to a grain, activating it if it is passivated. It returns false,
// and withdraws the announcement, if the service cannot run on this node.
func (h *Host) send(e *entry, message any) bool {
	_, command := message.(*call)
	pid := h.activate(e, command)
	if pid != nil {
		h.system.Root.Send(pid, message)
	}
	return pid != nil
}

// post announces and sends a task, even to an overloaded grain. It returns false if the entry is
// closed.
func (h *Host) post(e *entry, t task) bool {
	_, ok := e.announce()
	return ok && h.send(e, t)
}

// activate returns the PID for an announced message, or nil. Set stay if more commands are likely.
func (h *Host) activate(e *entry, stay bool) *actor.PID {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !h.admit(e) {
		return nil
	}
	if e.active == nil {
		a := &activation{}
		v := e.checkpoint.View()
		if n := h.activations.Add(1); stay && n <= MaxIdle || v != nil && len(v.Instances) >= largeService {
			a.idleTime = IdleTime
		}
		// As Proto.Actor's own activator does, bind a copy of the kind's props to the identity.
		props := *h.props
		props.Configure(actor.WithProducer(func() actor.Actor { return &ServiceGrain{host: h, entry: e, activation: a} }))
		a.pid = h.supervised.SpawnPrefix(&props, Kind+":"+e.key.String())
		e.active = a
	}
	return e.active.pid
}

// deactivate forgets the activation of a grain that is about to stop. e.mu is held.
func (h *Host) deactivate(e *entry) {
	e.active.stopping, e.active = true, nil
	h.activations.Add(-1)
}

// admit reports whether a service may run on this node. If not, it withdraws the announced
// message. e.mu is held.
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
	defer h.directory.drop(e) // also after a panic: senders wait for it
	h.reminders(e).cancel(e)
	h.repairs.set(e.key, Repair{})
	h.watch(e.key, nil)
}

// notify sends an announced task to an active grain. A passivated one is activated for it only if
// it has work to do.
func (h *Host) notify(e *entry, t task) {
	if h.needsGrain(e) {
		h.send(e, t)
	}
}

// needsGrain reports whether an announced task is to be sent. If not, it is withdrawn.
func (h *Host) needsGrain(e *entry) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !h.admit(e) {
		return false
	}
	if e.active != nil {
		return true
	}
	e.pending.Add(-1) // so that review can close the entry
	if h.review(e) {
		return false
	}
	_, ok := e.announce()
	return ok
}

// review syncs the checkpoint of a passivated service with the replica and sets its next reminder.
// It returns false if the service has work to do now and needs its grain. e.mu is held.
func (h *Host) review(e *entry) (ok bool) {
	defer func() {
		if r := recover(); r != nil { // the grain will hit it again, under its supervisor
			h.cfg.Logger.Error("passivated service could not be checked", "service", e.key.String(), "panic", r)
		}
	}()
	now, view := h.cfg.Clock.Now(), h.cfg.Views.View(e.key)
	if view != nil && len(view.Surplus) > 0 {
		return false
	}
	if view != e.checkpoint.View() {
		e.checkpoint = e.checkpoint.Sync(now, view)
		h.watch(e.key, view)
	}
	switch due, waits := e.checkpoint.Deadline(h.env(now)); {
	case waits && due <= now && h.cfg.CanCheckHealth(e.key):
		return false
	case waits:
		h.reminders(e).set(e, max(due, now.Add(reminderGap)))
	case (view == nil || len(view.Instances) == 0) && e.close():
		h.remove(e)
	default:
		h.reminders(e).cancel(e)
	}
	return true
}
