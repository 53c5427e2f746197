package replica

import (
	"net/netip"

	"nactor/internal/naming"
)

// Reconnecting returns the addresses from which the lost connections came whose instances are still listed.
func (s *Views) Reconnecting() map[netip.Addr]bool {
	addrs := map[netip.Addr]bool{}
	s.withPublication(func(p *naming.Publication) bool {
		if len(p.Instances) > 0 && (p.Detached || !s.ProcessAlive(p.Client.Node)) {
			addrs[p.Client.Addr()] = true
		}
		return false
	})
	return addrs
}
