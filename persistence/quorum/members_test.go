package quorum

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// The second node stalls before it learns that it was added. The first loses its lease, and can be
// elected again only with the vote of that node.
func TestSecondVoterStallsWhileItIsAdded(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 1, nil)
		first := c.leader()
		var resumed atomic.Bool
		second := c.add(t.TempDir(), func(o *Options) {
			o.CheckPeer = func(string) error {
				if len(first.Peers()) == 2 && !resumed.Load() {
					return errors.New("stalled")
				}
				return nil
			}
		})
		_ = first.AddVoter(t.Context(), second.NodeID(), second.addr) // its outcome is open
		proctest.Eventually(t, time.Minute, "the first node steps down", func() bool { return !first.IsLeader() })
		if second.mayVoteFor("another") {
			t.Error("an empty node would vote for a node that has not added it")
		}
		resumed.Store(true)
		proctest.Eventually(t, time.Minute, "the second node catches up", second.CaughtUp)
		storetest.MustCommit(t, second, storetest.Instance(storetest.Key, 1))
	})
}
