package naming

import "cmp"

// Version orders the writes to one ephemeral instance; the last writer wins on every node. The node
// that receives a request assigns the version, even if the registration changes nothing.
type Version struct {
	Time uint64 // cluster time in ns: near the wall clock, and later than any the node has seen
	Node uint32 // breaks ties between nodes
}

// Compare orders versions.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Time, o.Time), cmp.Compare(v.Node, o.Node))
}

// Health is the health state of an instance, as determined by the service's owner. Lower is
// healthier.
type Health uint8

// The health states.
const (
	Healthy Health = iota
	Unhealthy
	Expired // no longer listed: deregistered or timed out
)

// Registration is the replicated state of one instance. Of two registrations, the one with the
// greater Version wins; if the versions are equal, the later HealthTime wins.
type Registration struct {
	Addr
	Ephemeral  bool
	Version    Version   // of the registration or deregistration; zero if persistent
	Instance   *Instance // as registered; nil if removed or persistent
	Health     Health
	HealthTime uint64  // cluster time at which Health was set
	RemovedAt  Instant // when the local node learned of the removal
}

// Deregistered reports whether the instance was removed explicitly rather than by a timeout.
func (r Registration) Deregistered() bool {
	return r.Health == Expired && r.HealthTime == r.Version.Time
}

// Registration returns the state to replicate for a listed instance. For a persistent instance that
// is only its health; the rest is in the store.
func (i *Instance) Registration() Registration {
	r := Registration{Addr: i.Addr(), Ephemeral: i.Ephemeral, Version: i.Version, HealthTime: i.HealthTime}
	if !i.Healthy {
		r.Health = Unhealthy
	}
	if i.Ephemeral {
		r.Instance = i.Base()
	}
	return r
}

// SameInstance reports whether two addresses identify the same ephemeral instance. In 1.x each
// cluster of a service can have its own instance at an ip:port; in 2.0 there is one per service.
func (s DataModel) SameInstance(a, b Addr) bool {
	return a.IP == b.IP && a.Port == b.Port && (s != V1 || a.Cluster == b.Cluster)
}
