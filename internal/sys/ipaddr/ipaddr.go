// Package ipaddr compares and formats the addresses that clients and operators write.
//
// An IPv6 address has many spellings: with or without brackets, short or in Java's long form, in
// either case, with a zone, and IPv4-mapped. Other hosts (IPv4, DNS names, anything malformed) have
// one, and pass through this package unchanged and without allocation.
package ipaddr

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Parse parses an IP address in any spelling. An IPv4-mapped address becomes IPv4. The zone is kept.
func Parse(host string) (addr netip.Addr, ok bool) {
	addr, err := netip.ParseAddr(Unbracket(host))
	return addr.Unmap(), err == nil
}

// reserved are the ranges beside the private ones that networks use, and the internet does not route.
var reserved = []netip.Prefix{
	netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NAT
	netip.MustParsePrefix("192.0.0.0/24"),  // protocol assignments, such as IPv4 over IPv6
	netip.MustParsePrefix("198.18.0.0/15"), // benchmarks; VPN clients use it
	netip.MustParsePrefix("240.0.0.0/4"),   // future use; Kubernetes clusters use it
	netip.MustParsePrefix("2001:2::/48"),   // benchmarks
	netip.MustParsePrefix("fec0::/10"),     // site-local
}

// IsPublic reports whether an address may be on the internet.
func IsPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && !Within(reserved, a)
}

// Within reports whether one of the networks contains an address.
func Within(networks []netip.Prefix, a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// Canonical returns the text that all spellings of a host share: that of RFC 5952, without brackets.
// It drops the zone, which names an interface of whichever machine wrote the address.
func Canonical(host string) string {
	if !strings.Contains(host, ":") {
		return host
	}
	addr, ok := Parse(host)
	if !ok {
		return host
	}
	return addr.WithZone("").String()
}

// Equal reports whether a and b are spellings of the same host.
func Equal(a, b string) bool { return a == b || Canonical(a) == Canonical(b) }

// Compare orders hosts for display: IPv4 and then IPv6 addresses by number, and then names.
func Compare(a, b string) int {
	x, aIsIP := Parse(a)
	y, bIsIP := Parse(b)
	switch {
	case aIsIP && bIsIP:
		return x.Compare(y)
	case aIsIP:
		return -1
	case bIsIP:
		return 1
	}
	return strings.Compare(a, b)
}

// Unbracket removes the brackets around an IPv6 address, and changes nothing else.
func Unbracket(host string) string {
	bracketed := strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]")
	if bracketed && strings.Contains(host, ":") {
		return host[1 : len(host)-1]
	}
	return host
}

// JoinHostPort is like net.JoinHostPort, but host may have its brackets already.
func JoinHostPort(host string, port int) string {
	return net.JoinHostPort(Unbracket(host), strconv.Itoa(port))
}

// SplitHostPort splits "host:port" at the last colon, so it also reads Nacos's "::1:8080".
// The host is returned without brackets.
func SplitHostPort(address string) (host string, port int, err error) {
	i := strings.LastIndexByte(address, ':')
	if i < 0 {
		return "", 0, fmt.Errorf("address %q has no port", address)
	}
	number, err := strconv.ParseUint(address[i+1:], 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q does not end in a port from 0 to 65535", address)
	}
	host = address[:i]
	_, isIP := Parse(host)
	if host == "" || strings.Contains(host, ":") && !isIP {
		return "", 0, fmt.Errorf("address %q is not HOST:PORT or [IPV6]:PORT", address)
	}
	return Unbracket(host), int(number), nil
}

// SameHostPort reports whether a and b are spellings of the same "host:port".
func SameHostPort(a, b string) bool {
	if a == b {
		return true
	}
	hostA, portA, errA := SplitHostPort(a)
	hostB, portB, errB := SplitHostPort(b)
	return errA == nil && errB == nil && portA == portB && Equal(hostA, hostB)
}

// HostMatches reports whether a search finds a host. The query is a part of it, as it was written or
// in canonical form, or the whole host in any spelling.
func HostMatches(host, query string) bool {
	return strings.Contains(host, query) || strings.Contains(Canonical(host), strings.ToLower(Canonical(query)))
}

// Names reports whether address, which is "host" or "host:port" in any spelling, names host:port.
// Text that reads both ways, such as "::1:8080", names both.
func Names(address, host string, port int) bool {
	if Equal(address, host) {
		return true
	}
	withoutPort, hasPort := strings.CutSuffix(address, ":"+strconv.Itoa(port))
	return hasPort && Equal(withoutPort, host)
}
