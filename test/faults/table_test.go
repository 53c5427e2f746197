package faults

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"nactor/test/loadtest"
)

// results is the table that ends the output.
var results table

type table struct {
	mu   sync.Mutex
	rows []row
}

// row is one measurement for one fault.
type row struct {
	fault, what, measured, limit string
	verdict                      string
}

const (
	passed  = "pass"
	failed  = "FAIL"
	skipped = "SKIPPED"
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
		r.verdict = failed
		t.Errorf("%s: %s: %s, limit %s", fault, what, measured, limit)
	}
	tb.add(r)
}

// skip notes that a fault cannot be caused here, and skips the test.
func (tb *table) skip(t testing.TB, fault, why string) {
	t.Helper()
	tb.add(row{fault, why, "", "", skipped})
	t.Skipf("SKIPPED: %s: %s", fault, why)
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
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\n", r.fault, r.what, r.measured, r.limit, r.verdict)
	}
	out.Flush()
}

// distribution is a sorted series of durations.
type distribution []time.Duration

func newSpread(times []time.Duration) distribution {
	s := slices.Clone(times)
	slices.Sort(s)
	return s
}

// at returns a quantile.
func (s distribution) at(share float64) time.Duration {
	if len(s) == 0 {
		return 0
	}
	return s[min(len(s)-1, int(share*float64(len(s))))]
}

func (s distribution) max() time.Duration { return s.at(1) }

func (s distribution) String() string {
	return fmt.Sprintf("median %v, max %v (%d)", loadtest.Short(s.at(0.5)), loadtest.Short(s.max()), len(s))
}

// lap is a time that was measured.
type lap struct{ from, to time.Time }

func since(from time.Time) lap { return lap{from, time.Now()} }

// last returns the lap of a duration that has just ended.
func last(d time.Duration) lap { return since(time.Now().Add(-d)) }

func (l lap) wall() time.Duration { return l.to.Sub(l.from) }

// net is the duration minus machine stalls.
func (l lap) net() time.Duration {
	return l.wall() - min(loadtest.MaxStall, loadtest.Stalled(l.from, l.to))
}

func durations(laps []lap, of func(lap) time.Duration) (s distribution) {
	for _, l := range laps {
		s = append(s, of(l))
	}
	return newSpread(s)
}

// measure reports times whose limit the simulator proves.
func (tb *table) measure(fault, what string, times ...time.Duration) {
	tb.add(row{fault, what, newSpread(times).String(), "", measured})
}

// within checks a time limit that the simulator does not prove: a share of the laps must keep
// it once the stalls of the machine are subtracted.
func (tb *table) within(t testing.TB, fault, what string, share float64, limit time.Duration, laps ...lap) {
	t.Helper()
	wall, net := durations(laps, lap.wall).at(share), durations(laps, lap.net).at(share)
	tb.expect(t, len(laps) > 0 && net <= limit, fault, what,
		fmt.Sprintf("%v, without stalls %v (%d)", loadtest.Short(wall), loadtest.Short(net), len(laps)), "≤ "+limit.String())
}
