package switchover_test

import (
	"testing"
	"time"

	"nactor/internal/naming/switchover"
)

// All three members have voted ready, and two confirm it. The switch depends on the third.
func TestEveryMemberMustConfirm(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(*switchover.Report)
		want bool
	}{
		"it confirms":                 {func(*switchover.Report) {}, true},
		"it only repeats its vote":    {func(r *switchover.Report) { r.Round = 0 }, false},
		"it confirms an earlier poll": {func(r *switchover.Report) { r.Round-- }, false},
		"it is no longer ready":       {func(r *switchover.Report) { r.Ready = false }, false},
		"another process confirms":    {func(r *switchover.Report) { r.Process = "old" }, false},
	} {
		const now = 1
		c := switchover.New(switchover.DefaultRules(), 10)
		var members []switchover.Member
		for _, id := range []string{"a", "b", "c"} {
			members = append(members, switchover.Member{ID: id, Address: id, Process: id, Version: "2.0.4", Up: true})
		}
		c.Members(now, members)
		c.Committed(now, switchover.Initial())
		ready := func(id string, round uint64) switchover.Report {
			return switchover.Report{Node: id, Process: id, Applied: switchover.Initial(), Round: round, Ready: true}
		}
		for _, m := range members {
			c.Report(now, ready(m.ID, 0))
		}
		round := c.Step(now, time.Time{}).Poll
		third := ready("c", round)
		tt.edit(&third)
		for _, r := range []switchover.Report{ready("a", round), ready("b", round), third} {
			c.Report(now, r)
		}
		if got := c.Step(now, time.Time{}).Commit != nil; got != tt.want {
			t.Errorf("%s: the cluster switches: %v, want %v", name, got, tt.want)
		}
	}
}
