package settings

import (
	"context"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// advertisedAddress returns the address that other nodes use for this node, unless the member list
// says otherwise.
func (r *reader) advertisedAddress() string {
	if host := r.configuredAddress(); host != "" {
		return host
	}
	if r.bool(keyPreferHostname, false) {
		if name, err := os.Hostname(); err == nil && name != "" {
			return name
		}
	}
	if a, err := netip.ParseAddr(r.host(keyAddress)); err == nil && !a.IsUnspecified() {
		return a.String() // the only address that it listens on
	}
	return firstAddress(r.candidateAddresses())
}

// configuredAddress returns the advertised address from the settings, or "" if none is set.
func (r *reader) configuredAddress() string {
	for _, key := range []string{keyServerIP, keyIP} {
		if host := r.host(key); host != "" {
			return host
		}
	}
	return ""
}

// candidateAddresses returns the local addresses that pass the inetutils filters. As in Nacos, a
// pattern must match a whole interface name, or a prefix of an address.
func (r *reader) candidateAddresses() (out []netip.Addr) {
	ignored, preferred, private := r.regexps(keyIgnored), r.regexps(keyPreferred), r.bool(keySiteLocal, false)
	all, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, i := range all {
		if slices.ContainsFunc(ignored, func(e *regexp.Regexp) bool { return e.FindString(i.Name) == i.Name }) {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			continue
		}
		for _, a := range addrs {
			prefix, err := netip.ParsePrefix(a.String())
			if err != nil || private && !prefix.Addr().IsPrivate() {
				continue
			}
			if len(preferred) > 0 && !private && !slices.ContainsFunc(preferred, func(e *regexp.Regexp) bool {
				at := e.FindStringIndex(prefix.Addr().String())
				return at != nil && at[0] == 0
			}) {
				continue
			}
			out = append(out, prefix.Addr())
		}
	}
	return out
}

func (r *reader) regexps(key string) (out []*regexp.Regexp) {
	for text := range strings.SplitSeq(r.string(key, ""), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		e, err := regexp.Compile(text)
		if err != nil {
			r.problem(key, "is not a list of regular expressions")
			return nil
		}
		out = append(out, e)
	}
	return out
}

// firstAddress returns the first non-loopback IPv4 address, else the first such IPv6 address, else
// 127.0.0.1.
func firstAddress(addrs []netip.Addr) string {
	fallback := "127.0.0.1"
	for _, a := range slices.Backward(addrs) {
		if a.IsGlobalUnicast() && !a.Is4() {
			fallback = a.String()
		}
	}
	for _, a := range addrs {
		if a.IsGlobalUnicast() && a.Is4() {
			return a.String()
		}
	}
	return fallback
}

// lookupTimeout limits the DNS lookups for a member list.
const lookupTimeout = 3 * time.Second

// selfFinder finds this node in a member list.
type selfFinder struct {
	hostname string
	isLocal  func(netip.Addr) bool // whether an address is this node's
	lookup   func(ctx context.Context, name string) ([]netip.Addr, error)
}

// selfFinder returns a selfFinder for this machine. If the node has a configured address, or
// listens on a single one, only that address counts as local.
func (r *reader) selfFinder() selfFinder {
	f := selfFinder{lookup: func(ctx context.Context, name string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	}}
	f.hostname, _ = os.Hostname()
	for _, host := range []string{r.configuredAddress(), r.host(keyAddress)} {
		if a, err := netip.ParseAddr(host); err == nil && !a.IsUnspecified() {
			f.isLocal = func(other netip.Addr) bool { return a == other }
			return f
		}
	}
	own := map[netip.Addr]bool{}
	if addrs, err := net.InterfaceAddrs(); err == nil {
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				own[prefix.Addr()] = true
			}
		}
	}
	f.isLocal = func(a netip.Addr) bool { return a.IsLoopback() || own[a] }
	return f
}

// findSelf returns the host of the listed peer that is this node: it has this node's port, and its
// address or name resolves to this machine. It returns "" unless there is exactly one.
func (f selfFinder) findSelf(peers []Peer, port int) string {
	var matches, unresolved []string
	var mu sync.Mutex
	var lookups sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	for _, p := range peers {
		if p.Port != port {
			continue
		}
		lookups.Go(func() {
			addrs := []netip.Addr{}
			a, err := netip.ParseAddr(p.Host)
			if err == nil {
				addrs = append(addrs, a)
			} else {
				addrs, err = f.lookup(ctx, p.Host)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				unresolved = append(unresolved, p.Host)
			case slices.ContainsFunc(addrs, func(a netip.Addr) bool { return f.isLocal(a.Unmap()) }):
				matches = append(matches, p.Host)
			}
		})
	}
	lookups.Wait()
	if len(matches) == 1 {
		return matches[0]
	}
	if len(matches) == 0 {
		matches = unresolved // a pod may start before its DNS name resolves
	}
	matches = slices.DeleteFunc(matches, func(host string) bool { return !f.isHostname(host) })
	if len(matches) != 1 {
		return ""
	}
	return matches[0]
}

// isHostname reports whether host is this machine's host name, ignoring the domain.
func (f selfFinder) isHostname(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	own, _, _ := strings.Cut(f.hostname, ".")
	return own != "" && strings.EqualFold(first, own)
}

// allLoopback reports whether there are peers and all have loopback addresses.
func allLoopback(peers []Peer) bool {
	for _, p := range peers {
		if a, err := netip.ParseAddr(p.Host); err != nil || !a.IsLoopback() {
			return false
		}
	}
	return len(peers) > 0
}
