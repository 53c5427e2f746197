package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/naming/switchover"
)

// Repair describes a repair: an operator's direct writes, through Nacos's upgrade API, to a service
// in the data model that is not serving. A repair is not persisted, and clients do not see it. It
// is discarded when the service next changes, or after [fsm.RepairTime].
type Repair struct {
	Writes      int          // 0 if there were none
	View        *naming.View // of the non-serving data model; nil if it lacks the service
	Differences []string
}

// repairs holds the repairs that are still in effect.
type repairs struct {
	mu    sync.Mutex
	byKey map[naming.Key]Repair
}

// set replaces the repair of a service, and returns the previous one.
func (r *repairs) set(key naming.Key, to Repair) (old Repair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old = r.byKey[key]
	if to.Writes == 0 {
		delete(r.byKey, key)
		return old
	}
	if r.byKey == nil {
		r.byKey = map[naming.Key]Repair{}
	}
	r.byKey[key] = to
	return old
}

// all returns a copy, so that callers do not hold a lock that grains need.
func (r *repairs) all() map[naming.Key]Repair {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.byKey)
}

// reportRepairs tells the host when a repair of the service begins, changes or ends.
func (g *ServiceGrain) reportRepairs() {
	n := g.state.Repairs()
	if n == g.repairs {
		return
	}
	g.repairs = n
	if n == 0 {
		g.host.endRepair(g.entry.key)
		return
	}
	differs, other := g.state.Differences(), g.state.DataModel().Other()
	r := Repair{Writes: n, View: g.state.ViewIn(other, true), Differences: differs[:min(maxDifferences, len(differs))]}
	g.host.repairs.set(g.entry.key, r)
	g.host.cfg.Logger.Warn(discardNotice(other), "service", switchover.ServiceName(g.entry.key), "differences", strings.Join(r.Differences, "; "))
}

// endRepair forgets the repair of a service, if it has one.
func (h *Host) endRepair(key naming.Key) {
	if r := h.repairs.set(key, Repair{}); r.Writes > 0 {
		h.cfg.Logger.Warn("discarded writes to the inactive data model: it equals the serving one again",
			"service", switchover.ServiceName(key), "writes", r.Writes, "differences", strings.Join(r.Differences, "; "))
	}
}

func discardNotice(inactive naming.DataModel) string {
	return fmt.Sprintf("a write to the inactive data model %v will be discarded within %v, and no client sees it; to keep it, write with ver=%v",
		inactive, fsm.RepairTime, inactive.Other())
}

// Repaired returns this node's repaired services as the non-serving data model has them. The view is
// nil for a service that was removed there.
func (h *Host) Repaired() map[naming.Key]*naming.View {
	out := map[naming.Key]*naming.View{}
	for key, r := range h.repairs.all() {
		out[key] = r.View
	}
	return out
}

const (
	maxDifferences = 5  // reported for each service
	maxDiffering   = 10 // services reported by name
)

// Differing returns how many of this node's services differ between the data models because an
// operator wrote to only one of them, and the first few by name.
func (h *Host) Differing() (int, []switchover.Differing) {
	var out []switchover.Differing
	for key, r := range h.repairs.all() {
		notice := discardNotice(h.cfg.Views.DataModel().Other())
		out = append(out, switchover.Differing{Service: switchover.ServiceName(key), Differences: append([]string{notice}, r.Differences...)})
	}
	slices.SortFunc(out, func(a, b switchover.Differing) int { return cmp.Compare(a.Service, b.Service) })
	return len(out), out[:min(maxDiffering, len(out))]
}
