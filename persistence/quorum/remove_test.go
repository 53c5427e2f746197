package quorum

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/test/harness/proctest"
)

func TestLeaderIsRemovedByItsSuccessor(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 2, nil)
		old := c.leader()
		if _, err := old.PutDocument(t.Context(), "a", 0, []byte("a")); err != nil {
			t.Fatal(err)
		}
		term := old.term()
		if err := old.Remove(t.Context(), old.NodeID()); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			if n == old {
				continue
			}
			var removal raft.Log
			proctest.Eventually(t, waitTimeout, "the removal is applied", func() bool {
				return n.entry(n.Index(), &removal) == nil && removal.Type == raft.LogConfiguration
			})
			if removal.Term <= term || len(n.Peers()) != 1 {
				t.Errorf("removed in term %d, after a leader of term %d; members %v", removal.Term, term, n.Peers())
			}
		}
	})
}

func TestLeavingNodeRefusesToBeAdded(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 3} { // a sole voter sends another ping
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newTestCluster(t, size, nil)
				leader := c.leader()
				leaving := c.follower()
				if err := leaving.Leave(t.Context()); err != nil {
					t.Fatal(err)
				}
				err := leader.AddVoter(t.Context(), leaving.NodeID(), leaving.addr)
				refused := err != nil && strings.Contains(err.Error(), "it is leaving")
				if !refused || len(leader.Peers()) != size-1 {
					t.Errorf("AddVoter: %v; members %v", err, leader.Peers())
				}
			})
		})
	}
}
