package replica

import (
	"net/netip"

	"nactor/internal/naming"
)

// LostConnections returns the addresses of the lost connections whose instances are still listed, by their IDs.
// It leaves out those of the process own, which has seen them close.
func (s *Views) LostConnections(own string) map[string]netip.Addr {
	lost := map[string]netip.Addr{}
	s.withPublication(func(p *naming.Publication) bool {
		if len(p.Instances) > 0 && p.Client.Node != own && (p.Detached || !s.ProcessAlive(p.Client.Node)) {
			lost[p.Client.ID] = p.Client.Addr()
		}
		return false
	})
	return lost
}
