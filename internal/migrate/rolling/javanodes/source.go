package javanodes

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"nactor/internal/finding"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// Nactor nodes accept Java's unauthenticated requests only from the addresses in the member list. A
// machine with several addresses may send from another one, which Java nodes do not mind.

const sourceCheck = "source address"

// Source is how this machine appears to the members.
type Source struct {
	Listed   netip.Addr // its address in the member list; invalid if it has none
	Unlisted netip.Addr // the address from which it reaches Peer; invalid if all routes use a listed one
	Peer     netip.Addr
}

// FindSource consults the routing table. It sends nothing to the members.
func FindSource(ctx context.Context, members []Member) Source {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var listed, local []netip.Addr
	for _, m := range members {
		host, _, _ := net.SplitHostPort(m.Address)
		addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // its probe has failed too
		for _, a := range addresses {
			listed = append(listed, a.Unmap())
		}
	}
	own, _ := net.InterfaceAddrs() // without them, nothing is known
	for _, a := range own {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			local = append(local, prefix.Addr())
		}
	}
	return findSource(listed, local, settings.RouteSource)
}

func findSource(listed, local []netip.Addr, route func(to netip.Addr) netip.Addr) (s Source) {
	for _, peer := range listed {
		i := slices.IndexFunc(listed, func(a netip.Addr) bool { return a.Is4() == peer.Is4() && slices.Contains(local, a) })
		if i < 0 {
			continue
		}
		s.Listed = listed[i]
		if from := route(peer); from.IsValid() && !from.IsLoopback() && !slices.Contains(listed, from) {
			return Source{s.Listed, from, peer}
		}
	}
	return s
}

// Finding names the unlisted address and the remedy.
func (s Source) Finding() finding.Finding {
	return finding.Finding{
		Check: sourceCheck, Level: finding.Blocker,
		Found: fmt.Sprintf("this machine is listed as %s, but reaches %s from %s, so Nactor nodes reject the requests of a Java node here",
			s.Listed, s.Peer, s.Unlisted),
		Advice: fmt.Sprintf("give the routes to the other members the listed source address: ip route replace ROUTE src %s, "+
			"where ip route get %s shows the route", s.Listed, s.Peer),
	}
}

// CheckSource reports whether Nactor nodes would reject a Java node on this machine. hasNode says that
// one runs here, even if no member has an address of this machine.
func CheckSource(ctx context.Context, c *distro.Client, members []Member, hasNode bool) []finding.Finding {
	s := FindSource(ctx, members)
	if s.Unlisted.IsValid() {
		return []finding.Finding{s.Finding()}
	}
	i := slices.IndexFunc(members, func(m Member) bool { return m.Nactor && m.Problem == "" })
	isMember := hasNode || s.Listed.IsValid()
	if i < 0 || !isMember || len(JavaNodes(members)) == 0 {
		return nil
	}
	nactor := c.Catalog(members[i].Address) // only the other end can see NAT
	defer nactor.Close()
	_, err := nactor.Get(ctx, "/v1/ns/operator/server/status", nil)
	if e, ok := errors.AsType[*nacosclient.StatusError](err); ok && e.Status == http.StatusNotImplemented {
		return []finding.Finding{{Check: sourceCheck, Level: finding.Blocker, Found: e.Server + " rejects this machine", Advice: e.Reason}}
	}
	return nil
}
