package upgrade

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming/switchover"
)

func TestProgressIsCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache progressCache
		state, loads := switchover.Initial(), 0
		expect := func(when string, want int) {
			t.Helper()
			got := cache.get(state, func(switchover.State) *switchover.Progress {
				loads++
				return &switchover.Progress{Votes: loads}
			})
			if got.Votes != want {
				t.Errorf("%s: got the result of load %d, want that of load %d", when, got.Votes, want)
			}
		}
		expect("at first", 1)
		time.Sleep(progressLifetime / 2)
		expect("soon after", 1)
		time.Sleep(progressLifetime / 2)
		expect("once it has expired", 2)
		state.Epoch++
		expect("after a decision", 3)
	})
}
