package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Start ids increase, whatever the clock and the file contain.
func TestNextStartID(t *testing.T) {
	snapshot := filepath.Join(t.TempDir(), "members.snapshot")
	now := time.UnixMilli(5_000_000)
	start := func(at time.Time, want uint64) {
		t.Helper()
		if n, err := nextStartID(snapshot, at); err != nil || n != want {
			t.Errorf("%d, %v; want %d", n, err, want)
		}
	}
	start(now, 5_000_000)
	start(now, 5_000_001)
	start(now.Add(-time.Hour), 5_000_002)
	start(now.Add(time.Second), 5_001_000)
	if err := os.WriteFile(snapshot+".start", []byte("?"), 0o600); err != nil {
		t.Fatal(err)
	}
	start(now, 5_000_000)
	if n, err := nextStartID("", now); err != nil || n != 5_000_000 {
		t.Errorf("without a file: %d, %v", n, err)
	}
	if _, err := nextStartID(filepath.Join(snapshot, "none", "x"), now); err == nil {
		t.Error("no error although the file cannot be written")
	}
}
