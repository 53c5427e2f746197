package settings

import (
	"context"
	"net"
	"net/netip"
	"testing"
)

// This machine has the address 10.0.0.1, and the list is a.nodes, b.nodes.
func TestFindSelfWithFaultyDNS(t *testing.T) {
	here, there := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	swapped := func(_ context.Context, name string) ([]netip.Addr, error) {
		return []netip.Addr{map[string]netip.Addr{"a.nodes": there, "b.nodes": here}[name]}, nil
	}
	failing := func(err net.DNSError) lookupFunc {
		return func(context.Context, string) ([]netip.Addr, error) { return nil, &err }
	}
	down, deleted := failing(net.DNSError{IsTimeout: true}), failing(net.DNSError{IsNotFound: true})
	was := func(self string, a, b netip.Addr) KnownHosts {
		return KnownHosts{Self: self, IPs: map[string]netip.Addr{"a.nodes": a, "b.nodes": b}}
	}
	for _, tt := range []struct {
		name, hostname string
		byHostname     bool
		lookup         lookupFunc
		known          KnownHosts
		want           string
	}{
		{"stale, after a restart", "a", false, swapped, was("a.nodes", there, here), "a.nodes"},
		{"stale, named by the host name", "a", true, swapped, KnownHosts{}, "a.nodes"},
		{"a clone with the host name of another node", "a", false, swapped, KnownHosts{}, "b.nodes"},
		{"the home was moved to another machine", "b", false, swapped, was("a.nodes", there, here), "b.nodes"},
		{"down", "vm", false, down, was("a.nodes", here, there), "a.nodes"},
		{"down, at another node's old address", "vm", false, down, was("a.nodes", there, here), ""},
		{"the name was deleted", "vm", false, deleted, was("a.nodes", here, there), ""},
	} {
		f := selfFinder{hostname: tt.hostname, byHostname: tt.byHostname, lookup: tt.lookup, isLocal: func(a netip.Addr) bool { return a == here }}
		if got := f.remembering(tt.known).findSelf([]Peer{{"a.nodes", 8848}, {"b.nodes", 8848}}, 8848); got != tt.want {
			t.Errorf("%s: this node is %q, want %q", tt.name, got, tt.want)
		}
	}
}
