package replica

import (
	"slices"

	"nactor/internal/naming"
)

// Nodes of 0.2.0 know only one registration for each address, and no late instances. While the
// cluster has such a node, all replicas hold the same as it does, or their digests would differ.

// Legacy reports whether the cluster has a node that does not support publications.
func (s *Views) Legacy() bool { return s.legacy.Load() }

// SetLegacy sets [Views.Legacy]. When that becomes true, publications are converted to registrations
// by address, so that a node that was rolled back finds them all in its initial sync. It returns the
// services that changed. The other direction needs no conversion: connections publish again.
func (s *Views) SetLegacy(legacy bool) (changed []naming.Key) {
	if s.legacy.Swap(legacy) == legacy {
		return nil
	}
	s.leases.changes.Add(1)
	for p := 0; legacy && p < naming.Partitions; p++ {
		for _, v := range s.Partition(p) {
			if len(v.Publications) > 0 || slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return in.Late }) {
				m := s.begin(v.Key)
				m.convert()
				m.commit()
				changed = append(changed, v.Key)
			}
		}
	}
	return changed
}

// convert replaces the publications of a service with registrations of their listed instances. All
// nodes do that at the same time, and get the same result.
func (m *merger) convert() {
	var all []naming.Registration
	for _, in := range m.view.All() {
		if in.Late {
			all = append(all, withoutLate(in.Registration()))
		}
	}
	for _, in := range m.view.Instances {
		if !in.Published() {
			continue
		}
		r := byAddress(in.Base())
		if _, current, _ := m.lookup(r); current.Version.Compare(r.Version) >= 0 {
			r.Version = current.Version.Next()
			r.HealthTime = r.Version.Time
		}
		all = append(all, r)
	}
	for _, p := range m.view.Publications {
		m.replace(p, p.Withdrawal())
	}
	for _, r := range m.latest(all) {
		listed, _, _ := m.lookup(r)
		m.accept(listed, r)
	}
}

// toLegacy converts registrations from a node that does not yet know, or no longer believes, that
// the cluster has an older node.
func (m *merger) toLegacy(all []naming.Registration) []naming.Registration {
	if !slices.ContainsFunc(all, func(r naming.Registration) bool { return r.Publication != nil || r.Health == naming.Late }) {
		return all
	}
	m.Diverged = true
	var out []naming.Registration
	for _, r := range all {
		p := r.Publication
		if p == nil {
			out = append(out, withoutLate(r))
			continue
		}
		for _, in := range p.Instances {
			out = append(out, byAddress(in))
		}
		for _, in := range m.view.All() {
			if !in.Published() && in.Client.Same(p.Client) && in.Version.Compare(p.Version) <= 0 &&
				len(naming.AtHost(p.Instances, in.IP, in.Port)) == 0 {
				tombstone, _ := naming.Event{Kind: naming.InstanceDeregistered, Instance: in}.Registration()
				tombstone.RemovedAt = m.now
				out = append(out, tombstone)
			}
		}
	}
	return out
}

// byAddress returns an instance of a publication as a registration of its own.
func byAddress(published *naming.Instance) naming.Registration {
	in := *published
	in.Ordinal, in.Clock = 0, &naming.BeatClock{}
	return in.Registration()
}

func withoutLate(r naming.Registration) naming.Registration {
	if r.Health == naming.Late {
		r.Health, r.SilentSince = naming.Healthy, 0
	}
	return r
}
