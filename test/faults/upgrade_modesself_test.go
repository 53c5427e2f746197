package faults

import (
	"slices"
	"testing"
	"time"

	"nactor/test/loadtest"
)

func at(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// The mode watcher reports violations, and has no false positives.
func TestModes(t *testing.T) {
	// sample builds a sample from a node, a time, whether it runs as 2.0, and the epoch that it
	// knows.
	sample := func(node int, when float64, upgraded bool, epoch int) modeSample {
		mode := map[bool]string{true: "v2", false: "v1"}[epoch%2 == 1]
		return modeSample{node: node, call: at(when), ret: at(when + 0.01), upgraded: upgraded, epoch: epoch, mode: mode, doubleWrite: true}
	}
	// twoNodes samples two nodes every 100 ms. The second changes mode lag seconds after the first.
	twoNodes := func(lag float64) (out []modeSample) {
		for i := range 60 {
			when := float64(i) / 10
			out = append(out, sample(0, when, when >= 2, map[bool]int{true: 1}[when >= 2]), sample(1, when+0.05, when >= 2+lag, map[bool]int{true: 1}[when >= 2+lag]))
		}
		return out
	}
	for name, c := range map[string]struct {
		samples       []modeSample
		faults        []loadtest.NetworkFault
		downtimes     []loadtest.Downtime
		skew          time.Duration // approximate
		wantViolation bool
	}{
		"together":                     {samples: twoNodes(0)},
		"small skew":                   {samples: twoNodes(0.5), skew: 500 * time.Millisecond},
		"excessive skew":               {samples: twoNodes(1.5), skew: 1500 * time.Millisecond, wantViolation: true},
		"skew during a partition":      {samples: twoNodes(1.5), faults: []loadtest.NetworkFault{{From: at(1), To: at(3), Side: map[int]int{1: 1}}}},
		"skew long after a partition":  {samples: twoNodes(3), faults: []loadtest.NetworkFault{{From: at(0), To: at(0.5), Side: map[int]int{1: 1}}}, skew: 3 * time.Second, wantViolation: true},
		"skew while down":              {samples: twoNodes(1.5), downtimes: []loadtest.Downtime{{Node: 1, From: at(1), To: at(4)}}},
		"an epoch decreases":           {samples: []modeSample{sample(0, 1, true, 3), sample(0, 2, true, 1)}, wantViolation: true},
		"an epoch has two modes":       {samples: []modeSample{sample(0, 1, true, 1), {node: 1, call: at(2), ret: at(2), upgraded: true, epoch: 1, mode: "v1", doubleWrite: true}}, wantViolation: true},
		"a sample without an epoch":    {samples: []modeSample{sample(0, 1, true, 3), {node: 0, call: at(2), ret: at(2), upgraded: true, epoch: -1}}},
		"a node that has left":         {samples: append([]modeSample{sample(2, 0, false, 0)}, twoNodes(0)...)},
		"a third node is sampled late": {samples: slices.Concat(twoNodes(0), []modeSample{sample(2, 7, true, 1)})},
	} {
		t.Run(name, func(t *testing.T) {
			h := &loadtest.History{NetworkFaults: c.faults, Downtimes: c.downtimes}
			m := &modeWatcher{history: h, samples: c.samples}
			slices.SortStableFunc(m.samples, func(a, b modeSample) int { return int(a.ret - b.ret) })
			violations, skew := m.check()
			if (len(violations) > 0) != c.wantViolation || skew < c.skew-sampleInterval || skew > c.skew+sampleInterval {
				t.Errorf("violations: %v, skew %v", violations, skew)
			}
		})
	}
}
