package bench

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
)

// results is what --json writes, and what a chart is drawn from.
type results struct {
	Machine     string           `json:"machine"`
	Services    int              `json:"services"`
	Instances   int              `json:"instancesPerService"`
	Connections int              `json:"connections"`
	Rounds      int              `json:"rounds"`
	Memory      map[string]int64 `json:"residentMiB"` // by server, once it is populated
	Rows        []resultRow      `json:"rows"`
}

// resultRow has the medians of one server in one scenario.
type resultRow struct {
	Request     string  `json:"request"`
	Server      string  `json:"server"`
	Rate        float64 `json:"perSecond"`
	Ratio       float64 `json:"ratioToBare"`
	CPU         float64 `json:"cpuMicros"` // per request; 0 if unknown
	LatencyRate float64 `json:"latencyAtPerSecond"`
	P50         int64   `json:"p50Micros"` // at LatencyRate
	P99         int64   `json:"p99Micros"`
	Errors      int64   `json:"errors"`
}

// bareName is the bare server's name in results.
const bareName = "bare"

// add adds the rows of a scenario, except for servers that failed. The last score is the bare
// server's.
func (r *results) add(c scenario, servers []target, scores []score) {
	for i, s := range scores {
		if s.failed != nil {
			continue
		}
		name := bareName
		if i < len(servers) {
			name = servers[i].name
		}
		r.Rows = append(r.Rows, resultRow{
			Request: c.name, Server: name, Rate: math.Round(median(s.rates)),
			Ratio: math.Round(100*median(s.relativeTo(scores[len(servers)]))) / 100,
			CPU:   math.Round(median(s.cpu)), LatencyRate: math.Round(s.latencyRate),
			P50: int64(median(s.p50)), P99: int64(median(s.p99)), Errors: s.errors,
		})
	}
}

func (r *results) write(path string) error {
	b, err := json.MarshalIndent(r, "", "\t")
	if err == nil {
		err = os.WriteFile(path, append(b, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the results: %w", err)
	}
	return nil
}

// machine describes this machine's CPUs.
func machine() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // procfs has its reader only on Linux
	model := runtime.GOARCH
	for line := range strings.Lines(string(info)) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			model = strings.TrimSpace(value)
		}
	}
	return fmt.Sprintf("%d cores (%s)", runtime.NumCPU(), model)
}
