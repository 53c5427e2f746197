package network

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestPerimeter(t *testing.T) {
	interfaces := []netip.Prefix{netip.MustParsePrefix("198.51.100.7/24"), netip.MustParsePrefix("2001:db8:1::7/64")}
	p := Perimeter{Admitted: func() []netip.Prefix { return Own(interfaces) }}
	for inside, addresses := range map[bool]string{
		true: "127.0.0.9 ::1 10.1.2.3 172.31.0.1 192.168.0.1 fd00::1 169.254.0.1 fe80::1%eth0 100.64.0.1 100.127.255.255 ::ffff:100.64.0.1 " +
			"198.19.0.1 240.10.0.2 192.0.0.2 fec0::1 198.51.100.7 2001:db8:1::8",
		false: "203.0.113.2 ::ffff:203.0.113.2 172.32.0.1 100.128.0.1 198.20.0.1 198.51.100.8 2001:db8::1",
	} {
		for address := range strings.FieldsSeq(addresses) {
			if got := p.Contains(netip.MustParseAddr(address)); got != inside {
				t.Errorf("%s: got %t, want %t", address, got, inside)
			}
		}
	}
}

// Members join and leave, and interfaces get other addresses.
func TestPerimeterFollowsItsNetworks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var members []netip.Prefix
		p := Perimeter{Admitted: func() []netip.Prefix { return members }}
		member := netip.MustParsePrefix("203.0.113.2/32")
		for _, members = range [][]netip.Prefix{nil, {member}, nil} {
			time.Sleep(2 * admittedTTL)
			if got := p.Contains(member.Addr()); got != (members != nil) {
				t.Errorf("with the members %v: got %t", members, got)
			}
		}
	})
}
