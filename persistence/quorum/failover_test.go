package quorum

import (
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/persistence/storetest"
)

// campaigns counts the elections that did not wait for raft's timeout, by their log lines.
type campaigns struct{ atomic.Int64 }

func (c *campaigns) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "the leader refuses connections") {
		c.Add(1)
	}
	return len(line), nil
}

func TestFastFailoverAfterLeaderCrash(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		var started campaigns
		c := newTestCluster(t, 3, func(o *Options) {
			o.Heartbeat, o.Timeout, o.Logger = 2*time.Second, time.Minute, slog.New(slog.NewTextHandler(&started, nil))
		})
		for _, n := range c.nodes {
			storetest.MustCommit(t, n, storetest.Service(storetest.Key, 1))
		}
		if started.Load() > 0 {
			t.Fatal("an election was started against a live leader")
		}
		c.leader().crash(t)
		storetest.MustCommit(t, c.follower(), storetest.Service(storetest.Key, 1))
		if started.Load() == 0 {
			t.Error("the followers waited for raft's timeout")
		}
	})
}

func TestLeadershipGoesToALiveNode(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leader()
		storetest.MustCommit(t, leader, storetest.Service(storetest.Key, 1))
		c.awaitState(storetest.ServicesOf(t, leader))
		followers := slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n == leader })
		if followers[1].NodeID() == string(leader.transport.Followers()[0]) {
			slices.Reverse(followers)
		}
		followers[0].crash(t) // the first choice
		leader.TransferLeadership()
		if c.leader() != followers[1] {
			t.Error("the live follower is not the leader")
		}
	})
}
