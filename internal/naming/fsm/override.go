package fsm

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/naming"
)

// setOverride stores o for an address and applies it to the instances there.
func (t *step) setOverride(addr naming.Addr, o naming.Override) {
	o = t.inherit(addr, t.drainedHosts.Cover(t.model, addr, &o))
	if !o.Offline() {
		o.KeptUntil, o.WholeHost = 0, false
	} else if old, ok := t.overrides[addr]; ok { // an edit must neither shorten nor narrow a drain
		o.KeptUntil = cmp.Or(o.KeptUntil, old.KeptUntil)
		o.WholeHost = o.WholeHost || old.WholeHost
	}
	if o.Empty() {
		t.removeOverride(addr)
		return
	}
	if !t.overrides[addr].Same(&o) {
		t.storeOverride(addr, &o)
		t.applyOverride(addr, &o)
	}
	if o.WholeHost {
		t.drainNewPorts()
		t.scheduleTick(t.env.Now) // which schedules the end of the drain
	}
}

// removeOverride deletes the override of an address, if any, and lists its instances as registered.
func (t *step) removeOverride(addr naming.Addr) {
	if _, ok := t.overrides[addr]; ok {
		t.deleteOverride(addr)
		t.applyOverride(addr, nil)
	}
}

// applyOverride applies o, which may be nil, to the registrations at an address.
func (t *step) applyOverride(addr naming.Addr, o *naming.Override) {
	at := t.at(addr)
	if len(at) == 0 {
		t.emit(naming.InstanceMetadataChanged, nil)
	}
	for i, in := range at {
		visible := new(*o.Apply(in.Base()))
		visible.Healthy, visible.Late, visible.HealthTime, visible.Clock = in.Healthy, in.Late, in.HealthTime, in.Clock
		visible.Version = in.Version
		at[i] = visible
		if in.Ephemeral && !in.Published() {
			t.scheduleCheck(visible, in.Clock.TimeoutStart())
		}
		t.emitChange(naming.InstanceMetadataChanged, in, visible)
	}
}

// storeOverride stores an override. The caller emits the event.
func (t *step) storeOverride(addr naming.Addr, o *naming.Override) {
	if t.overrides == nil {
		t.overrides = map[naming.Addr]override{}
	}
	t.overrides[addr] = override{Override: o, since: t.env.Now}
	t.overridesChanged(o.WholeHost || t.drainedHosts.Has(addr.IP))
	t.persist(naming.Record{Kind: naming.RecordOverride, Addr: addr, Override: o})
	t.orphanOverride(addr)
}

// deleteOverride deletes an override. The caller emits the event.
func (t *step) deleteOverride(addr naming.Addr) {
	delete(t.overrides, addr)
	t.overridesChanged(t.drainedHosts.Has(addr.IP))
	t.persist(naming.Record{Kind: naming.RecordOverride, Addr: addr, Delete: true})
}

// orphanOverride starts the TTL of a removed instance's override, unless the ephemeral or
// persistent counterpart still uses it.
func (t *step) orphanOverride(addr naming.Addr) {
	if o, ok := t.overrides[addr]; ok && len(t.at(addr)) == 0 {
		o.orphaned, o.loaded, o.since = true, false, t.env.Now
		t.overrides[addr] = o
		t.scheduleTick(t.env.Now.Add(t.env.Rules.OverrideTTL))
	}
}

// adoptOverride cancels the TTL of an override whose address is registered again.
func (t *step) adoptOverride(addr naming.Addr) {
	if o, ok := t.overrides[addr]; ok && o.orphaned {
		o.orphaned = false
		t.overrides[addr] = o
	}
}

// An override stores a copy of the values that it inherits, and may have guesses. A new registration
// can outdate both, so the override is then refreshed. A registration must not wait for the store,
// so a tick does that.

// refreshRetry is how long a refresh yields to a pending write, which it could otherwise undo.
const refreshRetry = 100 * time.Millisecond

// inherit returns o with the values of the latest registration at an address, if there is one, and
// without the guesses that a registration there has ended.
func (s *State) inherit(addr naming.Addr, o *naming.Override) naming.Override {
	at := s.at(addr)
	if len(at) == 0 {
		return *o
	}
	for _, in := range at {
		o = o.YieldTo(in.Base(), in.MayBeCopy() || in.Client.IsMirror())
	}
	latest := slices.MaxFunc(at, func(a, b *naming.Instance) int { return a.Version.Compare(b.Version) }).Base()
	return o.Inherit(latest.Weight, latest.Enabled)
}

// needsRefresh reports whether an address has an override whose inherited values or guesses are outdated.
func (t *step) needsRefresh(addr naming.Addr) bool {
	o, ok := t.overrides[addr]
	return ok && !o.Same(new(t.inherit(addr, o.Override)))
}

// scheduleRefresh schedules a tick if the step has outdated an override.
func (t *step) scheduleRefresh() {
	if len(t.overrides) == 0 {
		return
	}
	outdated := func(in *naming.Instance) bool {
		return in != nil && (t.needsRefresh(in.Addr()) || t.lacksDrain(in.Addr()))
	}
	for _, e := range t.Events {
		published := e.Replaces && slices.ContainsFunc(e.Publication.Instances, outdated)
		if published || outdated(e.Instance) || outdated(e.Before) || slices.ContainsFunc(e.Replaced, outdated) {
			t.scheduleTick(t.env.Now)
			return
		}
	}
}

func (t *step) refreshOverride(addr naming.Addr) {
	if t.env.WritePending {
		t.scheduleTick(t.env.Now.Add(refreshRetry))
		return
	}
	o := t.overrideAt(addr)
	if len(o.Guesses) > 0 || t.lacksDrain(addr) { // that can also change the other instances at the address
		t.setOverride(addr, *o)
		return
	}
	t.storeOverride(addr, new(t.inherit(addr, o)))
	t.emit(naming.InstanceMetadataChanged, nil)
}

// endGuesses ends the guesses that a persistent registration changes. A refresh could take it for the copy.
func (t *step) endGuesses(in *naming.Instance) {
	if o, ok := t.overrides[in.Addr()]; ok && len(o.Guesses) > 0 && !in.Ephemeral && t.Err == nil {
		t.setOverride(in.Addr(), *o.YieldTo(in, false))
	}
}
