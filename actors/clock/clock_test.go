package clock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/clock"
)

// Regardless of wall clocks, a new version exceeds every version that its node has seen.
func TestVersionsExceedObservedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		ahead, behind := clock.NewCluster("a", now.Add(time.Minute)), clock.NewCluster("b", now.Add(-time.Minute))
		v := ahead.Next()
		if w := behind.Next(); w.Compare(v) >= 0 {
			t.Fatalf("%v of a clock two minutes behind is not less than %v", w, v)
		}
		behind.Observe(v.Time)
		for range 100 {
			w := behind.Next()
			if w.Compare(v) <= 0 {
				t.Fatalf("%v after %v", w, v)
			}
			v = w
		}
		time.Sleep(time.Second)
		if d := time.Duration(ahead.Now() - behind.Now()); d < -time.Microsecond || d > time.Microsecond {
			t.Errorf("the clocks are %v apart after exchanging a timestamp", d)
		}
	})
}
