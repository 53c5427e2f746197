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
	var m task
	switch {
	case from.Serving() != to.Serving():
		m = switchDataModel{}
	case from.DoubleWrite && !to.DoubleWrite:
		m = closeDoubleWrite{}
	default:
		return
	}
	go func() { // the grains run on it one by one, so even [MaxIdle] of them take one core at most
		for _, e := range h.directory.all() {
			h.tell(e, m)
		}
	}()
}

// The messages of an upgrade carry no layout. The grain reads the current one, so a message that a
// later decision has overtaken does no harm.
type (
	switchDataModel  struct{}
	closeDoubleWrite struct{}
)

func (switchDataModel) fail(*ServiceGrain, error)  {}
func (closeDoubleWrite) fail(*ServiceGrain, error) {}

// convert puts the state under the rules of the serving data model.
func (g *ServiceGrain) convert() {
	if g.state.DataModel() != g.host.servingModel(g.entry) && !g.activation.moved {
		g.reload()
	}
}

// dropOtherModel discards the data model that does not serve. It is stored only during a [Repair].
func (g *ServiceGrain) dropOtherModel() {
	if g.state.Repairs() > 0 && !g.activation.moved {
		g.reload()
	}
}

// read is a call for the service in a data model. It does not count as activity.
type read struct {
	*call
	naming.Inspect
}

func (m read) fail(_ *ServiceGrain, err error) { m.respond(nil, err) }

func (m read) respond(v *naming.View, err error) {
	m.result.View, m.err = v, err
	m.complete()
}

// read has an active grain respond to m, or else the replica. It activates no grain.
func (h *Host) read(key naming.Key, m read) {
	if !h.cfg.Owns(key.Partition()) {
		m.respond(nil, ErrMoved)
	} else if !h.tell(h.directory.find(key), m) {
		m.respond(h.derive(key, m.DataModel), nil)
	}
}

// viewIn returns what a read gets.
func (g *ServiceGrain) viewIn(x naming.DataModel) *naming.View {
	switch g.convert(); {
	case g.activation.moved, g.hasPendingWrite() && g.state.Repairs() == 0: // the state may have what the store will reject
		return g.host.derive(g.entry.key, x)
	case x == naming.V1:
		return g.V1()
	}
	return g.V2()
}

// servingModel returns the data model in which readers see a service.
func (h *Host) servingModel(e *entry) naming.DataModel { return h.cfg.Views.Serves(int(e.partition)) }

// derive returns a service of the replica in a data model, or nil if that model is not maintained.
func (h *Host) derive(key naming.Key, x naming.DataModel) *naming.View {
	if !h.acceptsRepairs() && x != h.cfg.Views.DataModel() {
		return nil
	}
	return h.cfg.Views.View(key).As(x)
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
