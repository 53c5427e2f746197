package service

import (
	"slices"

	"nactor/internal/naming"
)

// Count is what one structure holds.
type Count struct{ Services, Ephemeral, Persistent int }

// countOf returns what a view holds; nil is nothing.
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

// Census is what the two structures hold, as this node sees it.
type Census struct {
	One, Two     Count
	Own1, Own2   Count    // of them, the services that live here
	Only1, Only2 []string // services that one structure alone has: namespace##group@@service; at most maxOnly of each
	Ephemeral2   int      // services
	Persistent2  int
}

// maxOnly bounds how many services are named that only one structure has.
const maxOnly = 100

// Census counts. own reports whether a service belongs to this node.
func (h *Host) Census(own func(naming.Key) bool) Census {
	var c Census
	layout, repairs := h.Layout(), h.repairs.all()
	add := func(key naming.Key, v *naming.View) {
		var held [3]Count // by structure
		for _, s := range []naming.Structure{naming.V1, naming.V2} {
			if r, repaired := repairs[key]; repaired && s != layout.Serves {
				held[s] = r.Held
			} else if layout.Keeps(s) {
				held[s] = countOf(v.As(s))
			}
		}
		one, two := held[naming.V1], held[naming.V2]
		c.One.add(one)
		c.Two.add(two)
		if own(key) {
			c.Own1.add(one)
			c.Own2.add(two)
		}
		if v != nil && v.Ephemeral() {
			c.Ephemeral2 += two.Services
		} else {
			c.Persistent2 += two.Services
		}
		if layout.DoubleWrite && one.Services > two.Services {
			c.Only1 = append(c.Only1, upgradeName(key))
		}
		if layout.DoubleWrite && two.Services > one.Services {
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

// Exceptions returns the services of this node that are not in both structures: those that x lacks, and those
// that only x has.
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
