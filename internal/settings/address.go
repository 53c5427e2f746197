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

// ownAddress finds the address that other nodes reach this one at, if no list of nodes has it.
func (r *reader) ownAddress() string {
	if host := r.namedAddress(); host != "" {
		return host
	}
	if r.bool(keyPreferHostname, false) {
		if name, err := os.Hostname(); err == nil && name != "" {
			return name
		}
	}
	if a, err := netip.ParseAddr(r.host(keyAddress)); err == nil && !a.IsUnspecified() {
		return a.String() // it listens nowhere else
	}
	return firstAddress(r.interfaces())
}

// namedAddress returns the address that the settings give this node; "": none.
func (r *reader) namedAddress() string {
	for _, key := range []string{keyServerIP, keyIP} {
		if host := r.host(key); host != "" {
			return host
		}
	}
	return ""
}

// interfaces returns the addresses of this machine that the settings leave to choose from, with Nacos's rules: an
// expression matches a whole name, or an address that begins with it.
func (r *reader) interfaces() (out []netip.Addr) {
	ignored, preferred, private := r.expressions(keyIgnored), r.expressions(keyPreferred), r.bool(keySiteLocal, false)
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

func (r *reader) expressions(key string) (out []*regexp.Regexp) {
	for text := range strings.SplitSeq(r.string(key, ""), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		e, err := regexp.Compile(text)
		if err != nil {
			r.problem(key, "is no list of regular expressions")
			return nil
		}
		out = append(out, e)
	}
	return out
}

// firstAddress returns the first IPv4 address that is not a loopback one, else an IPv6 address, else 127.0.0.1.
func firstAddress(addrs []netip.Addr) string {
	second := "127.0.0.1"
	for _, a := range slices.Backward(addrs) {
		if a.IsGlobalUnicast() && !a.Is4() {
			second = a.String()
		}
	}
	for _, a := range addrs {
		if a.IsGlobalUnicast() && a.Is4() {
			return a.String()
		}
	}
	return second
}

// lookupTime bounds how long the names of a list are looked up.
const lookupTime = 3 * time.Second

// finder looks for this node on a list. Its fields are what a machine knows of itself.
type finder struct {
	hostname string
	local    func(netip.Addr) bool // it is an address of this node
	lookup   func(ctx context.Context, name string) ([]netip.Addr, error)
}

// finder returns that of this machine. A node that was given an address, or listens at one alone, has no other.
func (r *reader) finder() finder {
	f := finder{lookup: func(ctx context.Context, name string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	}}
	f.hostname, _ = os.Hostname()
	for _, host := range []string{r.namedAddress(), r.host(keyAddress)} {
		if a, err := netip.ParseAddr(host); err == nil && !a.IsUnspecified() {
			f.local = func(other netip.Addr) bool { return a == other }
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
	f.local = func(a netip.Addr) bool { return a.IsLoopback() || own[a] }
	return f
}

// own returns the host of the one listed node that is this one: it has this node's port and leads to this machine, by
// its address or its name. Empty: there is none, or more than one.
func (f finder) own(peers []Peer, port int) string {
	var here, unknown []string
	var mu sync.Mutex
	var lookups sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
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
				unknown = append(unknown, p.Host)
			case slices.ContainsFunc(addrs, func(a netip.Addr) bool { return f.local(a.Unmap()) }):
				here = append(here, p.Host)
			}
		})
	}
	lookups.Wait()
	if len(here) == 1 {
		return here[0]
	}
	if len(here) == 0 {
		here = unknown // a pod may start before its name is known
	}
	here = slices.DeleteFunc(here, func(host string) bool { return !f.called(host) })
	if len(here) != 1 {
		return ""
	}
	return here[0]
}

// called reports whether a name is that of this machine, with or without the domain.
func (f finder) called(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	own, _, _ := strings.Cut(f.hostname, ".")
	return own != "" && strings.EqualFold(first, own)
}

// onLoopback reports whether there are nodes, and all have loopback addresses.
func onLoopback(peers []Peer) bool {
	for _, p := range peers {
		if a, err := netip.ParseAddr(p.Host); err != nil || !a.IsLoopback() {
			return false
		}
	}
	return len(peers) > 0
}
