package service

import (
	"slices"
	"sync"

	"nactor/internal/naming"
)

// Changed reports that another node, or the store, has changed a service that this node owns.
// A passivated grain stays passivated unless the change leaves it work to do.
func (h *Host) Changed(key naming.Key) {
	if e, err := h.reserve(key); err == nil {
		h.notify(e, changed{})
	}
}

// changed notifies a grain that the replica has a change that the grain did not make.
type changed struct{}

func (changed) fail(*ServiceGrain, error) {}

func (g *ServiceGrain) changed() {
	if g.activation.moved || g.leaving != nil {
		g.activation.movedBack = true
		return
	}
	g.touch(false)
	g.reload()
}

// Adopt takes over the services of a partition that have instances or will expire. Their timeouts
// start now. It sets reminders and activates no grain.
func (h *Host) Adopt(partition int) {
	for _, v := range h.cfg.Views.Partition(partition) {
		if len(v.Instances) > 0 || v.Meta == nil || len(v.Overrides) > 0 {
			h.Changed(v.Key)
		}
	}
}

// RecheckConnections sets reminders for the owned services that have an instance of a lost process.
// While a process is alive, the instances of its connections have none.
func (h *Host) RecheckConnections() {
	lost := func(in *naming.Instance) bool {
		return in.Client != nil && !h.processAlive(in.Client.Node)
	}
	for p := range naming.Partitions {
		if !h.cfg.Owns(p) {
			continue
		}
		for _, v := range h.cfg.Views.Connected(p) {
			if !slices.ContainsFunc(v.All(), lost) {
				continue
			}
			// Unlike Changed, this reaches an overloaded grain too.
			e := h.directory.add(v.Key)
			if _, ok := e.reserveSlot(); ok {
				h.notify(e, changed{})
			}
		}
	}
}

// Release hands the services of a partition over to their next owner, and calls done once all
// have left. Passivated ones leave without an activation.
func (h *Host) Release(partition int, done func()) {
	entries := h.directory.partition(partition)
	released := countdown(len(entries), done)
	for _, e := range entries {
		if h.releasePassivated(e) || !h.post(e, &leave{sync.OnceFunc(released)}) {
			released()
		}
	}
}

func (h *Host) releasePassivated(e *entry) bool {
	e.mu.Lock()
	ok := e.active == nil && e.close()
	e.mu.Unlock()
	if !ok {
		return false
	}
	h.remove(e)
	if v := h.cfg.Views.View(e.key); v != nil {
		h.forwardBeats(e.key, v.All())
	}
	return true
}

// forwardBeats tells the next owner when each instance last sent a heartbeat.
func (h *Host) forwardBeats(key naming.Key, instances []*naming.Instance) {
	var list []Heartbeat
	for _, in := range instances {
		if in.Clock != nil && in.Clock.LastBeat() != 0 {
			list = append(list, Heartbeat{in.Addr(), in.Clock.LastBeat()})
		}
	}
	if len(list) > 0 {
		h.cfg.Forward(key, list)
	}
}

// leave asks a grain to leave this node. done is called once it has published everything or has
// failed, possibly twice.
type leave struct{ done func() }

func (g *ServiceGrain) leave(m *leave) {
	if g.activation.moved || g.leaving != nil {
		m.done()
		return
	}
	g.leaving = m
	if g.commit == nil {
		g.relinquish()
	}
}

func (m *leave) fail(g *ServiceGrain, _ error) {
	g.activation.moved = true
	m.done()
}

// relinquish publishes the executed changes, and rejects the uncommitted calls with [ErrMoved] so
// that they are retried at the next owner.
func (g *ServiceGrain) relinquish() {
	if len(g.changes) > 0 {
		g.publish()
	}
	g.activation.moved = true
	for _, c := range append(g.writers, g.queue...) {
		c.result, c.err = naming.Result{}, ErrMoved
		g.reply(c)
	}
	g.batch, g.queue = batch{}, nil
	g.mergeBeats()
	g.host.forwardBeats(g.entry.key, g.state.Instances())
	g.leaving.done()
	g.leaving = nil
}
