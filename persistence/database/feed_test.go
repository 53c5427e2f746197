package database

import (
	"testing"
	"time"
)

// A burst of writes is not read again, except behind a gap that a late entry may still fill.
func TestFeedAdvances(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		missing int64
		age     time.Duration
		want    int64
	}{
		"no gap":     {0, 0, 1000 - tailEntries},
		"recent gap": {500, 0, 499},
		"old gap":    {500, 2 * maxCommitDelay, 1000},
	} {
		var byID []feedEntry
		firstRead := map[feedEntry]time.Time{}
		for nid := int64(1); nid <= 1000; nid++ {
			if nid != tt.missing {
				byID = append(byID, feedEntry{nid: nid})
				firstRead[feedEntry{nid: nid}] = now.Add(-tt.age)
			}
		}
		var f feed
		f.advance(byID, firstRead, now)
		if f.from != tt.want {
			t.Errorf("%s: the feed is at %d, want %d", name, f.from, tt.want)
		}
	}
}
