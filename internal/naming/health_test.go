package naming

import (
	"sync"
	"testing"
)

// A heartbeat that was on its way counts by when it came, and never takes back what is known.
func TestHear(t *testing.T) {
	for _, tt := range []struct {
		name               string
		granted, heard, at Instant
		wantLast, want     Instant
	}{
		{"the first since the takeover", 100, 0, 120, 120, 120},
		{"one from before the takeover", 100, 0, 80, 100, 80},
		{"one that was overtaken", 100, 90, 80, 100, 90},
	} {
		var c BeatClock
		c.Grant(tt.granted)
		c.Hear(tt.heard)
		c.Hear(tt.at)
		if c.Last() != tt.wantLast || c.Heard() != tt.want {
			t.Errorf("%s: last %v, heard %v, want %v and %v", tt.name, c.Last(), c.Heard(), tt.wantLast, tt.want)
		}
	}
}

// Heartbeats of an instance may come at the same moment, over different connections. None takes back a later one.
func TestHeartbeatsAtOnce(t *testing.T) {
	var c BeatClock
	var wg sync.WaitGroup
	for first := range Instant(2) {
		wg.Go(func() {
			for at := first; at < 2_000_000; at += 2 {
				if c.Hear(at); c.Heard() < at {
					t.Errorf("heard at %d, and then last at %d", at, c.Heard())
					return
				}
			}
		})
	}
	wg.Wait()
}
