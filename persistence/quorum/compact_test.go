package quorum

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"

	"nactor/persistence/file"
	"nactor/test/harness/proctest"
)

// A few large entries are far below raft's thresholds, which count entries.
func TestLogIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		const limit = 200_000
		c := newTestCluster(t, 3, func(o *Options) { o.SnapshotBytes = limit })
		leader := c.leader()
		for version := range uint64(20) {
			if _, err := leader.PutDocument(t.Context(), "large", version, bytes.Repeat([]byte{'x'}, limit/8)); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range c.nodes {
			proctest.Eventually(t, waitTimeout, "a compacted log", func() bool {
				first, _ := n.log.FirstIndex()
				return first > 10 && n.log.Size() <= limit
			})
		}
	})
}

func TestCompactionNeedsDiskSpace(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var free atomic.Int64
		free.Store(1 << 40)
		leader := newTestCluster(t, 1, func(o *Options) { o.FreeSpace = func(string) (int64, error) { return free.Load(), nil } }).leader()
		if _, err := leader.PutDocument(t.Context(), "a", 0, []byte("a")); err != nil {
			t.Fatal(err)
		}
		free.Store(file.MinFree + 1)
		err := leader.truncateLog()
		if taken := leader.raft.Stats()["last_snapshot_index"]; taken != "0" || err == nil || !strings.Contains(err.Error(), "disk is full") {
			t.Errorf("snapshot at %s: %v", taken, err)
		}
	})
}
