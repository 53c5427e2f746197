package quorum

import (
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// Readers get a change after the database has it, and much later if it is a large snapshot. A node that
// became ready in between would list what it had before its restart.
func TestCaughtUpWaitsForReaders(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, n := c.leader(), c.follower()
		n.crash(t)
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 1))
		arrived, release := make(chan struct{}), make(chan struct{})
		n.options = func(o *Options) {
			o.OnApply = func(records []naming.Record, _ bool) {
				if len(records) > 0 {
					close(arrived)
					<-release
				}
			}
		}
		c.start(n)
		select {
		case <-arrived:
		case <-time.After(waitTimeout):
			t.Error("the write that the node has missed does not arrive")
		}
		if n.CaughtUp() {
			t.Error("the node has caught up while its readers lack a write, want it to wait for them")
		}
		close(release)
		proctest.Eventually(t, waitTimeout, "caught up", n.CaughtUp)
	})
}
