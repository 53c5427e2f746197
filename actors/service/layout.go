package service

import "nactor/internal/naming"

// Layout returns the serving data model and whether double write is on.
func (h *Host) Layout() naming.Layout {
	return naming.Layout{Serves: h.cfg.Views.DataModel(), DoubleWrite: h.doubleWrite.Load()}
}

// SetLayout switches all services to a layout. Readers see it when SetLayout returns. Each active
// grain then gets one message, and a passivated one loads the new layout when it is activated.
func (h *Host) SetLayout(to naming.Layout) {
	from := h.Layout()
	h.doubleWrite.Store(to.DoubleWrite)
	h.cfg.Views.SetDataModel(to.Serving())
	switch {
	case h.activations.Load() == 0:
	case from.Serving() != to.Serving():
		go h.broadcast(switchDataModel{})
	case from.DoubleWrite && !to.DoubleWrite:
		go h.broadcast(closeDoubleWrite{})
	}
}

// broadcast sends a task to the active grains. They run one by one on the caller's goroutine, so
// even [MaxIdle] of them take one core at most.
func (h *Host) broadcast(t task) {
	for _, e := range h.directory.all() {
		h.tell(e, t)
	}
}

// The messages of an upgrade carry no layout. The grain reads the current one, so a message that a
// later decision has overtaken does no harm.
type (
	switchDataModel  struct{}
	closeDoubleWrite struct{}
)

func (switchDataModel) fail(*ServiceGrain, error)  {}
func (closeDoubleWrite) fail(*ServiceGrain, error) {}

// unconverted reports whether the state is in another data model than the one that serves.
func (g *ServiceGrain) unconverted() bool { return g.state.DataModel() != g.host.servingModel(g.entry) }

// convert puts the state under the rules of the serving data model.
func (g *ServiceGrain) convert() {
	if g.unconverted() && !g.moved {
		g.reload()
	}
}

// dropOtherModel discards the data model that does not serve. It is stored only during a [Repair].
func (g *ServiceGrain) dropOtherModel() {
	if g.state.Repairs() > 0 && !g.moved {
		g.reload()
	}
}

// read is a call with a [naming.Inspect]. It does not count as activity.
type read struct{ *call }

func (m read) fail(_ *ServiceGrain, err error) { m.respond(nil, err) }

func (m read) model() naming.DataModel { return m.cmd.(naming.Inspect).DataModel }

func (m read) respond(v *naming.View, err error) {
	m.result.View, m.err = v, err
	m.complete()
}

// read has an active grain respond to m, or else the replica. It activates no grain.
func (h *Host) read(key naming.Key, m read) {
	if !h.cfg.Owns(key.Partition()) {
		m.respond(nil, ErrMoved)
	} else if !h.tell(h.directory.find(key), m) {
		m.respond(h.published(key, m.model()), nil)
	}
}

func (g *ServiceGrain) read(m read) {
	g.convert()
	switch {
	case g.moved:
		m.respond(nil, ErrMoved)
	case g.hasPendingWrite() && g.state.Repairs() == 0: // the state has what the store may yet reject
		m.respond(g.host.published(g.key, m.model()), nil)
	case m.model() == naming.V1:
		m.respond(g.V1(), nil)
	default:
		m.respond(g.V2(), nil)
	}
}

// published returns a service of the replica in a data model, or nil if that cannot be read.
func (h *Host) published(key naming.Key, x naming.DataModel) *naming.View {
	if !h.acceptsRepairs() && x != h.cfg.Views.DataModel() {
		return nil
	}
	return h.cfg.Views.View(key).As(x)
}

// servingModel returns the data model in which readers see a service.
func (h *Host) servingModel(e *entry) naming.DataModel { return h.cfg.Views.Serves(int(e.partition)) }

// derive converts a view to a data model. It returns nil if that model is not maintained.
func (h *Host) derive(v *naming.View, x naming.DataModel) *naming.View {
	if !h.Layout().Has(x) {
		return nil
	}
	return v.As(x)
}

// acceptsRepairs reports whether the non-serving data model can be read and written through this
// node's grains. A node that runs as 1.x offers no v2 itself, but owns services for nodes that do.
func (h *Host) acceptsRepairs() bool {
	return h.doubleWrite.Load() || !h.cfg.Standalone && h.cfg.Views.DataModel() == naming.V1
}

// Twins returns the twins in the whole registry.
func (h *Host) Twins() []naming.Twins { return h.cfg.Views.Twins() }

// Empty reports whether the registry has no service.
func (h *Host) Empty() bool { return h.cfg.Views.Counts().Services == 0 }
