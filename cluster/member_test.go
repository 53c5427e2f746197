package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/cluster/protocol"
)

// A dead node and its replacement have the same address.
func TestAtPrefersLiveMember(t *testing.T) {
	dead := &Member{ID: "a", Process: "a-1", Host: "10.0.0.1", HTTPPort: 8848, Status: Failed}
	up := &Member{ID: "b", Process: "b-1", Host: "10.0.0.1", HTTPPort: 8848, Status: Alive}
	left := &Member{ID: "c", Process: "c-1", Host: "10.0.0.1", HTTPPort: 8848, Status: Left}
	if got := newMembers([]*Member{dead, up, left}, "").At("10.0.0.1:8848"); got != up {
		t.Errorf("%+v", got)
	}
	if got := newMembers([]*Member{dead}, "").At("10.0.0.1:8848"); got != dead {
		t.Errorf("%+v", got)
	}
	if got := newMembers([]*Member{dead}, "").At("10.0.0.2:8848"); got != nil {
		t.Errorf("%+v", got)
	}
}

// A dead member's last-seen time does not change when the snapshot is rebuilt.
func TestLastSeen(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	var known *Members
	for i, step := range []struct {
		process string
		status  Status
		want    time.Time
	}{
		{"a-1", Failed, time.Time{}}, // never seen alive by this node
		{"a-2", Alive, at(1)},
		{"a-2", Alive, at(2)},
		{"a-2", Suspect, at(3)},
		{"a-2", Failed, at(3)},
		{"a-2", Failed, at(3)},
		{"a-2", Alive, at(6)},
		{"a-3", Failed, time.Time{}},
	} {
		m := &Member{ID: "a", Process: step.process, Status: step.status}
		m.LastSeen = lastSeen(known, m, at(i))
		if !m.LastSeen.Equal(step.want) {
			t.Errorf("step %d: %v, want %v", i, m.LastSeen, step.want)
		}
		known = newMembers([]*Member{m}, "")
	}
}

// A node of the first release advertises no versions. The cluster uses version 1 for as long as it
// may be alive.
func TestProtocol(t *testing.T) {
	member := func(id string, versions protocol.Range, status Status) *Member {
		m := &Member{ID: id, Host: "10.0.0.1", HTTPPort: 1, RemotePort: 2, RaftPort: 3, SerfPort: 4, Protocols: versions, State: Ready}
		got, ok := parseMember(id, m.tags())
		if !ok {
			t.Fatalf("cannot parse %v", m.tags())
		}
		got.Status = status
		return got
	}
	current, first, later := protocol.Range{First: 1, Last: 2}, protocol.Range{First: 1, Last: 1}, protocol.Range{First: 3, Last: 3}
	for status, want := range map[Status]int{Alive: 1, Suspect: 1, Failed: 2, Left: 2} {
		ms := newMembers([]*Member{member("a", current, Alive), member("b", first, status)}, "")
		if got := ms.Protocol(); got != want {
			t.Errorf("with a node of the first release that is %s: version %d, want %d", status, got, want)
		}
	}
	// A node of a much later release starts. Each side marks the other as incompatible.
	for self, want := range map[string][]Status{"a": {Alive, Alive, Incompatible}, "c": {Incompatible, Incompatible, Alive}} {
		joins := member("c", later, Alive)
		joins.State = Joining
		ms := newMembers([]*Member{member("a", current, Alive), member("b", current, Alive), joins}, self)
		var got []Status
		for _, id := range []string{"a", "b", "c"} {
			got = append(got, ms.Find(id).Status)
		}
		if !slices.Equal(got, want) || ms.Incompatibility("a") != "" || !strings.HasPrefix(ms.Incompatibility("c"), "10.0.0.1:1 speaks protocol versions 3-3 and 10.0.0.1:1 speaks 1-2") {
			t.Errorf("node %s sees %v, want %v; %q", self, got, want, ms.Incompatibility("c"))
		}
		if owners := ms.Ring().Owners(); slices.Contains(owners, "c") || self == "c" && len(owners) > 0 {
			t.Errorf("node %s believes that %v own services", self, owners)
		}
	}
}

func TestWithLeader(t *testing.T) {
	withLeader, leaderless := Member{Status: Alive, State: Ready}, Member{Status: Alive, State: Ready, Leaderless: true}
	for name, tt := range map[string]struct {
		b, c Member
		want int
	}{
		"both have a leader":             {withLeader, withLeader, 2},
		"the leader is unreachable":      {withLeader, Member{Status: Suspect, State: Ready}, 1},
		"one lacks changes":              {withLeader, Member{Status: Alive, State: Ready, Behind: true}, 1},
		"nobody has a leader":            {leaderless, leaderless, 0},
		"an older node and no other":     {withLeader, Member{Status: Failed, State: Ready}, 0},
		"an older node cannot report it": {withLeader, leaderless, 0},
	} {
		var all []*Member
		for id, m := range map[string]Member{"a": withLeader, "b": tt.b, "c": tt.c} {
			m.ID = id
			got, _ := parseMember(id, m.tags())
			got.Status = m.Status
			all = append(all, got)
		}
		if got := newMembers(all, "a").WithLeader("a", []string{"a", "b", "c"}); len(got) != tt.want {
			t.Errorf("%s: %d nodes, want %d", name, len(got), tt.want)
		}
	}
}
