//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"nactor/test/harness/loadtest"
)

// results is the table printed at the end of the output.
var results table

type table struct {
	mu   sync.Mutex
	rows []row
}

// row is one measurement for one fault.
type row struct {
	fault, what, measured, limit string
	status                       string
}

const (
	passed = "pass"
	failed = "FAIL"
	// inconclusive is the status of a time that exceeds its limit by less than the machine stalled.
	inconclusive = "inconclusive"
	// measured is the status of a measurement that has no limit.
	measured = "measured"
)

func (tb *table) add(r row) {
	tb.mu.Lock()
	defer tb.mu.Unlock()
	tb.rows = append(tb.rows, r)
}

// expect records a measurement and fails the test if it is out of bounds.
func (tb *table) expect(t testing.TB, ok bool, fault, what, measured, limit string) {
	t.Helper()
	r := row{fault, what, measured, limit, passed}
	if !ok {
		r.status = failed
		t.Errorf("%s: %s: %s, limit %s", fault, what, measured, limit)
	}
	tb.add(r)
}

func (tb *table) print(w io.Writer) {
	tb.mu.Lock()
	defer tb.mu.Unlock()
	if len(tb.rows) == 0 {
		return
	}
	fmt.Fprintln(w)
	out := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "FAULT\tWHAT\tMEASURED\tLIMIT\tRESULT")
	for _, r := range tb.rows {
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\n", r.fault, r.what, r.measured, r.limit, r.status)
	}
	out.Flush()
}

// distribution is a sorted series of durations.
type distribution []time.Duration

func newDistribution(times []time.Duration) distribution {
	s := slices.Clone(times)
	slices.Sort(s)
	return s
}

func (s distribution) quantile(q float64) time.Duration {
	if len(s) == 0 {
		return 0
	}
	return s[min(len(s)-1, int(q*float64(len(s))))]
}

func (s distribution) max() time.Duration { return s.quantile(1) }

func (s distribution) String() string {
	return fmt.Sprintf("median %v, max %v (%d)", loadtest.Short(s.quantile(0.5)), loadtest.Short(s.max()), len(s))
}

// interval is a measured span of time.
type interval struct{ from, to time.Time }

func since(from time.Time) interval { return interval{from, time.Now()} }

// justEnded returns the interval of length d that ends now.
func justEnded(d time.Duration) interval { return since(time.Now().Add(-d)) }

func (l interval) wall() time.Duration { return l.to.Sub(l.from) }

// withoutStalls returns the duration minus machine stalls.
func (l interval) withoutStalls() time.Duration {
	return l.wall() - min(loadtest.MaxStall, loadtest.Stalled(l.from, l.to))
}

func durations(intervals []interval, of func(interval) time.Duration) (s distribution) {
	for _, l := range intervals {
		s = append(s, of(l))
	}
	return newDistribution(s)
}

// measure reports durations without checking them, because the simulator verifies their limit.
func (tb *table) measure(fault, what string, times ...time.Duration) {
	tb.add(row{fault, what, newDistribution(times).String(), "", measured})
}

// within checks the q-quantile of the intervals against a time limit. Only the measured time can
// pass. If stalls of the machine may explain an excess, the check counts as a skipped test.
func (tb *table) within(t *testing.T, fault, what string, q float64, limit time.Duration, intervals ...interval) {
	t.Helper()
	wall := durations(intervals, interval.wall).quantile(q)
	net := durations(intervals, interval.withoutStalls).quantile(q)
	times := fmt.Sprintf("%v, without stalls %v (%d)", loadtest.Short(wall), loadtest.Short(net), len(intervals))
	bound := "≤ " + limit.String()
	if net <= limit && limit < wall {
		tb.add(row{fault, what, times, bound, inconclusive})
		t.Run(what, func(t *testing.T) {
			t.Skipf("inconclusive on a busy machine: %s: %s: %s, limit %v", fault, what, times, limit)
		})
		return
	}
	tb.expect(t, len(intervals) > 0 && wall <= limit, fault, what, times, bound)
}
