package cutover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestDecide(t *testing.T) {
	const task = "replace"
	other := func(s stance) vote { return vote{Member: "b", Task: task, Stance: s, Reason: "why"} }
	confirmed := vote{Task: task, Stance: ready, Confirmed: true}
	mute := vote{Task: task, Stance: ready, Mute: true}
	for name, c := range map[string]struct {
		votes  []vote
		staged bool
		want   action
		reason string
	}{
		"not started":         {votes: []vote{confirmed, {Member: "b", Reason: "why"}}, want: wait, reason: "b (why)"},
		"preparing":           {votes: []vote{confirmed, other(preparing)}, want: wait, reason: "b (preparing)"},
		"unconfirmed":         {votes: []vote{mute, other(ready)}, want: ask},
		"confirmed once":      {votes: []vote{mute, confirmed}, want: proceed},
		"no terminal":         {votes: []vote{mute, mute}, want: abort, reason: "--yes"},
		"failure":             {votes: []vote{other(absent), other(failed)}, want: abort, reason: "b has given up: why"},
		"killed":              {votes: []vote{confirmed, other(lost)}, staged: true, want: abort, reason: "b has ended"},
		"other task":          {votes: []vote{confirmed, {Task: "return", Stance: switched}}, staged: true, want: abort, reason: "same command"},
		"failure is too late": {votes: []vote{other(failed), other(switched)}, staged: true, want: follow},
		"nothing staged":      {votes: []vote{confirmed, other(switched)}, want: abort, reason: "b already runs"},
	} {
		if got, why := decide(task, c.staged, c.votes); got != c.want || !strings.Contains(fmt.Sprint(why), c.reason) {
			t.Errorf("%s: got %d, %v, want %d, %q", name, got, why, c.want, c.reason)
		}
	}
}

func TestWithdrawal(t *testing.T) {
	undecided := []stance{absent, preparing, ready, failed, lost}
	stances := append([]stance{switched, finished}, undecided...)
	for _, first := range stances {
		for _, other := range stances {
			votes := []vote{{Stance: first}, {Stance: other}, {Stance: failed}}
			noneSwitched := slices.Contains(undecided, first) && slices.Contains(undecided, other)
			for w, want := range map[*withdrawal]bool{
				{}:                                     true,
				{coordinatorHeard: true}:               true,
				{staged: true}:                         noneSwitched && first == failed,
				{staged: true, coordinatorHeard: true}: noneSwitched,
				{staged: true, inDoubt: true}:          false,
				{staged: true, inDoubt: true, coordinatorHeard: true}: false,
			} {
				w.votes = votes
				if got := w.certain(); got != want {
					t.Errorf("%+v: certain is %t, want %t", *w, got, want)
				}
			}
		}
	}
}
