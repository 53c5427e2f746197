package bench

import (
	"fmt"
	"text/tabwriter"
)

const row = "%-*s %18s %8s %8s %18s %6s %8s %8s %8s %8s %7s\n"

// printHeader prints the header of the results table, which has a row per scenario and server.
func (t *runner) printHeader() {
	fmt.Fprintf(t.out, "%s; rates and CPU time per request at the peak, latency at half of the slowest server's peak\n", machine())
	fmt.Fprintf(t.out, row, t.width(), "", "ratio to bare", "server/s", "bare/s", "CPU µs", "bare",
		"at/s", "p50 µs", "p99 µs", "p999 µs", "errors")
}

// width returns the width of the first column.
func (t *runner) width() int {
	longest := 0
	for _, s := range t.servers {
		longest = max(longest, len(s.name))
	}
	return 33 + longest
}

// printScores prints a scenario's rows, with the medians and quartiles of its rounds. The last
// score is the bare server's.
func (t *runner) printScores(c scenario, scores []score) {
	bare := scores[len(scores)-1]
	for i, s := range t.servers {
		label, score := c.name, scores[i]
		if len(t.servers) > 1 {
			label += ", " + s.name
		}
		if score.failed != nil {
			fmt.Fprintf(t.out, "%-*s failed: %v\n", t.width(), label, score.failed)
			continue
		}
		cpu := "-"
		if len(s.pids) > 0 {
			cpu = formatQuartiles(score.cpu, 1)
		}
		fmt.Fprintf(t.out, row, t.width(), label, formatQuartiles(score.relativeTo(bare), 2), whole(score.rates), whole(bare.rates),
			cpu, fmt.Sprintf("%.1f", median(bare.cpu)),
			fmt.Sprintf("%.0f", score.latencyRate), whole(score.p50), whole(score.p99), whole(score.p999), fmt.Sprint(score.errors))
		if score.disk.home != "" {
			fmt.Fprintln(t.out, &score.disk)
		}
	}
}

// printSummary prints a column per server with its median ratios to the bare server.
func (t *runner) printSummary(scenarios []scenario, scores [][]score) error {
	w := tabwriter.NewWriter(t.out, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprint(w, "\nratio to bare\t")
	for _, s := range t.servers {
		fmt.Fprint(w, s.name, "\t")
	}
	for n, c := range scenarios {
		fmt.Fprint(w, "\n", c.name, "\t")
		for i := range t.servers {
			fmt.Fprint(w, scores[n][i].cell(scores[n][len(t.servers)]), "\t")
		}
	}
	fmt.Fprintln(w)
	return w.Flush()
}

// cell formats a server's ratio to the bare server for the summary.
func (s *score) cell(bare score) string {
	switch {
	case s.failed != nil:
		return "failed"
	case s.errors > 0:
		return fmt.Sprintf("%.2f, %.1f %% errors", median(s.relativeTo(bare)), 100*float64(s.errors)/float64(s.requests))
	}
	return fmt.Sprintf("%.2f", median(s.relativeTo(bare)))
}
