package settings

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// A listed name or address that resolves to this machine is this node.
func TestFindSelf(t *testing.T) {
	names := map[string]string{
		"nacos-0.nacos.default.svc.cluster.local": "10.0.0.4", "nacos-1.nacos.default.svc.cluster.local": "10.0.0.5",
		"db": "10.0.0.4", "six": "fd00::4", "lo": "127.0.1.1",
	}
	f := selfFinder{
		hostname: "nacos-0",
		isLocal:  func(a netip.Addr) bool { return a.IsLoopback() || a.String() == "10.0.0.4" || a.String() == "fd00::4" },
		lookup: func(_ context.Context, name string) ([]netip.Addr, error) {
			if names[name] == "" {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{netip.MustParseAddr(names[name])}, nil
		},
	}
	for _, tt := range []struct{ list, want string }{
		{"nacos-1.nacos.default.svc.cluster.local,nacos-0.nacos.default.svc.cluster.local", "nacos-0.nacos.default.svc.cluster.local"},
		{"nacos-0,nacos-1", "nacos-0"},       // does not resolve yet, but is the host name
		{"nacos-0.a,nacos-1.a", "nacos-0.a"}, // the same, with a domain
		{"10.0.0.4,10.0.0.5", "10.0.0.4"},    // an address
		{"[::1]", "::1"},                     // IPv6
		{"six,nacos-1", "six"},               // a name with an IPv6 address
		{"lo,10.0.0.5", "lo"},                // as Debian writes to /etc/hosts
		{"db,nacos-0.nacos.default.svc.cluster.local", "nacos-0.nacos.default.svc.cluster.local"}, // two local names: the host name wins
		{"db,six", ""},              // ambiguous
		{"10.0.0.4:1,10.0.0.5", ""}, // another server on this machine
		{"nacos-1.nacos.default.svc.cluster.local", ""},
	} {
		peers, err := parseMembers(tt.list, "list", 8848)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.findSelf(peers, 8848); got != tt.want {
			t.Errorf("%s: this node is %q, want %q", tt.list, got, tt.want)
		}
	}
	c := mustLoad(t, Options{Home: t.TempDir(), Mode: "cluster", Members: "127.0.0.1:8848,127.0.0.2:8848", Set: []string{"server.address=127.0.0.2"}})
	if c.IP != "127.0.0.2" {
		t.Errorf("a server that listens at 127.0.0.2 is %s", c.IP)
	}
	c = mustLoad(t, Options{Home: t.TempDir(), Mode: "cluster", Members: "localhost:8848", Set: []string{"nacos.server.ip=127.0.0.1"}})
	if c.IP != "localhost" || strings.Contains(strings.Join(c.Warnings, ""), "not in the member list") {
		t.Errorf("a node with the address of a listed name is %s, %q", c.IP, c.Warnings)
	}
}
