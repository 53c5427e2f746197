package quorum

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// An empty node at a dead member's address neither votes nor responds to pings on that member's
// behalf, even after it has received the log. It can be added once the dead member is removed.
func TestFreshNodeAtADeadMembersAddress(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, dead := c.leader(), c.follower()
		storetest.MustCommit(t, leader, storetest.Instance(storetest.Key, 1))
		dead.crash(t)
		fresh := c.add(t.TempDir(), nil)
		c.mu.Lock()
		c.addrs[dead.NodeID()] = fresh.addr
		c.mu.Unlock()

		sender := c.rogueNode(leader.NodeID())
		at := raft.ServerAddress(fresh.addr)
		vote := func() {
			t.Helper()
			term := leader.raft.CurrentTerm() + 1
			resp := &raft.RequestVoteResponse{}
			err := sender.RequestVote("", at, &raft.RequestVoteRequest{RPCHeader: sender.header(), Term: term, LastLogIndex: 1 << 40, LastLogTerm: term}, resp)
			if err == nil || !strings.Contains(err.Error(), "not a member") || resp.Granted {
				t.Errorf("the new node voted: %v %v", resp, err)
			}
			preResp := &raft.RequestPreVoteResponse{}
			err = sender.RequestPreVote("", at, &raft.RequestPreVoteRequest{RPCHeader: sender.header(), Term: term, LastLogIndex: 1 << 40, LastLogTerm: term}, preResp)
			if err == nil || !strings.Contains(err.Error(), "not a member") || preResp.Granted {
				t.Errorf("the new node granted a pre-vote: %v %v", preResp, err)
			}
		}
		vote()
		// A leader that takes it for the dead node sends it the log.
		m := &raft.AppendEntriesRequest{RPCHeader: sender.header(), Term: leader.term(), Entries: []*raft.Log{{}}}
		if err := leader.entry(1, m.Entries[0]); err != nil {
			t.Fatal(err)
		}
		if err := sender.AppendEntries("", at, m, &raft.AppendEntriesResponse{}); err != nil {
			t.Fatal(err)
		}
		proctest.Eventually(t, waitTimeout, "it has the log", fresh.HasState)
		vote()
		if err := leader.ping(t.Context(), Server{dead.NodeID(), fresh.addr}); err == nil || !strings.Contains(err.Error(), fresh.NodeID()) {
			t.Errorf("it responds for another node: %v", err)
		}
		if err := leader.AddVoter(t.Context(), fresh.NodeID(), fresh.addr); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("two members at one address: %v", err)
		}
		if err := leader.CheckRemovable(t.Context(), dead.NodeID()); err != nil {
			t.Error(err)
		}
		if err := leader.Remove(t.Context(), dead.NodeID()); err != nil {
			t.Fatal(err)
		}
		if err := leader.AddVoter(t.Context(), fresh.NodeID(), fresh.addr); err != nil {
			t.Fatal(err)
		}
		storetest.MustCommit(t, fresh, storetest.Instance(storetest.Key, 2))
		c.awaitState(storetest.ServicesOf(t, leader))
	})
}

func TestCheckRemovable(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader, follower := c.leader(), c.follower()
		if err := leader.CheckRemovable(t.Context(), follower.NodeID()); errdefs.KindOf(err) != errdefs.KindInvalid || !strings.Contains(err.Error(), "it responds") {
			t.Errorf("a live node: %v", err)
		}
		for _, n := range c.nodes {
			if n != leader {
				n.crash(t)
			}
		}
		if err := leader.CheckRemovable(t.Context(), follower.NodeID()); errdefs.KindOf(err) != errdefs.KindUnavailable || !strings.Contains(err.Error(), "of the 2 nodes that would be left 1 respond") {
			t.Errorf("too few are left: %v", err)
		}
		if len(leader.Peers()) != 3 {
			t.Error("the check changed the members")
		}
	})
}
