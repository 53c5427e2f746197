package service_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
)

// Instance 0 is dead. The others send heartbeats in turn, each at an interval.
func TestBacklogOfHeartbeats(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name            string
		live            int
		pause, interval time.Duration
		catchUp         time.Duration // from then on the interval is the normal one
		deadGone        time.Duration
	}{
		{name: "none", live: 1000, interval: 5 * s, deadGone: 30 * s},
		{name: "long intervals", live: 1000, interval: 14 * s, deadGone: 30 * s},
		{name: "a few slow clients", live: 500, interval: 20 * s, deadGone: 30 * s},
		{name: "a pause without a backlog", live: 1000, pause: 17 * s, interval: 5 * s, deadGone: 30 * s},
		{name: "slow to catch up", live: 2000, pause: 17 * s, interval: 20 * s, catchUp: 37 * s, deadGone: 45 * s},
		{name: "lasting", live: 2000, pause: 17 * s, interval: 25 * s, deadGone: 30*s + naming.BacklogGrace},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, begun := start(t, true), time.Now()
				for i := range tt.live + 1 {
					r.do(naming.Register{Instance: instance(i, true)})
				}
				time.Sleep(tt.pause)
				var gone time.Duration
				for n := 0; time.Since(begun) < 70*s; n++ {
					if !r.do(naming.Beat{Addr: instance(1+n%tt.live, true).Addr()}).Known {
						t.Fatalf("a live instance is removed after %v", time.Since(begun))
					}
					if gone == 0 && r.listed() == tt.live {
						gone = time.Since(begun)
					}
					if tt.catchUp != 0 && time.Since(begun) >= tt.catchUp {
						tt.interval = 5 * s
					}
					time.Sleep(tt.interval / time.Duration(tt.live))
				}
				if gone < 30*s || gone > tt.deadGone+s/2 {
					t.Errorf("the dead instance is removed after %v, want 30s to %v", gone, tt.deadGone)
				}
			})
		})
	}
}

// A client sleeps for the interval that it was last given, also after the switch is lowered.
func TestTimeoutsFollowTheIntervalSwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		setInterval := func(d time.Duration) {
			rules := naming.DefaultRules()
			rules.BeatInterval = d
			r.SetRules(rules)
		}
		setInterval(time.Minute)
		r.do(naming.Register{Instance: instance(0, true)})
		for _, next := range []time.Duration{time.Minute, naming.DefaultBeatInterval} {
			setInterval(next)
			r.do(naming.Register{Instance: instance(1, true)}) // its timeout makes the grain check both
			time.Sleep(time.Minute)
			if !r.do(naming.Beat{Addr: instance(0, true).Addr()}).Known {
				t.Fatalf("with the switch at %s, a punctual instance is removed", next)
			}
		}
		time.Sleep(90 * time.Second) // between the last timeout and the removal of the empty service
		if n := r.listed(); n != 0 {
			t.Errorf("%d dead instances are still listed", n)
		}
	})
}
