package actors

import (
	"slices"

	"nactor/internal/naming"
)

// A snapshot of 0.2.0 has a registration for each instance of a connection, as for a heartbeat
// client. The grains know only publications, so those registrations are converted when it loads.

// unpublished holds such registrations until the end of the file, since a later entry may replace them.
type unpublished map[serviceAddr]naming.Registration

type serviceAddr struct {
	key  naming.Key
	addr naming.Addr
}

// take moves the registrations of connections from an entry to u, and returns the others.
func (u unpublished) take(key naming.Key, entry []naming.Registration) []naming.Registration {
	return slices.DeleteFunc(entry, func(r naming.Registration) bool {
		at := serviceAddr{key, r.Addr}
		ofConnection := r.Instance != nil && r.Instance.Client != nil && !r.Instance.Client.IsMirror()
		if ofConnection {
			u[at] = r
		} else {
			delete(u, at)
		}
		return ofConnection
	})
}

// publish merges one publication for each service and connection.
func (u unpublished) publish(merge func(naming.Key, []naming.Registration)) {
	type publisher struct {
		key    naming.Key
		client naming.Client
	}
	instances, versions := map[publisher][]*naming.Instance{}, map[publisher]naming.Version{}
	for at, r := range u {
		p := publisher{at.key, *r.Instance.Client}
		instances[p] = append(instances[p], r.Instance)
		if r.Version.Compare(versions[p]) > 0 {
			versions[p] = r.Version
		}
	}
	for p, list := range instances {
		merge(p.key, []naming.Registration{naming.NewPublication(&p.client, versions[p], list).Registration()})
	}
}
