package replica

import (
	"iter"
	"maps"
	"math/bits"
	"slices"

	"nactor/internal/naming"
)

// Sum returns a digest of the instances that are listed in a partition: two nodes that list the
// same registrations, with the same verdicts, have the same sum.
func (s *Views) Sum(partition int) uint64 {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	return sh.sum
}

// sum is an instance's share of its partition's sum. A persistent one has a share once it was
// judged: the rest of it is in the store.
func sum(in *naming.Instance) uint64 {
	if in.Judged == 0 {
		return 0
	}
	h := naming.Hash(in.IP, in.Cluster)
	h ^= uint64(in.Port)<<32 ^ uint64(in.Version.Node) ^ bits.RotateLeft64(in.Version.Time, 17) ^ bits.RotateLeft64(in.Judged, 43)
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

// Known returns all that is known of the instances of a partition, by service: those that are
// listed, and those that have ended not long ago.
func (s *Views) Known(partition int) map[naming.Key][]naming.Registration {
	sh := &s.shards[partition]
	sh.RLock()
	defer sh.RUnlock()
	return known(maps.All(sh.entries), len(sh.entries))
}

// TakeChanged is [Views.Known] for the services that have changed since it was called last; for all of them the first
// time, after very many changes, or if all is set. It forgets what it has told, so there can be only one caller.
func (s *Views) TakeChanged(partition int, all bool) map[naming.Key][]naming.Registration {
	sh := &s.shards[partition]
	sh.Lock()
	changed := sh.changed
	all = all || !sh.noting
	sh.changed, sh.noting = nil, true
	sh.round++
	sh.Unlock()
	// Readers need not wait for the copy. What changes before it is made is told again next time.
	if all {
		return s.Known(partition)
	}
	if len(changed) == 0 {
		return nil
	}
	sh.RLock()
	defer sh.RUnlock()
	return known(func(yield func(naming.Key, *entry) bool) {
		for _, key := range changed {
			if e := sh.entries[key]; e != nil && !yield(key, e) {
				return
			}
		}
	}, len(changed))
}

// note notes a change for [Views.TakeChanged]. If nobody calls that while services come and go, the list would grow without
// end. So it is dropped when it is longer than there are services, and the next call returns all of them.
func (sh *shard) note(key naming.Key, e *entry) {
	switch {
	case !sh.noting || e.noted == sh.round:
	case len(sh.changed) > len(sh.entries):
		sh.changed, sh.noting = nil, false
	default:
		sh.changed, e.noted = append(sh.changed, key), sh.round
	}
}

// known returns what is known of some services, which are n at most. The shard is locked.
func known(entries iter.Seq2[naming.Key, *entry], n int) map[naming.Key][]naming.Registration {
	out := make(map[naming.Key][]naming.Registration, n)
	for key, e := range entries {
		all := append([]naming.Registration(nil), e.ended...)
		if e.view != nil {
			all = slices.Grow(all, len(e.view.Instances))
			for _, in := range e.view.Instances {
				if in.Judged != 0 {
					all = append(all, in.Registration())
				}
			}
		}
		if len(all) > 0 {
			out[key] = all
		}
	}
	return out
}

// Held returns what is known of an ephemeral instance; false: nothing.
func (s *Views) Held(key naming.Key, addr naming.Addr) (naming.Registration, bool) {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	e := sh.entries[key]
	if e == nil {
		return naming.Registration{}, false
	}
	r := naming.Registration{Addr: addr, Ephemeral: true}
	if e.view != nil {
		if in := find(e.view.Instances, e.view.Structure, r); in != nil {
			return in.Registration(), true
		}
	}
	if i := e.find(sh.serves(), r); i >= 0 {
		return e.ended[i], true
	}
	return naming.Registration{}, false
}
