package distro_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

func TestRaft(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(2, distrotest.Options{})
		node := t.Client().Node(java[1].Address)
		first, second := distro.MemberAt(java[0].Address).RaftAddress(), distro.MemberAt(java[1].Address).RaftAddress()

		members, err := node.Nodes(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := members[1].ExtendInfo.Raft.Groups[distro.PersistentGroup].Leader; got != first {
			t.Fatalf("the leader is %s, want %s", got, first)
		}
		if err := distro.TransferRaftLeader(t.Context(), first, distro.PersistentGroup, second); err != nil {
			t.Fatal(err)
		}
		remove := func() error { return distro.RemoveRaftPeer(t.Context(), second, distro.PersistentGroup, first) }
		if err := remove(); err == nil || !strings.Contains(err.Error(), "another configuration change") {
			t.Errorf("a busy group returned %v", err)
		}
		proctest.Eventually(t, time.Minute, "the group is not busy any more", func() bool { return remove() == nil })
		peers := func() []string {
			peers, err := distro.RaftPeers(t.Context(), second, distro.PersistentGroup)
			if err != nil {
				t.Fatal(err)
			}
			return peers
		}
		if got := peers(); !slices.Equal(got, []string{second}) {
			t.Errorf("the group has the members %v", got)
		}
		absent := distro.MemberAt(t.Addresses(1)[0]).RaftAddress()
		if distro.AddRaftPeer(t.Context(), second, distro.PersistentGroup, absent) == nil {
			t.Error("adding a peer that is not running succeeded: its caller would not retry")
		}
		if err := distro.AddRaftPeer(t.Context(), second, distro.PersistentGroup, first); err != nil {
			t.Fatal(err)
		}
		if got := peers(); !slices.Equal(got, []string{second, first}) {
			t.Errorf("the group has the members %v", got)
		}
	})
}
