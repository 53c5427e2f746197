// Package overlap counts the members that the sets of several nodes share, from a bounded sketch of
// each. A sketch keeps the smallest hashes of its set, so all nodes sample the same members.
package overlap

import (
	"encoding/binary"
	"math"
	"slices"
)

const hashSize = 4

// Sketch stands for a set. Its JSON is stored and sent between nodes. The zero value is the empty set.
type Sketch struct {
	Count  int    `json:"count"`
	Hashes []byte `json:"hashes"` // ascending, big-endian
}

// New returns a sketch with up to limit of the hashes, which it sorts.
func New(hashes []uint32, limit int) Sketch {
	slices.Sort(hashes)
	s := Sketch{Count: len(hashes)}
	for _, h := range hashes[:min(len(hashes), limit)] {
		s.Hashes = binary.BigEndian.AppendUint32(s.Hashes, h)
	}
	return s
}

// Sample returns the hashes that the sketch has kept.
func (s Sketch) Sample() []uint32 {
	list := make([]uint32, len(s.Hashes)/hashSize)
	for i := range list {
		list[i] = binary.BigEndian.Uint32(s.Hashes[i*hashSize:])
	}
	return list
}

// Repeats returns by how much the sum of the sets' sizes exceeds the size of their union. That is
// an estimate if a set was larger than its sketch.
func Repeats(sets []Sketch) (n int, estimated bool) {
	var all []uint32
	total := 0
	horizon := uint32(math.MaxUint32) // up to which every sketch is complete
	for _, s := range sets {
		sample := s.Sample()
		if len(sample) > 0 && len(sample) < s.Count {
			horizon = min(horizon, sample[len(sample)-1])
		}
		all = append(all, sample...)
		total += s.Count
	}
	all = slices.DeleteFunc(all, func(h uint32) bool { return h > horizon })
	sampled := len(all)
	if sampled == 0 {
		return 0, false
	}
	slices.Sort(all)
	repeats := sampled - len(slices.Compact(all))
	return repeats * total / sampled, repeats > 0 && sampled < total
}
