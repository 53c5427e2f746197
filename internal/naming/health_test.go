package naming

import (
	"sync"
	"testing"
)

// A delayed heartbeat counts at the time it was received, and never moves the clock backwards.
func TestRecordBeat(t *testing.T) {
	for _, tt := range []struct {
		name                string
		reset, lastBeat, at Instant
		wantLast, want      Instant
	}{
		{"first beat after the failover", 100, 0, 120, 120, 120},
		{"beat from before the failover", 100, 0, 80, 100, 80},
		{"out of order", 100, 90, 80, 100, 90},
	} {
		var c BeatClock
		c.ResetTimeout(tt.reset)
		c.RecordBeat(tt.lastBeat)
		c.RecordBeat(tt.at)
		if c.TimeoutStart() != tt.wantLast || c.LastBeat() != tt.want {
			t.Errorf("%s: timeout start %v, last beat %v, want %v and %v", tt.name, c.TimeoutStart(), c.LastBeat(), tt.wantLast, tt.want)
		}
	}
}

// Heartbeats of one instance can arrive concurrently over different connections. An earlier one
// must not overwrite a later one.
func TestConcurrentHeartbeats(t *testing.T) {
	var c BeatClock
	var wg sync.WaitGroup
	for first := range Instant(2) {
		wg.Go(func() {
			for at := first; at < 2_000_000; at += 2 {
				if c.RecordBeat(at); c.LastBeat() < at {
					t.Errorf("recorded %d, but the last beat is %d", at, c.LastBeat())
					return
				}
			}
		})
	}
	wg.Wait()
}
