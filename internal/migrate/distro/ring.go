package distro

import (
	"math"
	"slices"
	"unicode/utf16"

	"nactor/internal/naming"
)

// Ring is the sorted addresses of the nodes that share the services, as one Java node sees them.
type Ring []string

// NewRing returns the ring of some addresses.
func NewRing(addresses ...string) Ring {
	r := slices.Clone(addresses)
	slices.Sort(r) // as strings: 10.0.0.10 comes before 10.0.0.2
	return slices.Compact(r)
}

// RingOf returns the ring of a Java node that sees these members: those that are up, and those
// that it is not sure of.
func RingOf(members []Member) Ring {
	var r []string
	for _, m := range members {
		if m.State == StateUp || m.State == StateSuspicious {
			r = append(r, m.Address)
		}
	}
	return NewRing(r...)
}

// Without returns the ring after a node has left.
func (r Ring) Without(address string) Ring {
	return slices.DeleteFunc(slices.Clone(r), func(a string) bool { return a == address })
}

// Owner returns the node that is responsible for a service, ephemeral and persistent instances
// alike; "" when there is none. The namespace does not count.
func (r Ring) Owner(k naming.Key) string {
	if len(r) == 0 {
		return ""
	}
	n := int64(hashCode(k.Grouped())) % math.MaxInt32
	return r[max(n, -n)%int64(len(r))]
}

// hashCode is that of Java's String.
func hashCode(s string) int32 {
	var h int32
	for _, unit := range utf16.Encode([]rune(s)) {
		h = 31*h + int32(unit)
	}
	return h
}
