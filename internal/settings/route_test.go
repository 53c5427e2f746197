package settings

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAddressLeadsToJoin(t *testing.T) {
	const first, routed, earlier = "192.0.2.1", "192.0.2.2", "192.0.2.3"
	candidates := []netip.Addr{netip.MustParseAddr(first), netip.MustParseAddr(routed), netip.MustParseAddr(earlier)}
	type files = map[string]string
	for name, tt := range map[string]struct {
		data files
		want string
	}{
		"a new node":                     {nil, routed},
		"a member of an earlier release": {files{GossipFile: ""}, first},
		"its failed bootstrap":           {files{GossipFile: "", PromisesFile: ""}, routed},
		"a corrected --join":             {files{GossipFile: "", "hosts.json": `{"routed":"192.0.2.3","joining":true}`}, routed},
		"a member":                       {files{GossipFile: "", "hosts.json": `{"routed":"192.0.2.3"}`}, earlier},
		"a member whose address is gone": {files{GossipFile: "", "hosts.json": `{"routed":"192.0.2.4"}`}, routed},
	} {
		c := &Config{Home: t.TempDir(), IP: first, Join: []Peer{{"192.0.2.9", 8848}}}
		if err := os.Mkdir(c.DataDir(), 0o700); err != nil {
			t.Fatal(err)
		}
		for file, text := range tt.data {
			if err := os.WriteFile(filepath.Join(c.DataDir(), file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c.followJoinRoute(selfFinder{}, candidates, func(netip.Addr) netip.Addr { return candidates[1] })
		if c.IP != tt.want {
			t.Errorf("%s advertises %s, want %s", name, c.IP, tt.want)
		}
	}
}

// Debian resolves a machine's own name to 127.0.1.1.
func TestNoRouteToJoin(t *testing.T) {
	candidates := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}
	for count, want := range map[int]int{1: 0, 2: 1} {
		c := &Config{Home: t.TempDir(), IP: "192.0.2.1", Join: []Peer{{"127.0.1.1", 8848}}}
		if got := c.followJoinRoute(selfFinder{}, candidates[:count], func(to netip.Addr) netip.Addr { return to }); len(got) != want {
			t.Errorf("with %d addresses, the warnings are %q, want %d", count, got, want)
		}
	}
}

func TestFloatingAddressIsNotAdvertised(t *testing.T) {
	own := func(last byte, bits int) net.Addr {
		return &net.IPNet{IP: net.IP{192, 0, 2, last}, Mask: net.CIDRMask(bits, 32)}
	}
	local := []net.Addr{own(1, 25), own(2, 25), own(100, 32), own(200, 32)}
	for join, want := range map[string]string{"192.0.2.100": "192.0.2.1", "192.0.2.2": "192.0.2.2", "192.0.2.200": "192.0.2.200"} {
		if got := fixedAddress(netip.MustParseAddr(join), local); got.String() != want {
			t.Errorf("with --join %s, the node advertises %s, want %s", join, got, want)
		}
	}
}

func TestAddressPatterns(t *testing.T) {
	c := mustLoad(t, Options{Home: homeWithProperties(t, keyPreferred+"[0]=x[1,2]{1,3}\n"+keyPreferred+"[1]=y, z")})
	if got, want := fmt.Sprint((&reader{p: c.Raw}).regexps(keyPreferred)), "[x[1,2]{1,3} y z]"; got != want {
		t.Errorf("the patterns are %s, want %s", got, want)
	}
	if !strings.Contains(fmt.Sprint(c.Warnings), keyPreferred+" leaves no address") {
		t.Errorf("the warnings are %q, want one that no address matches", c.Warnings)
	}
}
