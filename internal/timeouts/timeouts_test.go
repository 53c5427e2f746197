package timeouts_test

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

func TestTimeoutsAreInOrder(t *testing.T) {
	all := []time.Duration{
		timeouts.BeatBatchDelay, timeouts.AckDelay, timeouts.RetryInterval, timeouts.NewOwnerGrace, timeouts.MaxPause, timeouts.AckTimeout, timeouts.Request,
		naming.DefaultBeatTimeout, naming.DefaultDeleteTimeout,
	}
	if !slices.IsSorted(all) || len(slices.Compact(slices.Clone(all))) != len(all) {
		t.Errorf("not in order: %v", all)
	}
	if timeouts.LinkTimeout+2*timeouts.RetryInterval >= timeouts.MaxPause {
		t.Error("a node behind a broken link is declared unresponsive before a retry takes another route")
	}
	if rest := naming.DefaultBeatTimeout - naming.DefaultBeatInterval; timeouts.MaxPause+timeouts.NewOwnerGrace+timeouts.Request > rest {
		t.Errorf("an owner that dies right after a heartbeat may delay the next by more than a healthy instance's margin of %v", rest)
	}
}
