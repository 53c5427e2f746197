package main

import (
	"context"
	"os"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"time"
)

// The collector runs whenever the heap has doubled. A registry of a few MiB under load has it run many times a second, to
// save memory that nobody misses. So while a server is busy, the heap may grow by the garbage of a second, up to maxSlack.
// GOMEMLIMIT holds all the same.
const (
	maxSlack  = 64 << 20
	paceEvery = 250 * time.Millisecond
)

// paceCollector adjusts how far the heap may grow until ctx ends. It does nothing if an operator has set GOGC.
func paceCollector(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	heap := []runtimemetrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	tick := time.NewTicker(paceEvery)
	defer tick.Stop()
	for percent, before := 100, uint64(0); ; {
		runtimemetrics.Read(heap)
		allocated := heap[0].Value.Uint64()
		live := heap[1].Value.Uint64() + heap[2].Value.Uint64() + heap[3].Value.Uint64() // the percentage is of all three
		if next := growth(live, (allocated-before)*uint64(time.Second/paceEvery)); next != percent {
			debug.SetGCPercent(next) // it stops all goroutines for a moment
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

// growth returns by how many percent a heap of live bytes may grow when so many bytes are allocated in a second.
func growth(live, allocated uint64) int {
	const least = 4 << 20 // the runtime treats a smaller heap as one of this size
	return 100 * max(1, int(min(allocated, maxSlack)/max(live, least)))
}
