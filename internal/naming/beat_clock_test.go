package naming

import (
	"testing"
	"time"
)

func TestSlowClientsAreNoBacklog(t *testing.T) {
	for name, tt := range map[string]struct {
		gaps   []time.Duration // between heartbeats, in seconds
		queued int
	}{
		"punctual":                 {[]time.Duration{5, 5, 14}, 0},
		"always slow":              {[]time.Duration{20, 20, 20, 20}, 1},
		"slow, sending each twice": {[]time.Duration{0, 20, 0, 20, 0, 20}, 1},
		"a lasting backlog":        {[]time.Duration{5, 5, 5, 35, 35, 35}, 3},
		"a second backlog":         {[]time.Duration{20, 20, 20, 5, 20}, 2},
	} {
		var clock BeatClock
		clock.RecordBeat(1) // the registration
		queued := 0
		for _, gap := range tt.gaps {
			if clock.Receive(clock.LastBeat().Add(gap*time.Second), DefaultBeatTimeout) {
				queued++
			}
		}
		if queued != tt.queued {
			t.Errorf("%s: %d heartbeats count as queued, want %d", name, queued, tt.queued)
		}
	}
}

func TestBacklogAfterFailover(t *testing.T) {
	var clock BeatClock
	clock.ResetTimeout(1)
	for i := range 20 {
		queued := clock.Receive(clock.TimeoutStart().Add(25*time.Second), DefaultBeatTimeout)
		if want := i <= failoverCredit; queued != want {
			t.Errorf("overdue heartbeat %d counts as queued: %t, want %t", i, queued, want)
		}
	}
}
