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

// Next returns the version that follows v immediately, and so precedes any that a clock issues later.
func (v Version) Next() Version { return Version{v.Time + 1, v.Node} }

// Health is the health state of an instance, as determined by the service's owner. Lower is
// healthier.
type Health uint8

// The health states.
const (
	Healthy Health = iota
	// Late is still listed as healthy, but has sent no heartbeat for half its timeout since its
	// service changed owners. Further owners continue its timeout instead of restarting it.
	Late
	Unhealthy
	Expired // no longer listed: deregistered or timed out
)

// Registration is the replicated state of one address, or of one connection's publication. Of two
// registrations, the one with the greater Version wins; if the versions are equal, the later
// HealthTime wins.
type Registration struct {
	Addr
	Ephemeral  bool
	Twin       bool      // its ip:port has [Twins], so it says nothing about the other clusters
	Version    Version   // of the registration or deregistration; zero if persistent
	Instance   *Instance // as registered; nil if removed or persistent
	Health     Health
	HealthTime uint64  // cluster time at which Health was set
	RemovedAt  Instant // when the local node learned of the removal
	// SilentSince is when the timeout began of an instance that is missing heartbeats, or of a
	// publication whose node is lost. It is 0 for all others.
	SilentSince Instant

	Publication *Publication // if set, Addr and Instance are not
}

// Deregistered reports whether the instance was removed explicitly rather than by a timeout.
func (r Registration) Deregistered() bool {
	return r.Health == Expired && r.HealthTime == r.Version.Time
}

// Unchanged reports whether r is about a persistent instance that has had the health of its record
// ever since the sender loaded that.
func (r Registration) Unchanged() bool { return !r.Ephemeral && r.HealthTime == 0 && r.Addr != Addr{} }

// Registration returns the state to replicate for a listed instance. For a persistent instance that
// is only its health; the rest is in the store.
func (i *Instance) Registration() Registration {
	r := Registration{Addr: i.Addr(), Ephemeral: i.Ephemeral, Version: i.Version, HealthTime: i.HealthTime}
	switch {
	case !i.Healthy:
		r.Health = Unhealthy
	case i.Late:
		r.Health = Late
	}
	if r.Health != Healthy && i.Client == nil && i.Clock != nil {
		r.SilentSince = i.Clock.TimeoutStart()
	}
	if i.Ephemeral {
		r.Instance = i.Base()
	}
	return r
}
