package fsm

import (
	"time"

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

// drainOnlineOverrides takes the addresses of a host offline whose overrides say online. See
// [naming.DrainedHosts.Cover].
func (t *step) drainOnlineOverrides(ip string) {
	for addr, o := range t.overrides {
		if o.SetsEnabled() && o.Enabled && ipaddr.Equal(addr.IP, ip) {
			t.setOverride(addr, *o.TakenOffline())
		}
	}
}

// endHostDrain limits the drain of a host to the addresses that it has covered so far. It precedes
// whatever brings one of them online.
func (t *step) endHostDrain(online naming.Addr) {
	if !t.drainedHosts.Has(online.IP) {
		return
	}
	t.drainNewPorts()
	var stopped []naming.Addr
	successors := map[naming.Addr]bool{}
	for addr, o := range t.overrides {
		switch {
		case !ipaddr.Equal(addr.IP, online.IP):
		case o.WholeHost:
			t.limitDrain(addr)
			if o.orphaned {
				stopped = append(stopped, addr)
			}
		case o.Offline() && o.KeptUntil == 0 && !o.orphaned:
			successors[addr] = true
		}
	}
	// With fewer new ports than stopped ones, an application may still be under maintenance.
	if t.model != naming.V1 && successors[online] && len(successors) >= len(stopped) {
		for _, addr := range stopped {
			t.reset(naming.Reset{Addr: addr, OfflineOnly: true})
		}
	}
}

// limitDrain limits the override at an address to that address.
func (t *step) limitDrain(addr naming.Addr) {
	o := t.overrides[addr]
	o.Override = new(*o.Override)
	o.WholeHost = false
	t.overrides[addr] = o
	t.persist(naming.Record{Kind: naming.RecordOverride, Addr: addr, Override: o.Override})
	t.overridesChanged(true)
	t.emit(naming.InstanceMetadataChanged, nil)
}

// hostDrainExpired reports whether an override covers its host although its deadline has passed.
func (t *step) hostDrainExpired(o override) bool { return o.WholeHost && t.reached(t.keptUntil(o)) }

// keptUntil returns the deadline of a kept override on this node's clock.
func (t *step) keptUntil(o override) naming.Instant {
	left := time.UnixMilli(o.KeptUntil).Sub(t.env.ClusterTime())
	return t.env.Now.Add(min(left, naming.MaxKeep))
}
