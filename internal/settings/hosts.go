package settings

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
)

// KnownHosts is what a node last knew of itself, and of the members that have host names. With it,
// the node restarts while DNS is down or stale.
type KnownHosts struct {
	Self string                `json:"self"` // the host that this node advertised
	IPs  map[string]netip.Addr `json:"ips"`  // the gossiped addresses, by host name

	Routed  netip.Addr `json:"routed,omitzero"`  // its [Config.RoutedIP] when it became a member
	Joining bool       `json:"joining,omitzero"` // it has yet to become one
}

// KnownHostsFile returns the file with the [KnownHosts], as JSON.
func (c *Config) KnownHostsFile() string { return filepath.Join(c.DataDir(), "hosts.json") }

// KnownHosts returns the zero value if the file is missing or damaged.
func (c *Config) KnownHosts() (known KnownHosts) {
	text, _ := os.ReadFile(c.KnownHostsFile())
	if json.Unmarshal(text, &known) != nil {
		return KnownHosts{}
	}
	return known
}

// Lookup resolves a member's host name. While DNS is down, it returns the last known address.
func (c *Config) Lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	return withFallback(systemLookup, func(name string) netip.Addr { return c.KnownHosts().IPs[name] })(ctx, name)
}

type lookupFunc = func(ctx context.Context, name string) ([]netip.Addr, error)

func systemLookup(ctx context.Context, name string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
}

// withFallback returns a lookup that uses a name's last address, if that is valid, when DNS fails.
// "No such host" is no failure: the address may belong to another machine by now.
func withFallback(lookup lookupFunc, last func(name string) netip.Addr) lookupFunc {
	return func(ctx context.Context, name string) ([]netip.Addr, error) {
		addrs, err := lookup(ctx, name)
		var dns *net.DNSError
		if err == nil || errors.As(err, &dns) && dns.IsNotFound {
			return addrs, err
		}
		if ip := last(name); ip.IsValid() {
			return []netip.Addr{ip}, nil
		}
		return nil, err
	}
}

// remembering returns f with what the node knew of itself in its last run. The old addresses of
// other members do not count: this machine may have one of them now.
func (f selfFinder) remembering(known KnownHosts) selfFinder {
	f.previous = known.Self
	f.lookup = withFallback(f.lookup, func(name string) netip.Addr {
		if ip := known.IPs[name]; name == known.Self && f.isLocal(ip) {
			return ip
		}
		return netip.Addr{}
	})
	return f
}
