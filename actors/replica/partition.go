package replica

import (
	"maps"
	"math/bits"
	"slices"

	"nactor/internal/naming"
)

// Checksum returns a digest of the listed instances of a partition. It is equal on two nodes that
// list the same registrations with the same health states.
func (s *Views) Checksum(partition int) uint64 {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	return sh.sum
}

// checksum is an instance's term in its partition's checksum. A persistent instance contributes
// only once it has a health timestamp; the store replicates the rest of it.
func checksum(in *naming.Instance) uint64 {
	if in.HealthTime == 0 {
		return 0
	}
	h := naming.Hash(in.IP, in.Cluster)
	h ^= uint64(in.Ordinal)<<48 ^ uint64(in.Port)<<32 ^ uint64(in.Version.Node)
	h ^= bits.RotateLeft64(in.Version.Time, 17) ^ bits.RotateLeft64(in.HealthTime, 43)
	if in.Healthy {
		h++
	}
	h ^= h >> 32
	h *= 0xd6e8feb86659fd93
	return h ^ h>>32
}

// Partition returns the views of a partition, in no particular order.
func (s *Views) Partition(partition int) []*naming.View {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	out := make([]*naming.View, 0, len(sh.entries))
	for _, e := range sh.entries {
		if e.view != nil {
			out = append(out, e.view)
		}
	}
	return out
}

// Connected returns those views of a partition that may have instances registered over a
// connection, or mirrored. It does not visit the others.
func (s *Views) Connected(partition int) (out []*naming.View) {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	for e := range sh.connected {
		if e.view != nil {
			out = append(out, e.view)
		}
	}
	return out
}

// Twins returns the twins of all services, sorted. It visits only services that may have any.
func (s *Views) Twins() (out []naming.Twins) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.RLock()
		views := slices.Collect(maps.Values(sh.sharingHost))
		sh.RUnlock()
		for _, v := range views {
			out = append(out, v.Twins()...)
		}
	}
	slices.SortFunc(out, naming.Twins.Compare)
	return out
}

// indexSharedHosts keeps sh.sharingHost in step with a service's view, which may be nil.
func (sh *shard) indexSharedHosts(key naming.Key, v *naming.View) {
	switch {
	case !v.SharesHost():
		delete(sh.sharingHost, key)
	case sh.sharingHost == nil:
		sh.sharingHost = map[naming.Key]*naming.View{key: v}
	default:
		sh.sharingHost[key] = v
	}
}

// Changes returns a counter that grows with every change to a partition's services. Periodic checks
// use it to skip what they have already seen.
func (s *Views) Changes(partition int) uint64 { return s.shards[partition].changes.Load() }

func (sh *shard) markConnected(e *entry) {
	if sh.connected == nil {
		sh.connected = map[*entry]struct{}{}
	}
	sh.connected[e] = struct{}{}
}

// Registrations returns the listed instances and the tombstones of a partition, by service.
func (s *Views) Registrations(partition int) map[naming.Key][]naming.Registration {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	out := make(map[naming.Key][]naming.Registration, len(sh.entries))
	for key, e := range sh.entries {
		if all := s.appendRegistrations(nil, change{entry: e}); len(all) > 0 {
			out[key] = all
		}
	}
	return out
}

// appendRegistrations appends the tombstones of a service, and those of its registrations that it did not
// have before c. The shard is locked.
func (s *Views) appendRegistrations(all []naming.Registration, c change) []naming.Registration {
	e, v := c.entry, c.entry.view
	all = append(all, e.tombstones...)
	for _, w := range e.withdrawn {
		all = append(all, w.registration())
	}
	if v == nil {
		return all
	}
	all = slices.Grow(all, max(0, len(v.All())-len(c.instances)))
	for in := range added(c.instances, v.All(), (*naming.Instance).Compare) {
		if in.HealthTime != 0 && !in.Published() || s.vouchesFor(v, in) {
			r := in.Registration()
			r.Twin = in.Ephemeral && v.SharesHost() && naming.HasTwin(v.All(), r.Addr, true)
			all = append(all, r)
		}
	}
	byConnection := func(a, b *naming.Publication) int { return a.Client.Compare(b.Client) }
	for p := range added(c.publications, v.Publications, byConnection) {
		r := p.Registration()
		r.SilentSince = s.ProcessLost(p.Client.Node)
		all = append(all, r)
	}
	return all
}

// Lookup returns the registration or tombstone of an ephemeral instance, and whether there is one.
func (s *Views) Lookup(key naming.Key, addr naming.Addr) (naming.Registration, bool) {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	e := sh.entries[key]
	if e == nil {
		return naming.Registration{}, false
	}
	r := naming.Registration{Addr: addr, Ephemeral: true}
	if e.view != nil {
		if in := e.view.DataModel.Lookup(e.view.All(), addr, true); in != nil {
			return in.Registration(), true
		}
	}
	if i := e.findTombstone(sh.servingModel(), r); i >= 0 {
		return e.tombstones[i], true
	}
	return naming.Registration{}, false
}
