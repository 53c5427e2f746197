package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/naming"
	"nactor/internal/naming/service"
	"nactor/internal/naming/switchover"
)

// Layout returns what the services of this node go by.
func (h *Host) Layout() naming.Layout {
	return naming.Layout{Serves: h.cfg.Views.Structure(), DoubleWrite: h.doubleWrite.Load()}
}

// Relayout has all services go by a layout. Readers are shown it when it returns; a grain follows with its
// next step.
func (h *Host) Relayout(to naming.Layout) {
	h.doubleWrite.Store(to.DoubleWrite)
	behind := h.cfg.Views.Reshape(to.Serving())
	for _, key := range slices.AppendSeq(behind, maps.Keys(h.repairs.all())) {
		if e := h.directory.find(key); e != nil {
			h.post(e, changed{})
		}
	}
}

// serves returns the structure by which readers are shown a service.
func (h *Host) serves(e *entry) naming.Structure { return h.cfg.Views.Serves(int(e.partition)) }

// derive returns a view in a data model; nil: that model is not kept.
func (h *Host) derive(v *naming.View, x naming.Structure) *naming.View {
	if !h.Layout().Keeps(x) {
		return nil
	}
	return v.As(x)
}

// Repair is what an operator has done to the state of a service that does not serve.
type Repair struct {
	Writes      int // 0: it was not written to
	Held        Count
	Differences []string
}

// repairs has those that last, by service.
type repairs struct {
	mu sync.Mutex
	by map[naming.Key]Repair
}

func (r *repairs) set(key naming.Key, to Repair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if to.Writes == 0 {
		delete(r.by, key)
		return
	}
	if r.by == nil {
		r.by = map[naming.Key]Repair{}
	}
	r.by[key] = to
}

func (r *repairs) has(key naming.Key) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.by[key].Writes > 0
}

// all returns a copy: grains wait for the lock.
func (r *repairs) all() map[naming.Key]Repair {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.by)
}

// reportRepairs tells the node when an operator has repaired the service, and when that has ended.
func (g *ServiceGrain) reportRepairs() {
	n := g.state.Repairs()
	if n == g.repairs {
		return
	}
	g.repairs = n
	differs := g.state.Differences()
	g.host.repairs.set(g.key, Repair{
		Writes: n, Differences: differs[:min(maxDifferences, len(differs))],
		Held: countOf(g.state.ViewIn(g.state.Structure().Other(), true)),
	})
}

const (
	maxDifferences = 5  // of a service that are told
	maxDiffering   = 10 // services that are named
)

// Differing returns how many services of this node differ between the structures, because an operator
// wrote to one of the two alone, and the first of them by name.
func (h *Host) Differing() (int, []switchover.Differing) {
	var out []switchover.Differing
	for key, r := range h.repairs.all() {
		text := fmt.Sprintf("an operator wrote to one structure alone; the double write puts it right within %v", service.RepairTime)
		out = append(out, switchover.Differing{Service: upgradeName(key), Differences: append([]string{text}, r.Differences...)})
	}
	slices.SortFunc(out, func(a, b switchover.Differing) int { return cmp.Compare(a.Service, b.Service) })
	return len(out), out[:min(maxDiffering, len(out))]
}

// upgradeName is how Nacos's upgrade metrics name a service.
func upgradeName(key naming.Key) string {
	return key.Namespace + "##" + key.Grouped()
}
