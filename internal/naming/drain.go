package naming

import (
	"time"

	"nactor/internal/sys/ipaddr"
)

// DrainedHosts has the hosts at which an override of a service has [Override.WholeHost]. It is an
// index, so that a registration need not scan the overrides. It is nil for most services. Immutable.
type DrainedHosts map[string]bool

// DrainedHostsOf indexes the overrides of a service.
func DrainedHostsOf(overrides map[Addr]*Override) (hosts DrainedHosts) {
	for a, o := range overrides {
		if !o.WholeHost {
			continue
		}
		if hosts == nil {
			hosts = DrainedHosts{}
		}
		hosts[ipaddr.Canonical(a.IP)] = true
	}
	return hosts
}

// Has reports whether a host, in any spelling, is drained.
func (d DrainedHosts) Has(ip string) bool { return len(d) > 0 && d[ipaddr.Canonical(ip)] }

// Cover returns the override that applies at an address whose own override is o, which may be nil.
// 1.x brings every registration online, so there the result is always o. A drain replaces the
// overrides that say online, so such an override is newer: a node of 0.8.0 has written it.
func (d DrainedHosts) Cover(model DataModel, a Addr, o *Override) *Override {
	if model == V1 || !d.Has(a.IP) || o.SetsEnabled() && o.Enabled {
		return o
	}
	return o.TakenOffline()
}

// TakenOffline returns a copy of o that says offline. o may be nil.
func (o *Override) TakenOffline() *Override {
	covered := Override{Weight: 1, InheritsWeight: true}
	if o != nil {
		covered = *o
	}
	covered.Enabled, covered.InheritsEnabled = false, false
	covered.Guesses = covered.Guesses.Without(func(f Field) bool { return f == EnabledField })
	return &covered
}

// OverrideAt returns the override that applies at an address, or nil. Unlike [View.Overrides], it
// includes the drain of the address's host.
func (v *View) OverrideAt(a Addr) *Override {
	return v.DrainedHosts.Cover(v.DataModel, a, v.Overrides[a])
}

// KeptUntil returns the deadline of the drain at an address, or 0 if the drain is not kept. After a
// downgrade the deadline is still stored, but 1.x does not honor it.
func (v *View) KeptUntil(a Addr, now time.Time) int64 {
	if v.DataModel == V1 {
		return 0
	}
	return v.Overrides[a].KeptAt(now)
}
