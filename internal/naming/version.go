package naming

import "cmp"

// Version orders what was said about one ephemeral instance: the greater one counts, on every
// node alike. The node that takes a request draws it, also for a registration that repeats what
// is there.
type Version struct {
	Time uint64 // cluster time in ns: close to the wall clock, and greater than all that the node has seen
	Node uint32 // tells nodes apart that drew the same time
}

// Compare orders versions.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Time, o.Time), cmp.Compare(v.Node, o.Node))
}

// Health is the verdict of a service's owner on an instance. The smaller one is the better one.
type Health uint8

// The verdicts.
const (
	Healthy Health = iota
	Unhealthy
	Expired // not listed any more: deregistered, or its heartbeats stayed away
)

// Registration is what one node tells another of one instance. Of two registrations of an
// instance the one with the greater version counts; with the same version, the later verdict of
// the owner.
type Registration struct {
	Addr
	Ephemeral bool
	Version   Version   // of the registration, or of the deregistration; zero: persistent
	Instance  *Instance // as registered; nil: it is not listed, or persistent
	Health    Health
	Judged    uint64  // cluster time of the verdict
	Ended     Instant // when the node that holds it learned that it is not listed any more
}

// Deregistered reports whether somebody said that the instance ends, not its silence.
func (r Registration) Deregistered() bool { return r.Health == Expired && r.Judged == r.Version.Time }

// Registration returns what other nodes are to know of a listed instance. Of a persistent one
// that is only the verdict on its health: the rest is in the store.
func (i *Instance) Registration() Registration {
	r := Registration{Addr: i.Addr(), Ephemeral: i.Ephemeral, Version: i.Version, Judged: i.Judged}
	if !i.Healthy {
		r.Health = Unhealthy
	}
	if i.Ephemeral {
		r.Instance = i.Base()
	}
	return r
}

// SameInstance reports whether two addresses are those of one ephemeral instance. In 1.x each
// cluster of a service may have one at an ip:port; in 2.0 a client has one in the whole service.
func (s Structure) SameInstance(a, b Addr) bool {
	return a.IP == b.IP && a.Port == b.Port && (s != V1 || a.Cluster == b.Cluster)
}
