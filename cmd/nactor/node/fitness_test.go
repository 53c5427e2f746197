package node

import (
	"errors"
	"testing"
	"time"
)

func TestShortageEndsWhenTheStoreIsSteady(t *testing.T) {
	var s shortage
	full := errors.New("disk is full")
	start := time.Now()
	for _, step := range []struct {
		after   time.Duration
		wrong   error
		changed bool
		told    error
	}{
		{0, nil, false, nil},
		{1 * time.Second, full, true, full},
		{2 * time.Second, nil, false, full},
		{3 * time.Second, full, false, full}, // free space goes up and down
		{4 * time.Second, nil, false, full},
		{4*time.Second + steadyTime - 1, nil, false, full},
		{4*time.Second + steadyTime, nil, true, nil},
	} {
		if changed := s.look(start.Add(step.after), step.wrong); changed != step.changed || s.reason != step.told {
			t.Fatalf("after %s: changed %v, told %v; want %v, %v", step.after, changed, s.reason, step.changed, step.told)
		}
	}
}

// A change that was in flight when a partition began does not make a node unready, then or afterwards.
func TestLagCountsOnlyTimeWithALeader(t *testing.T) {
	var l lag
	start := time.Now()
	for _, step := range []struct {
		after              time.Duration
		leaderless, behind bool
	}{
		{2 * time.Second, false, false},
		{time.Minute, true, false},
		{time.Minute + maxBehind, false, false},
		{time.Minute + maxBehind + 1, false, true},
	} {
		if got := l.look(start.Add(step.after), step.after, step.leaderless, false); got != step.behind {
			t.Errorf("after %v: behind %v", step.after, got)
		}
	}
}
