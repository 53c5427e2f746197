package cluster

import (
	"slices"

	"nactor/internal/nodestate"
)

// Standby reports whether m is a remote node while one that is not remote serves. It then serves its
// own clients, but those of other nodes should not wait for it.
func (ms *Members) Standby(m *Member) bool {
	return m.Remote && slices.ContainsFunc(ms.list, func(o *Member) bool { return o.Serving() && !o.Remote })
}

// owners returns the ids of the nodes that share the services.
func (ms *Members) owners() (ids []string) {
	for _, m := range ms.list {
		if m.Serving() && !ms.Standby(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// NearLeaders returns the voters that are fit to lead, and are not remote.
func (ms *Members) NearLeaders(voters []string) (fit []*Member) {
	for _, m := range ms.list {
		if m.Serving() && m.Stall == nodestate.NoStall && !m.Remote && slices.Contains(voters, m.ID) {
			fit = append(fit, m)
		}
	}
	return fit
}
