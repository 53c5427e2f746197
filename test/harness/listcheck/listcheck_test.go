package listcheck

import (
	"slices"
	"testing"
	"time"
)

// The tables of loadtest and pushtest have the limits that their faults extend.
func TestJudge(t *testing.T) {
	const s = time.Second
	type list = []Instance
	type seen = []Observation
	one, two, both := list{{Port: 1}}, list{{Port: 2}}, list{{Port: 1}, {Port: 2}}
	tri := list{{Port: 1, Protocol: "tri"}}
	at := func(second Instant, got list) Observation { return Observation{second * s, second * s, got, false} }
	sick := func(second Instant) Observation { return Observation{second * s, second * s, one, true} }
	// The client has registered one at 1 s. What it does next, it does at 10 s.
	next := func(got list, conn any) []Write { return []Write{{got, 10 * s, conn}} }
	beats := func(c *Client) {
		c.Kept = func(i int) Instant { return c.Writes[i].Call + 30*s }
		c.Healthy = func(i int) Instant { return c.Writes[i].Call + 15*s }
	}
	lingers := func(c *Client) { c.Gone = func(int) Instant { return 40 * s } }
	for name, tt := range map[string]struct {
		next    []Write
		limits  func(*Client)
		valid   seen // break no rule
		invalid seen // each follows them
		want    Rule
	}{
		"missing":            {valid: seen{at(0, nil), at(1, nil), {s, 9 * s, nil, false}, at(2, one)}, invalid: seen{at(2, nil), at(300, nil)}, want: Missing},
		"between two states": {next: next(two, nil), valid: seen{at(10, one), at(10, two)}, invalid: seen{at(10, nil)}, want: Missing},
		"before its removal": {next: next(nil, nil), valid: seen{{9 * s, 10 * s, nil, false}}, invalid: seen{at(9, nil)}, want: Missing},
		"expired early":      {next: next(one, nil), limits: beats, valid: seen{at(41, nil)}, invalid: seen{at(40, nil)}, want: Missing},
		"connected":          {valid: seen{at(1, one)}, invalid: seen{sick(1), sick(300)}, want: Unhealthy},
		"beating":            {next: next(one, nil), limits: beats, valid: seen{sick(1), sick(26)}, invalid: seen{sick(2), sick(25)}, want: Unhealthy},
		"deregistered":       {next: next(nil, nil), valid: seen{at(11, one), at(12, nil)}, invalid: seen{at(12, one)}, want: Overdue},
		"old connection":     {next: next(two, "new"), limits: lingers, valid: seen{at(40, both), at(40, two)}, invalid: seen{at(41, both)}, want: Overdue},
		"never asked for":    {next: next(two, nil), valid: seen{at(9, one)}, invalid: seen{at(0, one), at(9, two), at(9, tri)}, want: Unrequested},
		"mixture":            {next: next(two, nil), valid: seen{at(10, two)}, invalid: seen{at(10, both), at(10, slices.Concat(two, two))}, want: Unrequested},
		"part of a batch":    {next: next(both, nil), valid: seen{at(10, one), at(10, both)}, invalid: seen{at(10, two)}, want: Unrequested},
		"one address twice":  {next: next(tri, "new"), limits: lingers, valid: seen{at(20, tri)}, invalid: seen{at(20, slices.Concat(one, tri))}, want: Unrequested},
		"replaced":           {next: next(two, "new"), limits: lingers, valid: seen{at(10, one)}, invalid: seen{at(11, one)}, want: Outdated},
		"back after its end": {next: next(nil, nil), valid: seen{at(20, nil), at(21, one)}, invalid: seen{at(22, one)}, want: Returned,
			limits: func(c *Client) { lingers(c); c.Final = func(empty Instant) Instant { return empty + s } }},
		"back beside another": {next: next(two, "new"), valid: seen{at(11, both), at(12, two), at(13, both), at(14, two)}, invalid: seen{at(16, both)}, want: Returned,
			limits: func(c *Client) { lingers(c); c.Return = func(_ int, dropped Instant) Instant { return dropped + s } }},
	} {
		c := &Client{Writes: append([]Write{{one, s, nil}}, tt.next...), Kept: func(int) Instant { return Never }}
		c.Due = func(i int) Instant { return c.Writes[i].Call + Visible }
		c.Gone = func(i int) Instant {
			if i+1 < len(c.Writes) {
				return c.Due(i + 1)
			}
			return Never
		}
		if tt.limits != nil {
			tt.limits(c)
		}
		for _, invalid := range tt.invalid {
			var m Memory
			for _, o := range tt.valid {
				if rule, _ := c.Judge(o, &m); rule != "" {
					t.Errorf("%s: %v: false alarm: %s", name, o, rule)
				}
			}
			if rule, _ := c.Judge(invalid, &m); rule != tt.want {
				t.Errorf("%s: %v: got %q, want %q", name, invalid, rule, tt.want)
			}
		}
	}
}
