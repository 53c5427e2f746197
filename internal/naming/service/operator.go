package service

import (
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// What an operator says of an instance lies over what its client registered in 2.0, and survives a
// registration. In 1.x it is the record itself, until the next registration. There may be overlays in 1.x
// too: from the time in which 2.0 served. They stay until somebody writes to the instance, so that the way
// back to 2.0 loses nothing.

// update replaces weight, enabled and metadata. In 2.0 the instance need not be there.
func (t *step) update(c naming.Update) {
	old := t.structure == naming.V1
	switch {
	case !t.born && old:
		t.Err = naming.Rejected("service not found, namespace: %s, service: %s", t.key.Namespace, t.key.Grouped())
	case !t.born:
		t.Err = naming.Rejected("service not found, namespace: %s, service: Service{namespace='%s', group='%s', name='%s', ephemeral=%t, revision=0}",
			t.key.Namespace, t.key.Namespace, t.key.Group, t.key.Name, c.Ephemeral)
	case !old:
		t.lay(c.Addr, c.Overlay)
	case len(t.at(c.Addr)) == 0:
		t.Err = naming.Rejected("instance not exist: %s:%d:unknown:%s_%s_true_false_%s",
			c.IP, c.Port, c.Cluster, javaDouble(c.Overlay.Weight), c.Cluster)
	default:
		for i, in := range t.at(c.Addr) {
			t.edit(t.search(c.Addr)+i, c.Overlay, in.Healthy)
		}
	}
}

// patch changes the fields that are given. The others stay as readers see them now (Nacos 2.0.3 resets
// weight and enabled to 1 and true, which nobody wants).
func (t *step) patch(c naming.Patch) {
	at := t.at(c.Addr)
	switch {
	case len(at) == 0 && t.structure == naming.V1:
		t.Err = naming.Invalid("instance not found")
	case len(t.instances) == 0:
		t.Err = naming.NotFound("no ips found for cluster %s in service %s", c.Cluster, t.key.Grouped())
	case len(at) == 0:
		t.Err = naming.NotFound("no matched ip found!")
	case t.structure != naming.V1 && c.Weight == nil && c.Enabled == nil && c.Metadata == nil:
		return // it changes no health
	}
	for i, in := range at {
		o, healthy := t.said(in), in.Healthy
		if c.Weight != nil {
			o.Weight = *c.Weight
		}
		if c.Enabled != nil {
			o.Enabled = *c.Enabled
		}
		if c.Metadata != nil {
			o.Metadata = *c.Metadata
		}
		if c.Healthy != nil {
			healthy = *c.Healthy
		}
		t.edit(t.search(c.Addr)+i, o, healthy)
	}
}

// editMetadata puts or removes metadata keys of the targets, or of every instance. Keys that came with the
// registration can be removed in 1.x alone.
func (t *step) editMetadata(c naming.EditMetadata) {
	edit := func(i int) {
		in := t.instances[i]
		o := t.said(in)
		if c.Remove {
			o.Metadata = o.Metadata.Without(c.Metadata)
		} else {
			o.Metadata = o.Metadata.Merge(c.Metadata)
		}
		if _, had := t.overlays[in.Addr()]; had || !c.Remove || t.structure == naming.V1 {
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

// said returns what an operator's change of an instance starts from.
func (t *step) said(in *naming.Instance) naming.Overlay {
	if t.structure == naming.V1 {
		return naming.Overlay{Weight: in.Weight, Enabled: in.Enabled, Metadata: in.Metadata}
	}
	if o, ok := t.overlays[in.Addr()]; ok {
		return *o.Overlay
	}
	return naming.Overlay{Weight: in.Weight, Enabled: in.Enabled}
}

// edit makes an operator's word count for the instance at place i. Health is 1.x's alone.
func (t *step) edit(i int, o naming.Overlay, healthy bool) {
	old := t.instances[i]
	if t.structure != naming.V1 {
		t.lay(old.Addr(), o)
		return
	}
	in := *old
	in.Weight, in.Enabled, in.Metadata, in.Healthy, in.Registered = weight1X(o.Weight), o.Enabled, o.Metadata, healthy, nil
	if healthy && in.Clock != nil && !old.Healthy {
		in.Clock.Hear(t.env.Now) // else it would not last
	}
	if old.Registered == nil && old.Same(&in) {
		return
	}
	t.record(i, &in)
	t.tell(naming.InstanceMetadataChanged, &in)
	t.overwritten(in.Addr())
}

// record makes in, without an overlay, the record of the instance at place i.
func (t *step) record(i int, in *naming.Instance) {
	t.stamp(in)
	t.instances[i] = in
	if in.Ephemeral {
		t.await(in, in.Clock.Last())
	}
	t.save(in)
}

// overwritten drops the overlay of an address that was written to in 1.x, and makes what readers see of a
// twin of the other kind its record.
func (t *step) overwritten(addr naming.Addr) {
	if _, ok := t.overlays[addr]; !ok {
		return
	}
	t.drop(addr)
	for i, in := range t.at(addr) {
		if in.Registered != nil {
			flat := *in
			flat.Registered = nil
			t.record(t.search(addr)+i, &flat)
			t.renew(&flat)
		}
	}
}

// lay puts o over an address and shows it on what is published there.
func (t *step) lay(addr naming.Addr, o naming.Overlay) {
	if t.overlays[addr].Same(&o) {
		return
	}
	at := t.at(addr)
	if t.overlays == nil {
		t.overlays = map[naming.Addr]overlay{}
	}
	t.overlays[addr] = overlay{Overlay: &o, gone: len(at) == 0, since: t.env.Now}
	t.laid = nil
	t.write(naming.Record{Kind: naming.RecordOverlay, Addr: addr, Overlay: &o})
	if len(at) == 0 {
		t.wake(t.env.Now.Add(t.env.Rules.Remember))
		t.tell(naming.InstanceMetadataChanged, nil)
	}
	for i, in := range at {
		shown := o.Cover(in.Base())
		shown.Healthy, shown.Judged, shown.Clock = in.Healthy, in.Judged, in.Clock
		at[i] = shown
		if in.Ephemeral {
			t.await(shown, in.Clock.Last())
		}
		t.tell(naming.InstanceMetadataChanged, shown)
	}
}

// drop forgets an overlay. The caller tells what changed.
func (t *step) drop(addr naming.Addr) {
	delete(t.overlays, addr)
	t.laid = nil
	t.write(naming.Record{Kind: naming.RecordOverlay, Addr: addr, Delete: true})
}

// gone starts the time for which the overlay of a withdrawn instance is remembered, unless a twin of the
// other kind still needs it.
func (t *step) gone(addr naming.Addr) {
	if o, ok := t.overlays[addr]; ok && len(t.at(addr)) == 0 {
		o.gone, o.since = true, t.env.Now
		t.overlays[addr] = o
		t.wake(t.env.Now.Add(t.env.Rules.Remember))
	}
}

// recall keeps the overlay of an address that is published again.
func (t *step) recall(addr naming.Addr) {
	if o, ok := t.overlays[addr]; ok && o.gone {
		o.gone = false
		t.overlays[addr] = o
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
