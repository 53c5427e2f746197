package members

import (
	"maps"
	"net/netip"
	"testing"

	"nactor/cluster"
)

func TestHostIPs(t *testing.T) {
	old, current := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	got := hostIPs(
		[]*cluster.Member{{Host: "moved", IP: current, Status: cluster.Alive}, {Host: "10.0.0.2", IP: current, Status: cluster.Alive}},
		[]cluster.Seed{{"moved:9850"}, {"down:9850"}, {"unseen:9850"}},
		map[string]netip.Addr{"moved": old, "down": old, "removed": old})
	if want := (map[string]netip.Addr{"moved": current, "down": old}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
