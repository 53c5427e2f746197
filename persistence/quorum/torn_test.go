package quorum

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/persistence/file/filetest"
	"nactor/persistence/raftlog"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// tear undoes the last write to the log of a stopped node by zeroing its meta page.
func (n *testNode) tear(t *testing.T) {
	t.Helper()
	path := filepath.Join(n.dir, raftlog.File)
	f, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	clear(f[filetest.MetaOffset(f):][:filetest.PageSize])
	if err := os.WriteFile(path, f, 0o600); err != nil {
		t.Fatal(err)
	}
}

// An acknowledged write is on the leader and on one follower, which loses it from its log. That
// follower must not elect the third node, and is repaired when the leader is back.
func TestTornLogAbstainsUntilRepaired(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leader()
		lagging := c.follower()
		storetest.MustCommit(t, lagging, storetest.Instance(storetest.Key, 1))
		lagging.crash(t)
		torn := c.follower()
		storetest.MustCommit(t, torn, storetest.Instance(storetest.Key, 2))
		want := storetest.ServicesOf(t, torn)
		leader.transport.Disconnect()
		torn.crash(t)
		leader.crash(t)
		torn.tear(t)

		c.start(torn)
		torn.crash(t) // the torn page is overwritten by now
		c.start(torn)
		c.start(lagging)
		vote := func(from, to *testNode) error {
			req := &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.NodeID()), Addr: []byte(from.NodeID())},
				Term:      1000, LastLogIndex: 1000, LastLogTerm: 1000,
			}
			return from.transport.RequestVote(raft.ServerID(to.NodeID()), raft.ServerAddress(to.addr), req, new(raft.RequestVoteResponse))
		}
		for _, err := range []error{vote(lagging, torn), vote(torn, lagging)} {
			if err == nil || !strings.Contains(err.Error(), "stays out of elections") {
				t.Fatalf("the torn node took part in an election: %v", err)
			}
		}

		c.start(leader)
		proctest.Eventually(t, waitTimeout, "the log is repaired", func() bool { return !torn.Abstains() })
		c.awaitState(want)
		if c.leader() == torn {
			lagging.crash(t)
		} else {
			c.leader().crash(t)
		}
		c.leader()
		storetest.MustCommit(t, torn, storetest.Instance(storetest.Key, 3)) // it counts for the quorum again
	})
}

// The only member has no leader to repair its log. It keeps what its database has, and later writes
// are not mistaken for entries that it has already applied.
func TestTornLogOfTheOnlyMember(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		for i := range 2 {
			storetest.MustCommit(t, n, storetest.Instance(storetest.Key, i))
		}
		applied := n.Index()
		n.crash(t)
		n.tear(t)
		c.start(n)
		if n.raft.LastIndex() < applied {
			t.Errorf("the log resumes at entry %d, but the database has applied %d", n.raft.LastIndex(), applied)
		}
		storetest.MustCommit(t, c.leader(), storetest.Instance(storetest.Key, 2))
		if saved, _ := n.Saved(storetest.Key); len(saved.Instances) != 3 {
			t.Errorf("%d instances of 3", len(saved.Instances))
		}
	})
}
