package network

import (
	"net/netip"
	"sync"
	"time"

	"nactor/internal/sys/ipaddr"
)

// Perimeter tells a server's own clients from the internet. It is safe for concurrent use.
type Perimeter struct {
	// Admitted returns the networks that are inside although their addresses may be public.
	Admitted func() []netip.Prefix

	mu       sync.Mutex
	networks []netip.Prefix
	loadedAt time.Time
}

// admittedTTL is how long the result of [Perimeter].Admitted is cached.
const admittedTTL = time.Second

// Contains reports whether an address is private or admitted.
func (p *Perimeter) Contains(a netip.Addr) bool {
	if !ipaddr.IsPublic(a) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.loadedAt) > admittedTTL {
		p.networks = p.Admitted()
		p.loadedAt = time.Now()
	}
	return ipaddr.Within(p.networks, a)
}

// Own returns the part of the networks of some interfaces that belongs to the machine's operator. The
// neighbors of a rented server in a public IPv4 network are other customers. A site that uses IPv6
// has global addresses, even on its private links.
func Own(interfaces []netip.Prefix) (own []netip.Prefix) {
	for _, p := range interfaces {
		if p.Addr().Is4() {
			p = netip.PrefixFrom(p.Addr(), p.Addr().BitLen())
		}
		own = append(own, p)
	}
	return own
}
