package members

import (
	"fmt"
	"net/netip"
	"testing"

	"nactor/cluster"
	"nactor/internal/settings"
)

func peers(hosts ...string) (out []settings.Peer) {
	for _, host := range hosts {
		out = append(out, settings.Peer{Host: host, Port: 8848})
	}
	return out
}

func TestListHasEachNodeOnce(t *testing.T) {
	dns := map[string]string{"n1": "10.0.0.1", "n2": "10.0.0.2", "n3": "10.0.0.2" /* stale */, "n2.example": "10.0.0.2"}
	lookup := func(host string) []netip.Addr {
		if isIP(host) {
			return []netip.Addr{netip.MustParseAddr(host)}
		}
		return []netip.Addr{netip.MustParseAddr(dns[host])}
	}
	for _, tt := range []struct {
		what   string
		list   []settings.Peer
		second string // as the second node calls itself
		want   []settings.Peer
	}{
		{"without this node", peers("n2"), "n2", peers("n2", "n1")},
		{"an address beside its name", peers("n1", "n2", "10.0.0.2"), "n2", peers("n1", "n2")},
		{"a name beside its address", peers("n1", "n2", "10.0.0.2"), "10.0.0.2", peers("n1", "10.0.0.2")},
		{"a node that does not know its name", peers("n1", "n2"), "10.0.0.2", peers("n1", "10.0.0.2")},
		{"a node that has another name", peers("n1", "n2.example"), "n2", peers("n1", "n2")},
		{"stale DNS", peers("n1", "n2", "n3"), "n2", peers("n1", "n2", "n3")},
	} {
		l := NewList(&settings.Config{IP: "n1", Port: 8848, Peers: tt.list}, nil)
		all := []*cluster.Member{
			{Host: "n1", IP: netip.MustParseAddr("10.0.0.1"), HTTPPort: 8848, Status: cluster.Alive},
			{Host: tt.second, IP: netip.MustParseAddr("10.0.0.2"), HTTPPort: 8848, Status: cluster.Alive},
		}
		known := findAliases(tt.list, all, nil, lookup)
		all[1].Status = cluster.Failed // an alias outlasts its node
		l.aliases.Store(new(findAliases(tt.list, all, known, lookup)))
		if got := l.Peers(); fmt.Sprint(got) != fmt.Sprint(tt.want) {
			t.Errorf("%s: %v, want %v", tt.what, got, tt.want)
		}
	}
}

func TestDefinesCluster(t *testing.T) {
	for _, tt := range []struct {
		list, join []settings.Peer
		want       bool
	}{
		{nil, peers("n1"), false},
		{peers("n1"), nil, true},
		{peers("n1"), peers("n1"), true},
		{peers("n1"), peers("alias"), true},
		{peers("n1"), []settings.Peer{{Host: "n1", Port: 9850}}, true},
		{peers("n1"), peers("n2"), false},
		{peers("n1", "n2"), peers("n3"), true},
	} {
		list := NewList(&settings.Config{IP: "n1", Port: 8848, Peers: tt.list, Join: tt.join}, nil)
		list.aliases.Store(&aliases{peers("alias")[0]: peers("n1")[0]})
		if got := list.DefinesCluster(); got != tt.want {
			t.Errorf("list %v, joining %v: %t", tt.list, tt.join, got)
		}
	}
}
