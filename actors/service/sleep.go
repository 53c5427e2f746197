package service

import "github.com/asynkron/protoactor-go/actor"

// Nearly all services do nothing nearly all the time. So a grain has an actor only while it is awake: from a message on
// until it has nothing left to do. Then the actor waits for the next service that wakes.

// maxIdle is how many actors wait. More are needed only while as many services wait for the disk.
const maxIdle = 256

// send sends a message that was announced to the grain, which is woken if it sleeps. False: it cannot live here; the
// message is taken back.
func (h *Host) send(to *handle, message any) bool {
	pid := h.wake(to)
	if pid == nil {
		return false
	}
	h.system.Root.Send(pid, message)
	return true
}

// wake returns the actor of a service for a message that was announced. nil: the service is another node's, or this node has
// stopped.
//
// The owner is looked up after the handle was made. So a service that moves meanwhile is either refused here, or found by
// [Host.Passivate].
func (h *Host) wake(to *handle) *actor.PID {
	to.mu.Lock()
	defer to.mu.Unlock()
	if to.placed = to.placed || h.cfg.Owns(to.part); !to.placed || h.system.IsStopped() {
		to.pending.Add(-1)
		if !to.placed && to.retire() { // under the lock: else the service may have come here meanwhile
			h.handles.drop(to)
		}
		return nil
	}
	if to.awake == nil {
		select {
		case to.awake = <-h.idle:
		default:
			to.awake = h.spawn()
		}
		to.awake.handle = to
	}
	return to.awake.pid
}

// spawn returns one more actor, which is no service's yet.
func (h *Host) spawn() *grain {
	g := &grain{host: h}
	g.pid = h.system.Root.SpawnPrefix(actor.PropsFromProducer(func() actor.Actor { return g }, actor.WithMailbox(newMailbox)), Kind)
	return g
}

// sleep lets go of the actor, unless a message is on its way to it. When this returns, g may work for another service.
func (g *grain) sleep() {
	of := g.handle
	of.mu.Lock()
	idle := of.pending.Load() <= 0
	if idle {
		of.awake, g.handle = nil, nil
	}
	of.mu.Unlock()
	if !idle {
		return
	}
	select {
	case g.host.idle <- g:
	default:
		g.host.system.Root.Stop(g.pid)
	}
}
