package quorum

import (
	"bytes"
	"testing"

	"nactor/cmd/nactor/proctest"
)

// A few large entries are far below raft's thresholds, which count entries.
func TestLogIsBoundedInBytes(t *testing.T) {
	const limit = 200_000
	c := newTestCluster(t, 3, func(o *Options) { o.SnapshotBytes = limit })
	leader := c.leader()
	for version := range uint64(20) {
		if _, err := leader.PutDocument(t.Context(), "large", version, bytes.Repeat([]byte{'x'}, limit/8)); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range c.nodes {
		proctest.Eventually(t, patience, "a compacted log", func() bool {
			first, _ := n.log.FirstIndex()
			return first > 10 && n.log.Size() <= limit
		})
	}
}
