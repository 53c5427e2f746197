package cluster

import (
	"strings"
	"testing"

	"nactor/cluster/protocol"
)

// storeView returns the membership of the first of some nodes. Each is a letter and flags.
//
//	a, b    the id of its store; a is the older one
//	o, n    it has data but no id, and runs an unsupported release or this release
//	e       it is empty
//	upper   it is serving
//	k, l    the first node knows it as a member, or lists it; a node with data knows itself
//	d, r    it is down, or removed
func storeView(nodes string) (*Members, []*Member) {
	var all []*Member
	l, flags := &Lineage{}, map[string]string{}
	for i, text := range strings.Fields(nodes) {
		store := strings.ToLower(text[:1])
		m := &Member{
			ID: string(rune('0' + i)), Host: "h", HTTPPort: 1 + i, ActorPort: 2, RaftPort: 3, SerfPort: 4,
			Protocols: protocol.Supported(), State: Joining, Cluster: OriginalCluster,
		}
		switch store {
		case "e":
			m.Cluster = ""
		case "o":
			m.Protocols = protocol.Parse("1-4")
		case "a", "b":
			m.Store = strings.Repeat(store, 16)
		}
		if store != text[:1] {
			m.State = Ready
		}
		m, _ = parseMember(m.ID, m.tags())
		m.Status, m.removed = Alive, strings.Contains(text[1:], "r")
		if strings.Contains(text[1:], "d") {
			m.Status = Failed
		}
		flags[m.ID], flags[m.Addr()] = text[1:], text[1:]
		all = append(all, m)
	}
	l.Store = all[0].Store
	l.Single = !strings.Contains(nodes, "k")
	l.Knows = func(id string) bool { return strings.Contains(flags[id], "k") || id == "0" && all[0].hasData() }
	l.IsSeed = func(addr string) bool { return strings.Contains(flags[addr], "l") }
	return newMembers(all, "0", l), all
}

func TestStoresDoNotMerge(t *testing.T) {
	for _, tt := range []struct {
		what, nodes string
		sees        string // x marks an incompatible node, _ a forgotten one
		yields      bool
	}{
		{"members and an empty node", "A A a e", "....", false},
		{"a dead node of another store", "A Bd Ad", "._.", false},

		{"a single node that lists a cluster", "B Al Al e", ".xxx", true},
		{"the same, if it is older", "A Bl Bl", ".xx", true},
		{"the same, when all have restarted", "a bl bl", ".xx", true},
		{"a cluster that lists a single node", "b b Al", "..x", false},
		{"a single node that an older cluster has found", "B A A", ".xx", true},
		{"the last node of a larger cluster", "B Bkd A A", "..xx", false},
		{"a single node that a younger cluster has found", "A B B", ".xx", false},
		{"a starting single node that lists a serving one", "a Bl", ".x", true},
		{"the serving one", "B al", ".x", false},
		{"the younger of two serving ones", "B Al", ".x", true},
		{"the older of two serving ones", "A Bl", ".x", false},
		{"a larger, older cluster that is not listed", "B B A A A", "..xxx", false},
		{"a larger, younger cluster that is listed", "a a Bl Bl Bl", "..xxx", false},
		{"that cluster, when it starts", "b b b Al Al", "...xx", true},
		{"a smaller, younger cluster that lists the older one", "B B Al Al Al", "..xxx", true},
		{"a serving cluster that lists a smaller one", "B B B Al Al", "...xx", false},
		{"the members that a recovery has removed", "b alr alr", ".xx", false},

		{"members without an id", "A Nk nk", "...", false},
		{"strangers without an id", "A A N N", "..xx", false},
		{"a voter that has joined another store", "A A Bk", "..x", false},
		{"a node that was down when the id was given", "n Ak A B", "...x", false},
		{"two clusters that have no id yet", "n nk nl nl nl", "..xxx", false},

		{"an empty node joins a cluster whose id is new", "e N N A", "....", false},
		{"an empty node prefers the listed store", "e A A bl", ".xx.", false},
		{"then the serving one", "e al Bl", ".x.", false},
		{"then the older one", "e Bl Al", ".x.", false},
	} {
		ms, all := storeView(tt.nodes)
		sees := ""
		for _, m := range all {
			switch found := ms.Find(m.ID); {
			case found == nil:
				sees += "_"
			case found.Status == Incompatible:
				sees += "x"
			default:
				sees += "."
			}
			if why := ms.Incompatibility(m.ID); !tt.yields && strings.Contains(why, "--replace-node") != strings.HasSuffix(sees, "x") {
				t.Errorf("%s: of node %s it says %q", tt.what, m.ID, why)
			}
		}
		why := ms.Incompatibility("0")
		preferred, listed := ms.Preferred()
		if listed != (tt.yields && strings.Contains(tt.nodes, "l")) {
			t.Errorf("%s: listed is %v", tt.what, listed)
		}
		if sees != tt.sees || strings.Contains(why, "--replace-node") != tt.yields || (preferred != nil) != tt.yields {
			t.Errorf("%s: sees %s, want %s; %q", tt.what, sees, tt.sees, why)
		}
	}
}

func TestForeignNodesDoNotDecideTheProtocol(t *testing.T) {
	if ms, _ := storeView("A O O"); len(ms.incompatible) > 0 {
		t.Errorf("excluded for their protocol versions: %v", ms.incompatible)
	}
}

// A recovery keeps the records of the old members, and announces its id as the cluster.
func TestRecoveredStoreRejectsKnownMember(t *testing.T) {
	_, all := storeView("A N N")
	all[0].Cluster, all[2].Cluster = all[0].Store, all[0].Store
	all[2], _ = parseMember("2", all[2].tags())
	all[2].Status = Alive
	ms := newMembers(all, "0", &Lineage{
		Store: all[0].Store, Knows: func(id string) bool { return id != "2" }, IsSeed: func(string) bool { return false },
	})
	if !ms.Foreign("1") || ms.Foreign("2") {
		t.Errorf("foreign: %v", ms.foreign)
	}
}
