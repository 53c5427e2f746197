package javanodes

import (
	"testing"
	"time"
)

func TestUntilBestStop(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		agoMillis []int
		want      time.Duration
	}{
		{nil, 0},
		{[]int{1000}, 3 * time.Second},
		{[]int{500, 1000}, 3 * time.Second},         // not between the two
		{[]int{3900, 500}, 3500 * time.Millisecond}, // the next report would be followed by a gap of 3.4 s
		{[]int{11000, 2500}, time.Second},           // the last report of one node was lost
	} {
		var reports []time.Time
		for _, ago := range c.agoMillis {
			reports = append(reports, now.Add(-time.Duration(ago)*time.Millisecond))
		}
		if got := untilBestStop(now, reports, 4*time.Second); got != c.want {
			t.Errorf("reports %v ms ago: wait %v, want %v", c.agoMillis, got, c.want)
		}
	}
}
