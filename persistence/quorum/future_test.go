package quorum

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"nactor/persistence/storetest"
)

func TestCloseLeavesNoFuturePending(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		n := newTestCluster(t, 1, nil).leader()
		slow := n.futures.watch(func() raft.Future { return slowFuture{} })
		n.crash(t)
		if len(slow) == 0 {
			t.Error("raft was shut down before a future completed")
		}
		if err := n.await(func() raft.Future { return slowFuture{} }); !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("a call after Close: %v", err)
		}
	})
}

type slowFuture struct{}

func (slowFuture) Error() error {
	time.Sleep(time.Second)
	return nil
}

func TestRejectedMembershipChangeSaysWhy(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		n := newTestCluster(t, 1, nil).leader()
		err := n.awaitMembers(t.Context(), func() raft.Future { return n.raft.AddVoter("other", raft.ServerAddress(n.addr), 0, 0) })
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
