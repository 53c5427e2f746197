package bench

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Usage is a node's resource usage.
type Usage struct {
	Heap, Stacks, Resident int64 // bytes
	Goroutines             int64
	Files                  int64 // open file descriptors
	Services               int64 // visible services
	Connections            int64 // 2.x clients
}

// Prometheus metrics of a node. The file and resident memory metrics exist only on Linux.
const (
	metricHeap        = "go_gc_heap_live_bytes" // live heap as of the last GC
	metricStacks      = "go_memstats_stack_inuse_bytes"
	metricResident    = "process_resident_memory_bytes"
	metricCPU         = "process_cpu_seconds_total"
	metricLeader      = `nacos_monitor{module="naming",name="leaderStatus"}`
	metricGoroutines  = "go_goroutines"
	metricFiles       = "process_open_fds"
	metricCollections = "go_gc_duration_seconds_count"
	metricConnections = "nactor_connections"
	metricServices    = `nacos_monitor{module="naming",name="serviceCount"}`
)

// settleGCs is how many GC cycles it takes to free all garbage, including objects in a sync.Pool.
const settleGCs = 3

// SettledUsage polls the node at addr until it has run a few GC cycles, and returns its usage.
// Serving the polls creates the garbage that triggers them.
func SettledUsage(ctx context.Context, addr string) (Usage, error) {
	for begin := int64(-1); ; {
		m, err := readMetrics(ctx, addr)
		if err != nil {
			return Usage{}, err
		}
		if begin < 0 {
			begin = m[metricCollections]
		}
		if m[metricCollections] >= begin+settleGCs {
			return usageOf(m), nil
		}
	}
}

func usageOf(m map[string]int64) Usage {
	return Usage{
		Heap: m[metricHeap], Stacks: m[metricStacks], Resident: m[metricResident], Goroutines: m[metricGoroutines], Files: m[metricFiles],
		Services: m[metricServices], Connections: m[metricConnections],
	}
}

// readMetrics fetches a node's metrics.
func readMetrics(ctx context.Context, addr string) (map[string]int64, error) {
	body, err := get(ctx, addr, "/actuator/prometheus")
	if err == nil {
		var m map[string]int64
		m, err = parseMetrics(body)
		if err == nil {
			return m, nil
		}
	}
	return nil, fmt.Errorf("read the metrics of %s: %w", addr, err)
}

// parseMetrics parses the Prometheus text format into a map keyed by name and labels, as written.
// It fails if a required metric is missing.
func parseMetrics(body []byte) (map[string]int64, error) {
	out := map[string]int64{}
	for lines := bufio.NewScanner(bytes.NewReader(body)); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), " ")
		if f, err := strconv.ParseFloat(value, 64); err == nil {
			out[name] = int64(f)
		}
	}
	for _, name := range []string{metricHeap, metricStacks, metricGoroutines, metricCollections, metricConnections, metricServices} {
		if _, ok := out[name]; !ok {
			return nil, fmt.Errorf("metric %s is missing", name)
		}
	}
	return out, nil
}

func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }
