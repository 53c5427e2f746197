package cluster

import (
	"strings"
	"testing"

	"nactor/cluster/protocol"
)

func TestClustersDoNotMerge(t *testing.T) {
	// One letter per node: its cluster, in upper case if the node is serving, or "-" if it has no
	// cluster id.
	for _, tt := range []struct {
		nodes    string
		self     int
		sees     string // x marks an incompatible node
		excluded bool   // self cannot join
	}{
		{"Aa-", 0, "...", false},
		{"Abb-", 0, ".xx.", false},
		{"Abb-", 1, "x..x", true},
		{"Abb-", 3, ".xx.", false},
		{"aab", 2, "xx.", true},
		{"AB", 0, ".x", true},
		{"AB", 1, "x.", false},
		{"abC", 0, ".xx", true},
	} {
		var all []*Member
		for i, c := range strings.Split(tt.nodes, "") {
			m := &Member{ID: string(rune('0' + i)), Host: "h", HTTPPort: 1 + i, RemotePort: 2, RaftPort: 3, SerfPort: 4, Protocols: protocol.Supported(), State: Joining}
			if m.Cluster = strings.Trim(strings.ToLower(c), "-"); c != strings.ToLower(c) {
				m.State = Ready
			}
			m, _ = parseMember(m.ID, m.tags())
			m.Status = Alive
			all = append(all, m)
		}
		ms, sees := newMembers(all, all[tt.self].ID), ""
		for _, m := range ms.All() {
			sees += map[Status]string{Alive: ".", Incompatible: "x"}[m.Status]
		}
		if why := ms.Incompatibility(all[tt.self].ID); sees != tt.sees || strings.Contains(why, "--replace-node") != tt.excluded {
			t.Errorf("%+v: sees %s; %q", tt, sees, why)
		}
	}
}
