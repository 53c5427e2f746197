package mixed

import (
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

// View is what a node knows of the Java nodes. It shows none until an observer probes them, and so
// never does on a standalone server.
type View struct {
	Logger     *slog.Logger
	Settings   *settings.Config
	MemberList func() []settings.Peer
	Decision   func() switchover.State   // the cluster's upgrade decision
	HadNactor  func(address string) bool // whether gossip has seen a Nactor node there
	HadJava    func() bool               // whether this node's home has the data of a Java node

	Observed State // written by the observer

	hosts   atomic.Pointer[map[string][]netip.Addr] // resolved addresses of the member list, by host name
	witness atomic.Pointer[func(net.Conn)]          // nil until the observer runs
}

// Lead reports whether the Java nodes lead, that is, own the services.
func (v *View) Lead() bool { return v.Observed.Lead().Java }

// Existed reports whether Java nodes lead this cluster or once did.
func (v *View) Existed() bool { return v.Observed.Lead().Decided() }

// MayReturn reports whether the cluster comes from Nacos 1.x, and can still be rolled back to it.
func (v *View) MayReturn() bool { return v.Existed() && !v.Decision().Closed() }

// JavaNodes returns the addresses of the Java nodes that responded to the last probe.
func (v *View) JavaNodes() []string { return v.Observed.JavaNodes() }

// CanServe reports whether the Java nodes can serve requests for this node while it starts. Until
// the first probe, it assumes that there may be some.
func (v *View) CanServe() bool {
	noneFound := v.Observed.Peers() != nil && len(v.JavaNodes()) == 0
	return v.hasObserver() && !noneFound && (v.Lead() || !v.Existed())
}

// StoreConfigs reports whether the configs are in the embedded storage of leading Java nodes.
func (v *View) StoreConfigs() bool { return v.Lead() && v.EmbeddedStorage() }

// StoreAccounts is like StoreConfigs, for users. With authentication off, only operators need users,
// so Java and Nactor nodes each keep their own.
func (v *View) StoreAccounts() bool {
	return (v.Lead() || v.CanServe()) && v.EmbeddedStorage() && v.Settings.Access.Required
}

func (v *View) hasObserver() bool { return v.hosts.Load() != nil }

// EmbeddedStorage reports whether configs and users are in the store, and not in a database.
func (v *View) EmbeddedStorage() bool { return v.Settings.Storage == settings.Embedded }

// JavaMayStartInHome reports whether a Java node may start in this node's home and join leading Java
// nodes.
func (v *View) JavaMayStartInHome() bool { return v.Lead() && v.HadJava() }

// PeerAt returns the Java node at address, or nil if there is none. While the Java nodes lead, one
// that has stopped responding still counts.
func (v *View) PeerAt(address string) *Peer {
	for _, p := range v.Observed.Peers() {
		silent := v.Lead() && !p.LastSeen.IsZero() && p.Kind != Nactor
		if p.Address == address && (p.Kind == Java || silent) {
			return &p
		}
	}
	return nil
}

// Addresses returns the listed addresses for which [View.PeerAt] has a node.
func (v *View) Addresses() []string {
	return slices.DeleteFunc(v.MemberAddresses(), func(address string) bool { return v.PeerAt(address) == nil })
}

// MemberAddresses returns the addresses in the member list.
func (v *View) MemberAddresses() (addresses []string) {
	for _, p := range v.MemberList() {
		addresses = append(addresses, p.String())
	}
	return addresses
}

// Reused reports whether the address of a removed node has had another node since, as it does after
// "upgrade return".
func (v *View) Reused(address string) bool {
	return reused(address, v.Observed.Peers(), v.Observed.Lead())
}

// A peer's LastSeen is cleared while Nactor runs there, so any value is more recent than the removal.
func reused(address string, peers []Peer, lead Lead) bool {
	return slices.Contains(lead.Awaited, address) || slices.ContainsFunc(peers, func(p Peer) bool {
		return p.Address == address && (p.Kind == Nactor || !p.LastSeen.IsZero())
	})
}

// LeadStatus reports whether Java or Nactor leads. It returns nil if that is undecided.
func (v *View) LeadStatus() *switchover.Lead {
	lead := v.Observed.Lead()
	switch {
	case !lead.Decided():
		return nil
	case lead.Java:
		return &switchover.Lead{By: "java", Since: lead.DecidedAt, Cause: lead.Cause, Failback: v.Observed.Failback()}
	}
	return &switchover.Lead{By: "nactor", Since: lead.DecidedAt, Cause: lead.Cause, Failback: v.Observed.Failback()}
}

// TokenKey returns the Java nodes' token key for as long as their tokens can be valid. While a
// rollback to Java is possible, this cluster also signs tokens with it, because clients keep a
// token for hours and every node must accept it.
func (v *View) TokenKey() (key auth.Secret, sign bool) {
	if len(v.JavaNodes()) == 0 && !v.Existed() {
		return nil, false
	}
	decision := v.Decision()
	if decision.Closed() && time.Since(decision.DecidedAt) > v.Settings.Access.TokenTTL {
		return nil, false
	}
	return v.Settings.Access.JavaSecret, !decision.Closed()
}

// TokenKeyUnknown reports whether Java nodes with a token key of their own may be members although
// none has been found yet.
func (v *View) TokenKeyUnknown() bool {
	if v.Settings.Access.JavaSecret == nil || len(v.JavaNodes()) > 0 || v.Existed() {
		return false
	}
	peers := v.Observed.Peers()
	return peers == nil || slices.ContainsFunc(peers, func(p Peer) bool { return p.Kind == Unresponsive })
}

// ServerHeader returns the headers that identify a request to a Java node as coming from a server.
func (v *View) ServerHeader() http.Header {
	h := http.Header{"User-Agent": {"Nacos-Server:v" + v.Settings.AsVersion}, "Ophandleip": {v.Settings.IP}}
	if id := v.Settings.Access.Identity; id.Value != "" {
		h.Set(id.Header, id.Value)
	}
	return h
}

// CheckSwitches returns the switches for this node's active health checks. They are off while Java
// nodes lead, because those run them.
func (v *View) CheckSwitches(sw *naming.Switches) *naming.Switches {
	if !v.Lead() {
		return sw
	}
	off := *sw
	off.HealthCheckEnabled, off.HealthCheckWhiteList = false, nil
	return &off
}

// Listed reports whether an IP address belongs to a listed node that may be a Java node. All
// loopback addresses count as one machine.
func (v *View) Listed(a netip.Addr) bool {
	sameMachine := func(host netip.Addr) bool { return host == a || (host.IsLoopback() && a.IsLoopback()) }
	return v.mayHaveJava() && slices.ContainsFunc(v.MemberIPs(), sameMachine)
}

// mayHaveJava reports whether the cluster has or has had Java nodes, and can still have them. A member
// that is down is no sign of Java. Until the first probe, a node goes by the data in its home.
func (v *View) mayHaveJava() bool {
	switch {
	case v.Decision().Closed():
		return false
	case v.Existed():
		return true
	case v.Observed.Peers() == nil:
		return v.HadJava()
	}
	return len(v.JavaNodes()) > 0
}

// MemberIPs returns the resolved addresses of the member list.
func (v *View) MemberIPs() (all []netip.Addr) {
	if hosts := v.hosts.Load(); hosts != nil {
		for _, addresses := range *hosts {
			all = append(all, addresses...)
		}
	}
	return all
}

// WitnessFor returns the handler for the connections of a Java node at an address to the raft port,
// or nil if there can be none.
func (v *View) WitnessFor(a netip.Addr) func(net.Conn) {
	witness := v.witness.Load()
	if witness == nil || !v.Existed() || !v.Listed(a) {
		return nil
	}
	return *witness
}

// SetWitness sets the handler that [View.WitnessFor] returns.
func (v *View) SetWitness(serve func(net.Conn)) { v.witness.Store(&serve) }

// Resolve resolves the host names in the member list.
func (v *View) Resolve() {
	all := map[string][]netip.Addr{}
	if old := v.hosts.Load(); old != nil {
		maps.Copy(all, *old) // keep the old addresses if a lookup fails
	}
	for _, p := range v.MemberList() {
		ips, err := net.LookupIP(p.Host)
		if err != nil {
			v.Logger.Debug("cannot resolve a member; using its last known address", "node", p, "err", err)
			continue
		}
		all[p.Host] = nil
		for _, ip := range ips {
			if a, ok := netip.AddrFromSlice(ip); ok {
				all[p.Host] = append(all[p.Host], a.Unmap())
			}
		}
	}
	v.hosts.Store(&all)
}

// CheckFailback returns an error if the Java nodes must not take the lead, because the cluster
// is in 2.0 mode.
func (v *View) CheckFailback() error {
	switch decision := v.Decision(); {
	case decision.Mode == switchover.V1:
		return nil
	case decision.Closed():
		return errdefs.Invalid("double write is turned off: this cluster cannot be downgraded to 1.x")
	}
	return errdefs.Unavailable("the cluster is in 2.0 mode; " +
		"it downgrades a few seconds after a Java 1.x node starts at a listed address")
}
