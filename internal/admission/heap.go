package admission

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// MemoryLimit returns the memory limit of the process, or else the machine's memory. It is 0 if neither is
// known.
func MemoryLimit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 { // -1 only reads it
		return limit
	}
	total, _ := memlimit.FromSystem()
	return int64(total)
}

// Scaled returns the size of a cache that has up to most items, but only one for each perItem bytes of the memory
// limit. A cache that fills as clients leave could otherwise kill a small node.
func Scaled(most int, perItem int64) int {
	if limit := MemoryLimit(); limit > 0 {
		return int(min(int64(most), max(limit/perItem, 1)))
	}
	return most
}

// measureHeap returns the memory that a garbage collection would not free, as of the last one, and the
// number of those. With collect, it runs one first.
func measureHeap(collect bool) (held int64, cycles uint64) {
	if collect {
		runtime.GC()
	}
	samples := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/memory/classes/metadata/mspan/inuse:bytes"}, {Name: "/memory/classes/metadata/other:bytes"},
		{Name: "/memory/classes/other:bytes"}, {Name: "/memory/classes/profiling/buckets:bytes"},
	}
	metrics.Read(samples)
	for _, s := range samples[1:] {
		held += int64(s.Value.Uint64())
	}
	return held, samples[0].Value.Uint64()
}
