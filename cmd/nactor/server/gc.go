package server

import (
	"context"
	"os"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"time"

	"nactor/internal/admission"
	"nactor/internal/sys/wake"
)

// By default the GC runs whenever the heap has doubled. With a registry of a few MiB under load,
// that is many times a second, to save a negligible amount of memory. So a busy server lets the
// heap grow by one second's allocations, up to maxGCHeadroom. GOMEMLIMIT still applies.
const (
	maxGCHeadroom  = 64 << 20
	gcTuneInterval = 250 * time.Millisecond
)

// A node that is short of CPU can be collecting for a third of the time, which delays all clients. So its
// heap may grow to overloadGrowth times the live size, up to maxOverloadHeap and half of the memory limit.
const (
	overloadGrowth  = 5
	maxOverloadHeap = 512 << 20
)

// minHeap is the runtime's minimum heap size.
const minHeap = 4 << 20

// tuneGC adjusts the GC percentage until ctx is done. It does nothing if GOGC is set.
func tuneGC(ctx context.Context, shortOfCPU func() bool) {
	if os.Getenv("GOGC") != "" {
		return
	}
	heap := []runtimemetrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	tick := wake.NewTicker(gcTuneInterval)
	defer tick.Stop()
	for percent, before := 100, uint64(0); ; {
		runtimemetrics.Read(heap)
		allocated := heap[0].Value.Uint64()
		live := heap[1].Value.Uint64() + heap[2].Value.Uint64() + heap[3].Value.Uint64() // GOGC applies to the sum of all three
		next := gcPercent(live, (allocated-before)*uint64(time.Second/gcTuneInterval))
		if shortOfCPU() {
			next = max(next, overloadGCPercent(live, uint64(admission.MemoryLimit())))
		}
		if next != percent {
			debug.SetGCPercent(next) // briefly stops the world
			percent = next
		}
		before = allocated
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// gcPercent returns the GC percentage for a heap of live bytes that allocates the given number of
// bytes per second.
func gcPercent(live, allocated uint64) int {
	return 100 * max(1, int(min(allocated, maxGCHeadroom)/max(live, minHeap)))
}

// overloadGCPercent returns the GC percentage for a heap of live bytes on a node that is short of CPU.
func overloadGCPercent(live, memoryLimit uint64) int {
	largestHeap := min(maxOverloadHeap, memoryLimit/2)
	growth := int(min(overloadGrowth, largestHeap/max(live, minHeap)))
	return 100 * max(1, growth-1)
}
