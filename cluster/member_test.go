package cluster

import (
	"net/netip"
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
	if got := newMembers([]*Member{dead, up, left}, "", nil).At("10.0.0.1:8848"); got != up {
		t.Errorf("%+v", got)
	}
	if got := newMembers([]*Member{dead}, "", nil).At("10.0.0.1:8848"); got != dead {
		t.Errorf("%+v", got)
	}
	if got := newMembers([]*Member{dead}, "", nil).At("10.0.0.2:8848"); got != nil {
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
		known = newMembers([]*Member{m}, "", nil)
	}
}

// Node c starts beside a and b, and has no version in common with b. All agree that it is excluded.
func TestIncompatibleProtocols(t *testing.T) {
	const first, v080, v090, later = "", "5-8", "8-9", "1001-1002"
	current := protocol.Supported().String()
	advice := ":1 runs a release before 0.9.0: upgrade through 0.9.0, or restart all nodes at once with the new release"
	for _, tt := range []struct{ a, b, c, ending string }{
		{current, current, v080, ". c" + advice},
		{current, current, first, ". c" + advice},
		{v090, current, v080, ". c" + advice},
		{v090, v080, current, ". b" + advice},
		{current, current, later, "Run a release on c:1 that supports one of the other nodes' versions"},
	} {
		all := []*Member{
			{ID: "a", Host: "a", HTTPPort: 1, Protocols: protocol.Parse(tt.a), Status: Alive, State: Ready},
			{ID: "b", Host: "b", HTTPPort: 1, Protocols: protocol.Parse(tt.b), Status: Alive, State: Ready},
			{ID: "c", Host: "c", HTTPPort: 1, Protocols: protocol.Parse(tt.c), Status: Alive, State: Joining},
		}
		for self, want := range map[string][]Status{"b": {Alive, Alive, Incompatible}, "c": {Incompatible, Incompatible, Alive}} {
			ms := newMembers(all, self, nil)
			if got := []Status{ms.Find("a").Status, ms.Find("b").Status, ms.Find("c").Status}; !slices.Equal(got, want) {
				t.Errorf("%+v: node %s sees %v, want %v", tt, self, got, want)
			}
			if why := ms.Incompatibility("c"); !strings.HasPrefix(why, "c:1 speaks protocol versions") || !strings.HasSuffix(why, tt.ending) {
				t.Errorf("%+v: node %s says %q", tt, self, why)
			}
			if why := ms.Incompatibility("b"); why != "" {
				t.Errorf("%+v: node %s excludes b: %s", tt, self, why)
			}
			if owners := ms.Ring().Owners(); slices.Contains(owners, "c") || self == "c" && len(owners) > 0 {
				t.Errorf("%+v: node %s believes that %v own services", tt, self, owners)
			}
		}
	}
}

// A pod that lost its volume has a new id and IP address, and its old name.
func TestRemoteEndpoint(t *testing.T) {
	pod := func(id, ip string, status Status, start uint64) *Member {
		return &Member{ID: id, Host: "pod", IP: netip.MustParseAddr(ip), ActorPort: 9849, Status: status, startID: start}
	}
	for want, all := range map[string][]*Member{
		"10.0.0.2:9849":  {pod("a", "10.0.0.1", Failed, 3), pod("b", "10.0.0.2", Suspect, 2), pod("c", "10.0.0.3", Left, 4)},
		"[fd00::2]:9849": {pod("a", "fd00::1", Alive, 1), pod("b", "fd00::2", Alive, 3), pod("c", "fd00::3", Alive, 2)},
		"pod:9849":       nil,
	} {
		if got := newMembers(all, "", nil).ActorEndpoint("pod:9849"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
