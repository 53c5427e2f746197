//go:build (ci || full) && linux

package faults

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"nactor/test/harness/loadtest"
)

const (
	mib = 1 << 20
	// survivor is the node that runs from the first round to the last, and so keeps what its process leaks.
	survivor    = 0
	instanceLog = "replica.log"
)

// resources are what a node must not leak. Each is a metric or a directory in its home.
var resources = []struct {
	name, metric, dir string
	unit              float64
	decimals          int
	slack             float64 // growth that is still level, in units
	floor             float64 // growth up to this value is by design
}{
	{name: "heap MiB", metric: "go_gc_heap_live_bytes", unit: mib, decimals: 1, slack: 2},
	{name: "resident MiB", metric: "process_resident_memory_bytes", unit: mib, slack: 16},
	{name: "goroutines", metric: "go_goroutines", unit: 1, slack: 15},
	{name: "files", metric: "process_open_fds", unit: 1, slack: 10},
	{name: "data MiB", dir: "data", unit: mib, decimals: 2, slack: 1},
	// It is rewritten when it has grown by 1 MiB, which would hide a leak of the other data, or look like one.
	{name: "instance log MiB", dir: "data/" + instanceLog, unit: mib, decimals: 2, floor: 2},
	// The limit of five logs with two files each. It takes hours to reach even this smallest one.
	{name: "logs MiB", dir: "logs", unit: mib, decimals: 2, floor: 5 * 2},
}

// usageSample is the resource use of a cluster at the end of a round.
type usageSample struct {
	at     time.Duration
	fault  string
	values [][]float64 // by node and resource
}

type usageHistory []usageSample

func (h *usageHistory) sample(t testing.TB, at time.Duration, fault string, nodes []*node) {
	t.Helper()
	s := usageSample{at: at, fault: fault}
	for _, n := range nodes {
		values, err := n.usage()
		if err != nil {
			t.Fatalf("read the resource use of %v: %v", n, err)
		}
		s.values = append(s.values, values)
	}
	*h = append(*h, s)
	usageHistory{s}.print(t.Output())
}

// usage returns the node's use of each resource.
func (n *node) usage() (values []float64, err error) {
	var metrics string
	err = errors.Join(
		n.api.Do(http.MethodGet, "/debug/pprof/heap?gc=1", nil, loadtest.ReadTimeout, nil),
		n.api.Do(http.MethodGet, "/actuator/prometheus", nil, loadtest.ReadTimeout, func(body []byte) error {
			metrics = string(body)
			return nil
		}))
	for _, r := range resources {
		var value float64
		if r.dir != "" {
			value = diskUse(filepath.Join(n.spec.Home, r.dir))
		} else if _, rest, _ := strings.Cut(metrics, "\n"+r.metric+" "); err == nil {
			_, err = fmt.Sscan(rest, &value)
		}
		values = append(values, value/r.unit)
	}
	return values, err
}

// diskUse returns the bytes allocated under dir, because bbolt's files are sparse. It skips files
// that are removed meanwhile, and the instance log unless that is dir.
func diskUse(dir string) (bytes float64) {
	filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		var stat syscall.Stat_t
		if (path == dir || filepath.Base(path) != instanceLog) && syscall.Lstat(path, &stat) == nil {
			bytes += float64(stat.Blocks) * 512
		}
		return nil
	})
	return bytes
}

// checkLevel returns an error for each resource of a node whose median is higher in the last quarter
// of the samples than in the third. Medians ignore the peaks that follow faults.
func (h usageHistory) checkLevel() error {
	third, last := h[len(h)/2:len(h)*3/4], h[len(h)*3/4:]
	var errs []error
	for n := range h[0].values {
		for i, r := range resources {
			if n != survivor && r.dir == "" {
				continue // it depends on the time since the last restart
			}
			if from, to := third.median(n, i), last.median(n, i); to > max(from+r.slack, r.floor) {
				errs = append(errs, fmt.Errorf("node %d: %s grew from %.1f to %.1f in the second half", n, r.name, from, to))
			}
		}
	}
	return errors.Join(errs...)
}

func (h usageHistory) median(node, resource int) float64 {
	var values []float64
	for _, s := range h {
		values = append(values, s.values[node][resource])
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// print prints a row for each sample. Each cell has the values of all nodes.
func (h usageHistory) print(w io.Writer) {
	out := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprint(out, "time\tafter")
	for _, r := range resources {
		fmt.Fprint(out, "\t", r.name)
	}
	for _, s := range h {
		fmt.Fprintf(out, "\n%v\t%s", s.at.Round(time.Second), s.fault)
		for i := range resources {
			fmt.Fprint(out, "\t")
			for _, values := range s.values {
				fmt.Fprintf(out, "%-6.*f", resources[i].decimals, values[i])
			}
		}
	}
	fmt.Fprintln(out)
	out.Flush()
}
