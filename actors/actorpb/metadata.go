package actorpb

import (
	"hash/maphash"
	"strings"
	"sync/atomic"

	"nactor/internal/naming"
)

// metadataCache holds recently decoded metadata. The instances of an application have equal
// metadata, so they can share it, which saves a quarter of an instance's memory.
var metadataCache [256]atomic.Pointer[naming.Metadata]

var metadataSeed = maphash.MakeSeed()

// toMetadata converts alternating keys and values. The result does not alias them.
func toMetadata(list []string) naming.Metadata {
	if len(list) < 2 {
		return nil
	}
	var h maphash.Hash
	h.SetSeed(metadataSeed)
	sorted, size := true, 0
	for i, s := range list {
		sorted = sorted && (i < 2 || i%2 == 1 || list[i-2] < s)
		size += len(s)
		h.WriteString(s)
	}
	slot := &metadataCache[h.Sum64()%uint64(len(metadataCache))]
	if m := slot.Load(); m != nil && equalMetadata(*m, list) {
		return *m
	}
	m := make(naming.Metadata, 0, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		m = append(m, naming.Pair{Key: strings.Clone(list[i]), Value: strings.Clone(list[i+1])})
	}
	if !sorted {
		return naming.MetadataOf(m.Map()) // Nactor sends sorted metadata, but do not rely on it
	}
	if size <= maxCachedSize {
		slot.Store(&m)
	}
	return m
}

// maxCachedSize is the size limit, in bytes, for cached metadata.
const maxCachedSize = 1 << 10

func equalMetadata(m naming.Metadata, list []string) bool {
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
