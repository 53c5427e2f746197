package pushtest

import (
	"slices"
	"testing"
	"time"
)

// The rules themselves are tested in package listcheck.
func TestCheck(t *testing.T) {
	const s = time.Second
	one, two, both := state{{Port: 1}}, state{{Port: 2}}, state{{Port: 1}, {Port: 2}}
	at := func(second time.Duration, got state) observation {
		return observation{"node", listed, 0, second * s, second * s, view{"ip": {state: got}}}
	}
	// The provider has registered one at 1 s. What it does next, it does at 10 s.
	next := func(want state) []request { return []request{{want, 10 * s, 10 * s}} }
	dies := []request{{nil, 10 * s, 10 * s}}
	lingers := []leftover{{one, 10 * s, AfterNodeLoss}}
	partition := func(side ...string) []*exception { return []*exception{{side, 5 * s, 40 * s, 50 * s, true}} }
	delay := []*exception{{[]string{"node"}, 5 * s, 40 * s, 50 * s, false}}
	type seen = []observation
	for name, tt := range map[string]struct {
		requests   []request
		leftovers  []leftover
		exceptions []*exception
		stall      time.Duration
		valid      seen // break no rule
		invalid    seen // follow them
		want       string
	}{
		"missing":        {valid: seen{at(0, nil), at(2, nil), at(2, one)}, invalid: seen{at(2, nil)}, want: "R1"},
		"stranger":       {invalid: seen{{"node", pushed, 0, 0, 0, view{"other": {state: one}}}}, want: "R3"},
		"unacknowledged": {requests: []request{{two, 10 * s, never}}, valid: seen{at(90, one), at(90, two)}},
		"reconnect": {requests: next(two), leftovers: lingers, valid: seen{at(48, both), at(48, two)},
			invalid: seen{at(49, both)}, want: "R2"},
		"replaced":     {requests: next(two), valid: seen{at(11, one)}, invalid: seen{at(9, two), at(11, both), at(12, one)}, want: "R3"},
		"unhealthy":    {invalid: seen{{"node", pushed, 0, 5 * s, 5 * s, view{"ip": {one, true}}}}, want: "R1"},
		"busy machine": {requests: dies, stall: 3 * s, valid: seen{at(14, one)}, invalid: seen{at(15, one)}, want: "R2"},
		"lost node":    {requests: dies, leftovers: lingers, valid: seen{at(48, one)}, invalid: seen{at(49, one)}, want: "R2"},
		"resurrection": {requests: dies, leftovers: lingers, valid: seen{at(20, nil)}, invalid: seen{at(30, one)}, want: "R2"},
		"delayed":      {requests: dies, exceptions: delay, valid: seen{at(49, one)}, invalid: seen{at(51, one)}, want: "R2"},
		"delayed loss": {exceptions: delay, invalid: seen{at(20, nil)}, want: "R1"},
		"other side": {exceptions: partition("node"), valid: seen{at(6, one), at(39, nil), at(49, nil)},
			invalid: seen{at(51, nil)}, want: "R1"},
		"same side":          {exceptions: partition("node", "provider"), invalid: seen{at(39, nil)}, want: "R1"},
		"lost after healing": {exceptions: partition("provider"), valid: seen{at(41, nil), at(42, one)}, invalid: seen{at(43, nil)}, want: "R1"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTimeline("provider", "ip", 1)
			p.requests = slices.Concat(p.requests, []request{{one, s, s}}, tt.requests)
			p.leftovers = tt.leftovers
			h := history{[]*timeline{p}, tt.valid, tt.exceptions, func(_, _ instant) time.Duration { return tt.stall }}
			if got := h.check(); len(got) > 0 {
				t.Fatalf("false alarm: %v", summarize(got))
			}
			for _, o := range tt.invalid {
				h.observations = append(slices.Clone(tt.valid), o)
				if got := h.check(); len(got) != 1 || string(got[0].rule[:2]) != tt.want {
					t.Errorf("%v at %v: got %v, want %s", o.view, o.to, summarize(got), tt.want)
				}
			}
		})
	}
}
