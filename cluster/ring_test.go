package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/cluster/protocol"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/test/harness/randtest"
)

func nodeIDs(n int) []string {
	var ids []string
	for i := range n {
		ids = append(ids, fmt.Sprintf("node-%d", i))
	}
	return ids
}

func shares(r *Ring) map[string]int {
	by := map[string]int{}
	for p := range naming.Partitions {
		by[r.Owner(p)]++
	}
	return by
}

func TestRingIsEven(t *testing.T) {
	for _, n := range []int{1, 2, 3, 5, 9} {
		for id, got := range shares(newRing(nodeIDs(n))) {
			if want := naming.Partitions / n; got < want*3/4 || got > want*5/4 {
				t.Errorf("%d nodes: %s owns %d partitions, want about %d", n, id, got, want)
			}
		}
	}
	if r := newRing(nil); r.Owner(0) != "" || r.Owner(naming.Partitions-1) != "" {
		t.Error("an empty ring has an owner")
	}
}

// A joining node takes its share and moves nothing else. The ring depends only on its set of nodes.
func TestRingMovesLittle(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-f0-9]{8}`), 1, 8, rapid.ID[string]).Draw(t, "ids")
		fresh := rapid.StringMatching(`[g-z]{8}`).Draw(t, "fresh")
		before, after := newRing(slices.Clone(ids)), newRing(append(slices.Clone(ids), fresh))
		for p := range naming.Partitions {
			if o := after.Owner(p); o != before.Owner(p) && o != fresh {
				t.Fatalf("partition %d went from %s to %s", p, before.Owner(p), o)
			}
		}
		slices.Reverse(ids)
		if again := newRing(ids); again.ID() != before.ID() || again.owner != before.owner {
			t.Fatal("the order of the nodes matters")
		}
		if before.ID() == after.ID() {
			t.Fatal("two rings have one id")
		}
	})
}

func TestMembersKeepCurrentProcess(t *testing.T) {
	m := func(id, process string, startID uint64, status Status, state State) *Member {
		return &Member{ID: id, Process: process, startID: startID, Status: status, State: state, Host: "h", HTTPPort: 1}
	}
	ms := newMembers([]*Member{
		m("a", "a-1", 1, Alive, Ready), // killed and started again before gossip noticed
		m("a", "a-2", 2, Alive, Joining),
		m("b", "b-1", 5, Failed, Ready),
		m("c", "c-1", 1, Suspect, Ready),
		m("d", "d-1", 1, Alive, Leaving),
		m("e", "e-1", 1, Alive, Ready),
	}, "", nil)
	// A second process was started from a copy of the node's home directory, at another address.
	first, copied := m("x", "x-1", 1, Alive, Ready), m("x", "x-2", 2, Alive, Joining)
	copied.HTTPPort = 2
	for _, status := range []Status{Alive, Left, Failed} {
		copied.Status = status
		for _, list := range [][]*Member{{first, copied}, {copied, first}} {
			if got := newMembers(list, "", nil).Find("x").Process; got != "x-1" {
				t.Errorf("with a copy that is %s, x is %s", status, got)
			}
		}
	}
	// A node that was killed has come back at another address.
	moved := m("x", "x-2", 2, Alive, Joining)
	moved.HTTPPort = 2
	dead := m("x", "x-1", 1, Failed, Ready)
	if got := newMembers([]*Member{dead, moved}, "", nil).Find("x").Process; got != "x-2" {
		t.Errorf("x is %s after it moved", got)
	}
	if got := ms.Find("a").Process; got != "a-2" {
		t.Errorf("a is %s", got)
	}
	if got := ms.Ring().Owners(); !slices.Equal(got, []string{"e"}) {
		t.Errorf("owners %v, want only the nodes that are alive and ready", got)
	}
}

// Serf fails to start, or to update the tags, if they exceed 512 bytes.
func TestLargestTagsFit(t *testing.T) {
	no, id := false, "8f0c9f3e-1d7a-4d38-9a3c-1a2b3c4d5e6f"
	m := &Member{
		ID: id, Host: strings.Repeat("h", 253), HTTPPort: 65535, ActorPort: 65535, RaftPort: 65535, SerfPort: 65535,
		Version: "2.0.3", Release: strings.Repeat("1", 100), Protocols: protocol.Supported(), State: Joining, ReadyToUpgrade: &no,
		Bootstrapped: true, Tunneled: true, Remote: true, DoubleWriteClosed: true, Removed: id, Cluster: OriginalCluster, Store: id[:16],
		Stall: nodestate.FullAndBehind, Database: DatabaseUp, DatabaseID: id[:16],
		startID: uint64(time.Now().UnixMilli()),
	}
	for ; m.Host != ""; m.Host = m.Host[1:] { // a shorter name leaves room for more tags
		size := 4 // serf's magic byte, and MessagePack's header of a map
		for key, value := range m.tags() {
			size += 1 + len(key) + 1 + len(value)
			if len(value) > 31 {
				size += 2
			}
		}
		if size > 512 {
			t.Errorf("with a host name of %d bytes, the tags take %d", len(m.Host), size)
		}
	}
}

func TestTagsRoundTrip(t *testing.T) {
	yes := true
	m := &Member{
		ID: "8f0c9f3e-1d7a-4d38-9a3c-1a2b3c4d5e6f", Process: "p", Host: "fe80::1", HTTPPort: 65535, ActorPort: 1, RaftPort: 2, SerfPort: 3,
		Version: "2.0.3", Release: "0.2.0", State: Ready, ReadyToUpgrade: &yes, Bootstrapped: true, Intent: "3,,false", Cluster: OriginalCluster, Store: "s", Tunneled: true, Stall: nodestate.SlowDisk, Database: DatabaseDown, DatabaseID: "d", startID: uint64(time.Now().UnixMilli()),
	}
	got, ok := parseMember("p", m.tags())
	if !ok || *got.ReadyToUpgrade != yes {
		t.Fatalf("%+v, %v", got, ok)
	}
	got.ReadyToUpgrade = m.ReadyToUpgrade
	if *got != *m {
		t.Errorf("%+v, want %+v", got, m)
	}
	for _, tags := range []map[string]string{nil, {"id": "x"}, {"id": "x", "h": "y", "http": "0"}} {
		if m, ok := parseMember("p", tags); ok {
			t.Errorf("%v is parsed as a member: %+v", tags, m)
		}
	}
}
