package settings

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
)

// Files in the data directory that show how far a node has come.
const (
	GossipFile   = "members.snapshot" // serf's snapshot: it has looked for a cluster
	PromisesFile = "bootstrap.json"   // the initial voters, until the store has had a leader
)

// followJoinRoute makes a new node advertise the candidate that leads to --join. A member of a
// cluster keeps its address, which the others and their firewalls know.
func (c *Config) followJoinRoute(f selfFinder, candidates []netip.Addr, source func(to netip.Addr) netip.Addr) (warnings []string) {
	c.IPChoices = slices.DeleteFunc(slices.Clone(candidates), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	use := func(a netip.Addr) bool {
		usable := slices.Contains(c.IPChoices, a)
		if usable {
			c.MoveTo(a)
		}
		return usable
	}
	known := c.KnownHosts()
	isMember := !known.Joining && c.hasDataFile(GossipFile) && !c.hasDataFile(PromisesFile)
	if isMember && (!known.Routed.IsValid() || use(known.Routed)) {
		return nil
	}
	for _, to := range slices.Concat(f.resolve(context.Background(), c.Join)...) {
		if use(source(to)) {
			return nil
		}
	}
	hasOthers := slices.ContainsFunc(candidates, func(a netip.Addr) bool { return a.Is4() && a.IsGlobalUnicast() && a.String() != c.IP })
	if len(c.Join) == 0 || !hasOthers {
		return nil
	}
	return []string{"found no route to --join among this machine's addresses, so it advertises the first, " + c.IP +
		": if the other nodes cannot reach that, set " + keyIP}
}

// MoveTo makes the node advertise another of its [Config.IPChoices]. The node must not be running.
func (c *Config) MoveTo(a netip.Addr) {
	c.RoutedIP = a
	c.IP = a.String()
}

// ListensAt reports whether the node's ports are open at an address that other machines can reach.
func (c *Config) ListensAt(a netip.Addr) bool {
	if slices.Contains(c.IPChoices, a) {
		return true
	}
	bind, _ := netip.ParseAddr(c.BindAddress)
	onAll := c.BindAddress == "" || bind.IsUnspecified()
	return onAll && a.IsGlobalUnicast() && RouteSource(a) == a
}

func (c *Config) hasDataFile(name string) bool {
	_, err := os.Stat(filepath.Join(c.DataDir(), name))
	return err == nil
}

// joinSource is [RouteSource] for an address that may float between the nodes.
func joinSource(to netip.Addr) netip.Addr {
	if source := RouteSource(to); source != to {
		return source
	}
	local, _ := net.InterfaceAddrs() // without them, there are no candidates either
	return fixedAddress(to, local)
}

// fixedAddress returns the local address whose subnet contains a, if a has no subnet of its own, as with
// keepalived's virtual IP. Otherwise it returns a.
func fixedAddress(a netip.Addr, local []net.Addr) netip.Addr {
	fixed := a
	for _, l := range slices.Backward(local) {
		subnet, err := netip.ParsePrefix(l.String())
		if err != nil || subnet.IsSingleIP() || !subnet.Contains(a) {
			continue
		}
		if subnet.Addr() == a {
			return a
		}
		fixed = subnet.Addr()
	}
	return fixed
}

// RouteSource returns this machine's address on the route to another, or the zero value if there is none.
func RouteSource(to netip.Addr) netip.Addr {
	if !to.IsValid() {
		return netip.Addr{}
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9))) // sends nothing
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
