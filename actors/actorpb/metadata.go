package actorpb

import (
	"hash/maphash"
	"strings"
	"sync/atomic"

	"nactor/internal/naming"
)

// shared has metadata that was read lately. The instances of an application have the same: they share its memory, which
// is a quarter of what an instance takes.
var shared [256]atomic.Pointer[naming.Metadata]

var sharedSeed = maphash.MakeSeed()

// toMetadata reads keys and values in turn. It keeps none of their memory.
func toMetadata(list []string) naming.Metadata {
	if len(list) < 2 {
		return nil
	}
	var h maphash.Hash
	h.SetSeed(sharedSeed)
	sorted, size := true, 0
	for i, text := range list {
		sorted = sorted && (i < 2 || i%2 == 1 || list[i-2] < text)
		size += len(text)
		h.WriteString(text)
	}
	kept := &shared[h.Sum64()%uint64(len(shared))]
	if m := kept.Load(); m != nil && same(*m, list) {
		return *m
	}
	m := make(naming.Metadata, 0, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		m = append(m, naming.Pair{Key: strings.Clone(list[i]), Value: strings.Clone(list[i+1])})
	}
	if !sorted {
		return naming.MetadataOf(m.Map()) // not from a node of ours: metadata must be sorted
	}
	if size <= maxShared {
		kept.Store(&m)
	}
	return m
}

// maxShared bounds the texts of metadata that is kept, in bytes.
const maxShared = 1 << 10

func same(m naming.Metadata, list []string) bool {
	if len(m) != len(list)/2 {
		return false
	}
	for i, p := range m {
		if p.Key != list[2*i] || p.Value != list[2*i+1] {
			return false
		}
	}
	return true
}
