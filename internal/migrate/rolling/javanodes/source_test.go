package javanodes

import (
	"net/netip"
	"testing"
)

func TestFindSource(t *testing.T) {
	a := netip.MustParseAddr
	self, second, peer := a("10.0.0.1"), a("10.0.0.9"), a("10.0.0.2")
	for name, tt := range map[string]struct {
		local []netip.Addr
		from  netip.Addr
		want  Source
	}{
		"listed source":   {[]netip.Addr{second, self}, self, Source{Listed: self}},
		"unlisted source": {[]netip.Addr{second, self}, second, Source{self, second, peer}},
		"no member":       {[]netip.Addr{second}, second, Source{}},
	} {
		if got := findSource([]netip.Addr{peer, self}, tt.local, func(netip.Addr) netip.Addr { return tt.from }); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
