package service

import "nactor/internal/naming"

// Layout returns the serving data model and whether double write is on.
func (h *Host) Layout() naming.Layout {
	return naming.Layout{Serves: h.cfg.Views.DataModel(), DoubleWrite: h.doubleWrite.Load()}
}

// SetLayout switches all services to a layout. Readers see it when SetLayout returns; each grain
// adopts it at its next step.
func (h *Host) SetLayout(to naming.Layout) {
	h.doubleWrite.Store(to.DoubleWrite)
	h.cfg.Views.SetDataModel(to.Serving())
	for key := range h.repairs.all() {
		if e := h.directory.find(key); e != nil {
			h.post(e, changed{})
		}
	}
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
