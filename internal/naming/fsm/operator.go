package fsm

import (
	"slices"
	"strconv"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// In 2.0 an operator's change to an instance is an override, which survives re-registration. In 1.x
// it edits the registration itself, and the next registration discards it. A 1.x service can still
// have overrides left from when 2.0 was serving. They are kept until the instance is written to, so
// that switching to 2.0 again loses nothing. Only its connection changes a publication, so its
// instances get overrides in both data models.

// update replaces weight, enabled and metadata. In 2.0 the instance need not exist.
func (t *step) update(c naming.Update) {
	v1 := t.model == naming.V1
	switch {
	case !t.exists && v1:
		t.Err = errdefs.Rejected("service not found, namespace: %s, service: %s", t.key.Namespace, t.key.Grouped())
	case !t.exists:
		t.Err = errdefs.Rejected("service not found, namespace: %s, service: "+
			"Service{namespace='%s', group='%s', name='%s', ephemeral=%t, revision=0}",
			t.key.Namespace, t.key.Namespace, t.key.Group, t.key.Name, c.Ephemeral)
	case !v1:
		if !c.Override.Offline() {
			t.endHostDrain(c.Addr)
		}
		t.setOverride(c.Addr, c.Override)
	case len(t.at(c.Addr)) == 0:
		t.Err = errdefs.Rejected("instance not exist: %s:%d:unknown:%s_%s_true_false_%s",
			c.IP, c.Port, c.Cluster, javaDouble(c.Override.Weight), c.Cluster)
	default:
		for i, in := range t.at(c.Addr) {
			t.edit(t.search(c.Addr)+i, c.Override, in.Healthy)
		}
	}
}

// patch changes the given fields and keeps the visible values of the others. (Nacos 2.0.3 resets
// weight and enabled to 1 and true; that is deliberately not reproduced.)
func (t *step) patch(c naming.Patch) {
	at := t.at(c.Addr)
	switch {
	case c.KeptUntil != 0 && t.model == naming.V1:
		t.Err = errdefs.Invalid("a drain cannot be kept in 1.x mode")
		return
	case c.KeptUntil != 0 && len(at) == 0 && t.overrides[c.Addr].Offline():
		o := *t.overrides[c.Addr].Override
		o.KeptUntil, o.WholeHost = c.KeptUntil, c.WholeHost
		t.setOverride(c.Addr, o)
	case len(at) == 0 && t.model == naming.V1:
		t.Err = errdefs.Invalid("instance not found")
	case len(t.instances) == 0:
		t.Err = errdefs.NotFound("no ips found for cluster %s in service %s", c.Cluster, t.key.Grouped())
	case len(at) == 0:
		t.Err = errdefs.NotFound("no matched ip found!")
	case t.model != naming.V1 && len(c.Guesses) > 0:
		t.setOverride(c.Addr, new(t.editBase(at[0])).WithGuesses(c))
		return
	case t.model != naming.V1 && c.Weight == nil && c.Enabled == nil && c.Metadata == nil:
		return // 2.0 ignores Healthy
	case t.model != naming.V1 && c.Enabled != nil && *c.Enabled:
		t.undoOfflineEdit(c.Addr)
	}
	if c.Enabled != nil && *c.Enabled {
		t.endHostDrain(c.Addr)
	}
	for i, in := range at {
		o, healthy := t.editBase(in), in.Healthy
		o.KeptUntil, o.WholeHost = c.KeptUntil, c.WholeHost
		if c.Weight != nil {
			o.Weight = *c.Weight
			o.InheritsWeight = false
			o.Guesses = o.Guesses.Without(func(f naming.Field) bool { return f == naming.WeightField })
		}
		if c.Enabled != nil {
			o.Enabled = *c.Enabled
			o.InheritsEnabled = o.Enabled && !slices.ContainsFunc(at, (*naming.Instance).RegisteredOffline) && !onlyMirrored(at)
			o.Guesses = o.Guesses.Without(func(f naming.Field) bool { return f == naming.EnabledField })
		}
		if c.Metadata != nil {
			o.Metadata = *c.Metadata
			o.Guesses = o.Guesses.Without(naming.Field.IsMetadata)
		}
		if c.Healthy != nil {
			healthy = *c.Healthy
		}
		t.edit(t.search(c.Addr)+i, o, healthy)
	}
	if c.WholeHost && t.Err == nil {
		t.drainOnlineOverrides(c.IP)
	}
}

// undoOfflineEdit enables the registrations at an address that an operator disabled in 1.x.
func (t *step) undoOfflineEdit(addr naming.Addr) {
	for i, old := range t.at(addr) {
		if !old.Base().EditedOffline {
			continue
		}
		in := *old.Base()
		in.Enabled = true
		in.EditedOffline = false
		in.Healthy = old.Healthy
		in.HealthTime = old.HealthTime
		in.Clock = old.Clock
		t.replace(t.search(addr)+i, &in)
		visible := t.overrideAt(addr).Apply(&in)
		t.instances[t.search(addr)+i] = visible
		t.emitChange(naming.InstanceMetadataChanged, old, visible)
	}
}

// editedOffline reports whether a 1.x edit of old overrules its application. A bridge's copy follows its original.
func editedOffline(old *naming.Instance, enabled bool) bool {
	return !enabled && !old.RegisteredOffline() && !old.Client.IsMirror()
}

// onlyMirrored reports whether the instance at an address is a bridge's copy. The bridge takes its
// original offline with it, and brings that back only for an override that says so.
func onlyMirrored(at []*naming.Instance) bool { return len(at) == 1 && at[0].Client.IsMirror() }

// reset hands an address back to its application.
func (t *step) reset(c naming.Reset) {
	t.endHostDrain(c.Addr)
	t.undoOfflineEdit(c.Addr)
	switch old := t.overrides[c.Addr]; {
	case !c.OfflineOnly:
		t.removeOverride(c.Addr)
	case old.Offline():
		o := *old.Override
		o.Enabled = true
		o.InheritsEnabled = !onlyMirrored(t.at(c.Addr))
		t.setOverride(c.Addr, o)
	}
}

// editMetadata sets or removes metadata keys of the targets, or of every instance. Keys from the
// registration itself can be removed only in 1.x.
func (t *step) editMetadata(c naming.EditMetadata) {
	edited := &naming.Override{InheritsWeight: true, InheritsEnabled: true, Metadata: c.Metadata}
	edit := func(i int) {
		in := t.instances[i]
		o := t.editBase(in)
		o.Guesses = o.Guesses.Without(edited.Sets)
		if c.Remove {
			o.Metadata = o.Metadata.Without(c.Metadata)
		} else {
			o.Metadata = o.Metadata.Merge(c.Metadata)
		}
		if _, had := t.overrides[in.Addr()]; had || !c.Remove || t.model == naming.V1 {
			t.edit(i, o, in.Healthy)
		}
		t.Result.Updated = append(t.Result.Updated, t.instances[i])
	}
	if len(c.Targets) == 0 {
		for i := range t.instances {
			edit(i)
		}
	}
	for _, addr := range c.Targets {
		for i := range t.at(addr) {
			edit(t.search(addr) + i)
		}
	}
}

// editBase returns the values that an operator's partial change starts from.
func (t *step) editBase(in *naming.Instance) naming.Override {
	if t.model == naming.V1 && !in.Published() {
		return naming.Override{Weight: in.Weight, Enabled: in.Enabled, Metadata: in.Metadata}
	}
	if o, ok := t.overrides[in.Addr()]; ok {
		return *o.Override
	}
	return naming.Override{InheritsWeight: true, InheritsEnabled: true}
}

// edit applies an operator's change to instance i. healthy is used only in 1.x.
func (t *step) edit(i int, o naming.Override, healthy bool) {
	old := t.instances[i]
	if t.model != naming.V1 || old.Published() {
		t.setOverride(old.Addr(), o)
		return
	}
	in := *old
	in.Weight, in.Enabled, in.Metadata, in.Healthy, in.Registered = Weight1X(o.Weight), o.Enabled, o.Metadata, healthy, nil
	in.EditedOffline = editedOffline(old, in.Enabled)
	if in.Precedence == naming.LatestTwin && !in.Enabled {
		in.Precedence = 0 // the next switch must list an online twin
	}
	if healthy && in.Clock != nil && !old.Healthy {
		in.Clock.RecordBeat(t.env.Now) // or the next tick would mark it unhealthy again
	}
	if old.Registered == nil && old.Same(&in) {
		return
	}
	t.replace(i, &in)
	t.emitChange(naming.InstanceMetadataChanged, old, &in)
	t.flattenOverride(in.Addr())
}

// replace stores in, which has no override, as instance i.
func (t *step) replace(i int, in *naming.Instance) {
	t.setVersion(in)
	t.instances[i] = in
	if in.Ephemeral {
		t.scheduleCheck(in, in.Clock.TimeoutStart())
	}
	t.persistInstance(in)
}

// flattenOverride deletes the override of an address after a 1.x write. If the ephemeral or
// persistent counterpart at that address still uses the override, its values become part of that
// registration.
func (t *step) flattenOverride(addr naming.Addr) {
	t.endHostDrain(addr) // or the next switch to 2.0 would take the instance offline
	if _, ok := t.overrides[addr]; !ok {
		return
	}
	t.deleteOverride(addr)
	for i, in := range t.at(addr) {
		if in.Published() {
			t.instances[t.search(addr)+i] = in.Base()
		} else if in.Registered != nil {
			flat := *in
			flat.Registered = nil
			flat.EditedOffline = editedOffline(in, flat.Enabled)
			t.replace(t.search(addr)+i, &flat)
			t.emitRenewed(&flat)
		}
	}
}

// javaDouble prints a weight as Java does.
func javaDouble(f float64) string {
	s := strconv.FormatFloat(f, 'f', -1, 64)
	if !strings.ContainsAny(s, ".N") {
		s += ".0"
	}
	return s
}
