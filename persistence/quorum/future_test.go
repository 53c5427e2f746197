package quorum

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"nactor/persistence/storetest"
)

// This fails if a release of raft renames the field that watch sets.
func TestWatchEndsWithoutAResult(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		leader := newTestCluster(t, 3, nil).leader()
		result, stop := watch(leader.raft.Barrier(0)) // pending until virtual time advances
		stop()
		if err := <-result; !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("the wait ended with %v", err)
		}
	})
}

func TestRejectedMembershipChangeSaysWhy(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		n := newTestCluster(t, 1, nil).leader()
		err := n.awaitMembers(t.Context(), n.raft.AddVoter("other", raft.ServerAddress(n.addr), 0, 0))
		if err == nil || !strings.Contains(err.Error(), "duplicate address") {
			t.Errorf("got %v, want raft's reason", err)
		}
	})
}

// Raft rejects writes during a transfer. If that fails, no new term prompts their retry.
func TestWriteDuringFailedTransfer(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, dead := c.leader(), c.follower()
		dead.crash(t)
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 1))
		leader.raft.LeadershipTransferToServer(raft.ServerID(dead.NodeID()), raft.ServerAddress(dead.addr))
		synctest.Wait()
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 2))
	})
}
