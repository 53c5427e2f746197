package cluster

import (
	"slices"

	"nactor/internal/naming"
)

// Ring assigns partitions to the ready nodes by rendezvous hashing, so that a node that joins or
// leaves moves only its own share. It is immutable. Nodes that know the same members have equal
// rings.
type Ring struct {
	id    uint64
	ids   []string // sorted
	owner [naming.Partitions]uint16
}

func newRing(ids []string) *Ring {
	slices.Sort(ids)
	r := &Ring{ids: ids, id: uint64(len(ids))}
	seeds := make([]uint64, len(ids))
	for i, id := range ids {
		seeds[i] = naming.Hash(id)
		r.id = naming.Mix(r.id ^ seeds[i])
	}
	for p := range r.owner {
		var best uint64
		for i, seed := range seeds {
			if w := naming.Mix(seed ^ naming.Mix(uint64(p)+1)); i == 0 || w > best {
				best, r.owner[p] = w, uint16(i)
			}
		}
	}
	return r
}

// ID is the same on all nodes with the same ring.
func (r *Ring) ID() uint64 { return r.id }

// Owners returns the node ids that share the partitions, sorted. Do not modify.
func (r *Ring) Owners() []string { return r.ids }

// Owner returns the id of the node that owns a partition; "" when no node is ready.
func (r *Ring) Owner(partition int) string {
	if len(r.ids) == 0 {
		return ""
	}
	return r.ids[r.owner[partition]]
}
