package fsm

import (
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// The drain of a host also covers the ports that the host registers later. A registration must not
// wait for the store, so every replica holds such an instance back by itself. The owner's next tick
// then gives it an ordinary override, which backups, bridges and nodes of 0.8.0 know too.

// overrideAt is [naming.View.OverrideAt].
func (s *State) overrideAt(addr naming.Addr) *naming.Override {
	return s.drainedHosts.Cover(s.model, addr, s.overrides[addr].Override)
}

// Drained reports whether an operator keeps an address offline.
func (s *State) Drained(addr naming.Addr) bool { return s.overrideAt(addr).Offline() }

// lacksDrain reports whether only the drain of its host keeps an address offline.
func (s *State) lacksDrain(addr naming.Addr) bool {
	return s.drainedHosts.Has(addr.IP) && !s.overrideAt(addr).Same(s.overrides[addr].Override)
}

// newPorts returns the addresses of the instances for which [State.lacksDrain] holds.
func (s *State) newPorts() (list []naming.Addr) {
	if len(s.drainedHosts) == 0 {
		return nil
	}
	for _, in := range s.instances {
		if s.lacksDrain(in.Addr()) {
			list = append(list, in.Addr())
		}
	}
	return list
}

// holdsBack reports whether an instance may be offline only because of the override at addr.
func (s *State) holdsBack(addr naming.Addr) bool {
	return s.overrides[addr].WholeHost && len(s.newPorts()) > 0
}

// drainNewPorts stores an override for each of [State.newPorts].
func (t *step) drainNewPorts() {
	for _, addr := range t.newPorts() {
		t.setOverride(addr, *t.overrideAt(addr))
	}
}

// endHostDrain limits the drain of a host to the addresses that it has covered so far. It precedes
// whatever brings one of them online.
func (t *step) endHostDrain(ip string) {
	if !t.drainedHosts.Has(ip) {
		return
	}
	t.drainNewPorts()
	for addr, o := range t.overrides {
		if o.WholeHost && ipaddr.Equal(addr.IP, ip) {
			limited := *o.Override
			limited.WholeHost = false
			o.Override = &limited
			t.overrides[addr] = o
			t.persist(naming.Record{Kind: naming.RecordOverride, Addr: addr, Override: &limited})
		}
	}
	t.overridesChanged(true)
	t.emit(naming.InstanceMetadataChanged, nil)
}
