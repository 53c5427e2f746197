package distro

import (
	"math"
	"slices"
	"unicode/utf16"

	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// Ring holds the sorted addresses of the nodes that services are sharded over, as one Java node
// sees them.
type Ring []string

// NewRing returns the ring of the given addresses.
func NewRing(addresses ...string) Ring {
	r := slices.Clone(addresses)
	slices.Sort(r) // as strings: 10.0.0.10 comes before 10.0.0.2
	return slices.Compact(r)
}

// RingOf returns the ring of a Java node with this member list: the members that are UP or
// SUSPICIOUS.
func RingOf(members []Member) Ring {
	var r []string
	for _, m := range members {
		if m.State == nodestate.Up || m.State == nodestate.Suspicious {
			r = append(r, m.Address)
		}
	}
	return NewRing(r...)
}

// Without returns a copy of the ring without address.
func (r Ring) Without(address string) Ring {
	return slices.DeleteFunc(slices.Clone(r), func(a string) bool { return a == address })
}

// Owner returns the node that owns a service, for both ephemeral and persistent instances, or "" if
// the ring is empty. The namespace is not part of the hash.
func (r Ring) Owner(k naming.Key) string {
	if len(r) == 0 {
		return ""
	}
	n := int64(hashCode(k.Grouped())) % math.MaxInt32
	return r[max(n, -n)%int64(len(r))]
}

// hashCode implements Java's String.hashCode.
func hashCode(s string) int32 {
	var h int32
	for _, unit := range utf16.Encode([]rune(s)) {
		h = 31*h + int32(unit)
	}
	return h
}
