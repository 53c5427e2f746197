package service

import (
	"slices"

	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// Count is the number of services and instances in one data model.
type Count struct{ Services, Ephemeral, Persistent int }

// countOf counts the instances of a view, which may be nil.
func countOf(v *naming.View) (c Count) {
	if v == nil {
		return c
	}
	c.Services = 1
	for _, in := range v.Registered() {
		if in.Ephemeral {
			c.Ephemeral++
		} else {
			c.Persistent++
		}
	}
	return c
}

func (c Count) instances() int { return c.Ephemeral + c.Persistent }

func (c *Count) add(o Count) {
	c.Services, c.Ephemeral, c.Persistent = c.Services+o.Services, c.Ephemeral+o.Ephemeral, c.Persistent+o.Persistent
}

// Census counts the contents of both data models, as this node sees them.
type Census struct {
	V1, V2           Count
	OwnedV1, OwnedV2 Count    // the part that this node owns
	OnlyV1, OnlyV2   []string // services in only one model, as namespace##group@@service; at most maxOnly each
	EphemeralV2      int      // number of services
	PersistentV2     int
}

// maxOnly limits the lists of services that only one data model has.
const maxOnly = 100

// Census counts services and instances. repaired has the repairs of all nodes, as [Host.Repaired]
// returns them. own reports whether this node owns a service.
func (h *Host) Census(repaired map[naming.Key]*naming.View, own func(naming.Key) bool) Census {
	var c Census
	layout := h.Layout()
	add := func(key naming.Key, v *naming.View) {
		var views [3]*naming.View // by data model
		for _, s := range []naming.DataModel{naming.V1, naming.V2} {
			if r, ok := repaired[key]; ok && s != layout.Serves {
				views[s] = r
			} else if layout.Has(s) {
				views[s] = v.As(s)
			}
		}
		v1, v2 := countOf(views[naming.V1]), countOf(views[naming.V2])
		c.V1.add(v1)
		c.V2.add(v2)
		if own(key) {
			c.OwnedV1.add(v1)
			c.OwnedV2.add(v2)
		}
		if v2.Services > 0 && views[naming.V2].Ephemeral() {
			c.EphemeralV2 += v2.Services
		} else {
			c.PersistentV2 += v2.Services
		}
		if layout.DoubleWrite && v1.Services > v2.Services {
			c.OnlyV1 = append(c.OnlyV1, switchover.ServiceName(key))
		}
		if layout.DoubleWrite && v2.Services > v1.Services {
			c.OnlyV2 = append(c.OnlyV2, switchover.ServiceName(key))
		}
	}
	for p := range naming.Partitions {
		for _, v := range h.cfg.Views.Partition(p) {
			add(v.Key, v)
		}
	}
	for key := range repaired {
		if h.cfg.Views.View(key) == nil {
			add(key, nil)
		}
	}
	for _, names := range []*[]string{&c.OnlyV1, &c.OnlyV2} {
		slices.Sort(*names)
		*names = (*names)[:min(maxOnly, len(*names))]
	}
	return c
}
