package service

import (
	"slices"

	"nactor/internal/naming"
)

// Count is the number of services and instances in one data model.
type Count struct{ Services, Ephemeral, Persistent int }

// countOf counts the instances of a view, which may be nil.
func countOf(v *naming.View) (c Count) {
	if v == nil {
		return c
	}
	c.Services = 1
	for _, in := range v.Instances {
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
	One, Two     Count
	Own1, Own2   Count    // the part that this node owns
	Only1, Only2 []string // services in only one model, as namespace##group@@service; at most maxOnly each
	Ephemeral2   int      // number of services
	Persistent2  int
}

// maxOnly limits the lists of services that only one data model has.
const maxOnly = 100

// Census counts services and instances. own reports whether this node owns a service.
func (h *Host) Census(own func(naming.Key) bool) Census {
	var c Census
	layout, repairs := h.Layout(), h.repairs.all()
	add := func(key naming.Key, v *naming.View) {
		var counts [3]Count // by data model
		for _, s := range []naming.Structure{naming.V1, naming.V2} {
			if r, repaired := repairs[key]; repaired && s != layout.Serves {
				counts[s] = r.Held
			} else if layout.Keeps(s) {
				counts[s] = countOf(v.As(s))
			}
		}
		v1, v2 := counts[naming.V1], counts[naming.V2]
		c.One.add(v1)
		c.Two.add(v2)
		if own(key) {
			c.Own1.add(v1)
			c.Own2.add(v2)
		}
		if v != nil && v.Ephemeral() {
			c.Ephemeral2 += v2.Services
		} else {
			c.Persistent2 += v2.Services
		}
		if layout.DoubleWrite && v1.Services > v2.Services {
			c.Only1 = append(c.Only1, upgradeName(key))
		}
		if layout.DoubleWrite && v2.Services > v1.Services {
			c.Only2 = append(c.Only2, upgradeName(key))
		}
	}
	for p := range naming.Partitions {
		for _, v := range h.cfg.Views.Partition(p) {
			add(v.Key, v)
		}
	}
	for key := range repairs {
		if h.cfg.Views.View(key) == nil {
			add(key, nil)
		}
	}
	for _, names := range []*[]string{&c.Only1, &c.Only2} {
		slices.Sort(*names)
		*names = (*names)[:min(maxOnly, len(*names))]
	}
	return c
}

// Mismatches returns this node's services that exist in only one data model: those that x lacks,
// and those that only x has.
func (h *Host) Exceptions(x naming.Structure) (missing, extra []naming.Key) {
	for key, r := range h.repairs.all() {
		has, other := r.Held.Services > 0, h.cfg.Views.View(key) != nil
		if x == h.cfg.Views.Structure() {
			has, other = other, has
		}
		switch {
		case other && !has:
			missing = append(missing, key)
		case has && !other:
			extra = append(extra, key)
		}
	}
	return missing, extra
}
