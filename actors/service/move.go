package service

import (
	"sync"

	"nactor/internal/naming"
)

// follow makes the state what readers are shown. What was not published yet is published first;
// what was not written down yet is lost from the state until it is.
func (g *grain) follow() {
	if len(g.changes) > 0 {
		g.publish()
	}
	g.followed = g.writes()
	g.revision = g.host.cfg.Views.Stored(g.key) // before the view, which may only be newer
	view := g.host.cfg.Views.View(g.key)
	g.ended = g.host.cfg.Clock.Now() // it may have: another node has changed something
	g.state.Follow(g.ended, g.host.serves(g.handle), view)
	if view != nil && !g.followed {
		for _, addr := range view.Surplus {
			g.collect([]naming.Record{{Kind: naming.RecordInstance, Key: view.Key, Addr: addr, Delete: true}}, nil)
		}
	}
	g.watch(view)
}

// catchUp tells a grain that readers are shown something that it has not made.
type catchUp struct{}

func (catchUp) run(g *grain) {
	if g.moved || g.leaving != nil {
		g.wanted = true
		return
	}
	g.follow()
}
func (catchUp) fail(*grain, error) {}

// Changed tells that another node, or the store, has changed a service that belongs to this one. Its
// grain is activated if it is not: somebody has to look after the instances.
func (h *Host) Changed(key naming.Key) { h.post(key, catchUp{}) }

// Activate takes over the services of a partition that need somebody to look after them: those
// that have instances, those that will go because they are empty.
func (h *Host) Activate(partition int) {
	for _, v := range h.cfg.Views.Partition(partition) {
		if len(v.Instances) > 0 || v.Meta == nil || len(v.Overlays) > 0 {
			h.post(v.Key, catchUp{})
		}
	}
}

// passivate has a grain leave this node. done is called once it has published all, or has failed; perhaps twice.
type passivate struct{ done func() }

func (m *passivate) run(g *grain) {
	if g.moved || g.leaving != nil {
		m.done()
		return
	}
	if g.leaving = m; g.commit == nil {
		g.depart()
	}
}

func (m *passivate) fail(g *grain, _ error) {
	g.moved = true
	m.done()
}

// Passivate has the services of a partition leave this node. done is called once all have.
func (h *Host) Passivate(partition int, done func()) {
	active := h.handles.partition(partition)
	one := countdown(len(active), done)
	for _, g := range active {
		if !h.ask(g, &passivate{sync.OnceFunc(one)}) {
			one()
		}
	}
}

// depart ends this grain's part in the service. What was carried out is published; what was not
// written down is for the next owner to do.
func (g *grain) depart() {
	if len(g.changes) > 0 {
		g.publish()
	}
	g.moved = true
	for _, c := range append(g.writers, g.queue...) {
		c.result, c.err = naming.Result{}, ErrMoved
		g.reply(c)
	}
	g.batch, g.queue = batch{}, nil
	g.disarm()
	g.listen()
	var heard []Heard
	for _, in := range g.state.Instances() {
		if in.Ephemeral && in.Clock.Heard() != 0 {
			heard = append(heard, Heard{in.Addr(), in.Clock.Heard()})
		}
	}
	if len(heard) > 0 {
		g.host.cfg.Forward(g.key, heard)
	}
	g.leaving.done()
	g.leaving = nil
}
