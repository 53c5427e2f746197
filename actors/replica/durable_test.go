package replica

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/randtest"
)

// drawRecords generates store records for one service. No two persistent instances share an ip and
// port, because 2.0 would hide one.
func drawRecords(t *rapid.T) []naming.Record {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) naming.Record {
		r := naming.Record{
			Kind: naming.RecordKind(rapid.Uint8Range(1, 3).Draw(t, "kind")), Key: key, Delete: rapid.IntRange(0, 2).Draw(t, "delete") == 0,
		}
		switch r.Kind {
		case naming.RecordService:
			if !r.Delete {
				meta := namingtest.Metas().Draw(t, "meta")
				r.Service = &meta
			}
		case naming.RecordInstance:
			in := namingtest.Instances(namingtest.FixedClusterAddrs()).Draw(t, "instance")
			r.Addr = in.Addr()
			if !r.Delete {
				in.Ephemeral, in.Client = false, nil
				r.Instance = in
			}
		case naming.RecordOverride:
			r.Addr = namingtest.Addrs().Draw(t, "addr")
			if !r.Delete {
				r.Override = &naming.Override{
					Weight: 7, Enabled: rapid.Bool().Draw(t, "enabled"), Metadata: namingtest.OperatorMetadata().Draw(t, "metadata"),
				}
			}
		}
		return r
	}), 0, 15).Draw(t, "records")
}

// sameView reports whether two views are the same to readers and to digests. A nil view equals an
// empty one, because an empty service is visible only on the nodes where it recently had instances.
func sameView(a, b *naming.View) bool {
	if a == nil {
		a = &naming.View{}
	}
	if b == nil {
		b = &naming.View{}
	}
	return a.Meta.Same(b.Meta) && maps.EqualFunc(a.Overrides, b.Overrides, (*naming.Override).Same) &&
		slices.EqualFunc(a.Instances, b.Instances, func(a, b *naming.Instance) bool {
			return a.Same(b) && a.Version == b.Version && a.HealthTime == b.HealthTime
		})
}

// withoutStoredHealth returns a view in which all persistent instances have the same health state.
func withoutStoredHealth(v *naming.View) *naming.View {
	if v == nil {
		return nil
	}
	out := &naming.View{Meta: v.Meta, Overrides: v.Overrides}
	for _, in := range v.Instances {
		if !in.Ephemeral {
			in = new(*in)
			in.Healthy, in.HealthTime = true, 0
		}
		out.Instances = append(out.Instances, in)
	}
	return out
}

// Records and registrations may be interleaved in any order. The result equals the view of a reference
// node that loaded all records at startup, except in the health of persistent instances. That commutes
// only if the records agree on it and all results are later; TestStoredAndReplicatedHealth has the rest.
func TestApplyAndMergeCommuteExceptStoredHealth(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		model := rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "data model")
		records, all := drawRecords(t), drawRegistrations(t)
		healthCommutes := rapid.Bool().Draw(t, "results are later than records")
		if healthCommutes {
			for i, r := range records {
				records[i].Time = 1
				if r.Instance != nil {
					r.Instance.Healthy = r.Addr.IP != "1.1.1.2"
				}
			}
			for i, r := range all {
				if !r.Ephemeral {
					all[i].HealthTime++
				}
			}
		}
		ledger := namingtest.Ledger{}
		ledger.Write(records)
		reference := newRig(model)
		reference.Load(ledger.Saved(key))
		reference.merge(FromOwner, all...)
		for range 2 {
			r := newRig(model)
			remaining, incoming := records, rapid.Permutation(all).Draw(t, "order")
			for len(remaining)+len(incoming) > 0 {
				n, m := rapid.IntRange(0, len(remaining)).Draw(t, "records to apply"),
					rapid.IntRange(0, len(incoming)).Draw(t, "registrations to merge")
				r.Apply(remaining[:n])
				r.merge(FromOwner, incoming[:m]...)
				remaining, incoming = remaining[n:], incoming[m:]
			}
			// A health state that arrived before the record of its persistent instance was dropped.
			// Anti-entropy would resend it, so merge everything again.
			r.merge(FromOwner, all...)
			r.checkConsistent(t)
			checkSame := func(what string) {
				t.Helper()
				same := sameView(withoutStoredHealth(r.View(key)), withoutStoredHealth(reference.View(key)))
				if healthCommutes {
					same = sameView(r.View(key), reference.View(key)) && r.Checksum(key.Partition()) == reference.Checksum(key.Partition())
				}
				if !same {
					t.Fatalf("%s: listed %s\nwant %s", what, r.listed(), reference.listed())
				}
			}
			checkSame("after all merges")
			r.Load(ledger.Saved(key))
			r.checkConsistent(t)
			checkSame("after a reload")
		}
	})
}

// An override and the registration that it applies to may arrive in either order. See [rig.listed]
// for the notation.
func TestOverrides(t *testing.T) {
	in := ephemeral("1.1.1.1", "a", 5)
	override := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: in.Addr(), Override: &naming.Override{Weight: 7, Enabled: true}}
	removeOverride := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: in.Addr(), Delete: true}
	register := func(r *rig) { r.merge(FromOwner, in.Registration()) }
	markUnhealthy := func(r *rig) {
		unhealthy := in.Registration()
		unhealthy.Health, unhealthy.HealthTime = naming.Unhealthy, 9
		r.merge(FromOwner, unhealthy)
	}
	store := func(records ...naming.Record) func(*rig) { return func(r *rig) { r.Apply(records) } }
	for _, tt := range []struct {
		name  string
		steps []func(*rig)
		want  string
	}{
		{"override first", []func(*rig){store(override), register}, "1.1.1.1a*7"},
		{"registration first", []func(*rig){register, store(override)}, "1.1.1.1a*7"},
		{"the health state is kept when the override is added", []func(*rig){register, markUnhealthy, store(override)}, "1.1.1.1a?*7"},
		{
			"the health state is kept when the override is removed", []func(*rig){
				store(override), register, markUnhealthy, store(removeOverride),
			}, "1.1.1.1a?",
		},
		{"the override survives a deregistration", []func(*rig){store(override), register, func(r *rig) {
			r.merge(FromOwner, r.tombstone("1.1.1.1", "a", 6))
		}, func(r *rig) {
			r.merge(FromOwner, ephemeral("1.1.1.1", "a", 7).Registration())
		}}, "1.1.1.1a*7"},
		{
			"the override applies to a persistent instance too", []func(*rig){
				store(override), store(persistent("1.1.1.1", "a")), register,
			}, "1.1.1.1a*7 1.1.1.1a!*7",
		},
		{"in one batch, before the instance", []func(*rig){store(override, persistent("1.1.1.1", "a"))}, "1.1.1.1a!*7"},
		{"in one batch, after the instance", []func(*rig){store(persistent("1.1.1.1", "a"), override)}, "1.1.1.1a!*7"},
		{"the override does not apply in another cluster", []func(*rig){store(override), func(r *rig) {
			r.merge(FromOwner, ephemeral("1.1.1.1", "b", 7).Registration())
		}}, "1.1.1.1b"},
	} {
		r := newRig(naming.V2)
		for _, step := range tt.steps {
			step(r)
		}
		if got := r.listed(); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
		if in := r.View(key).Instances[0]; (in.Weight == 7) != (in.Registered != nil && in.Registered.Weight == 1) {
			t.Errorf("%s: the registered instance is %+v", tt.name, in.Registered)
		}
		r.checkConsistent(t)
	}
}

// A view is not modified by later writes.
func TestViewsDoNotChange(t *testing.T) {
	r := newRig(naming.V2)
	override := func(weight float64) {
		r.Apply([]naming.Record{
			{Kind: naming.RecordOverride, Key: key, Addr: naming.Addr{IP: "1.1.1.1"}, Override: &naming.Override{Weight: weight}},
		})
	}
	override(1)
	v := r.View(key)
	if override(2); v.Overrides[naming.Addr{IP: "1.1.1.1"}].Weight != 1 || r.View(key).Overrides[naming.Addr{IP: "1.1.1.1"}].Weight != 2 {
		t.Errorf("before %+v, after %+v", v.Overrides, r.View(key).Overrides)
	}
}

// Records of several services come in one batch.
func TestApplyManyServices(t *testing.T) {
	r := newRig(naming.V2)
	other := naming.Key{Namespace: "n", Group: "g", Name: "other"}
	r.Apply([]naming.Record{persistent("1.1.1.1", "a"), service(other), persistent("1.1.1.2", "a")})
	if r.listed() != "1.1.1.1a! 1.1.1.2a!" || r.View(other) == nil || r.View(other).Meta == nil {
		t.Errorf("%s, %+v", r.listed(), r.View(other))
	}
	r.Apply([]naming.Record{deleted(persistent("1.1.1.1", "a")), {Kind: naming.RecordService, Key: other, Delete: true}})
	if r.listed() != "1.1.1.2a!" || r.View(other) != nil {
		t.Errorf("%s, %+v", r.listed(), r.View(other))
	}
	r.Apply([]naming.Record{deleted(persistent("1.1.1.2", "a"))})
	if v := r.View(key); v == nil || len(v.Instances) > 0 {
		t.Errorf("after its last instance is deleted the service's view is %+v, want an empty view", v)
	}
}

// Switch from 1.x to 2.0 and back. Twins are hidden and listed again, and subscribers are
// notified of visible changes.
func TestSetDataModel(t *testing.T) {
	unhealthy := ephemeral("1.1.1.1", "a", 5)
	unhealthy.Healthy = false
	for _, tt := range []struct {
		name       string
		records    []naming.Record
		instances  []*naming.Instance
		inV2, inV1 string // listed in 2.0, and in 1.x again
		notices    int    // notices during the switch to 2.0 and back
	}{
		{"both data models hold all instances", []naming.Record{persistent("1.1.1.1", "a")},
			[]*naming.Instance{ephemeral("1.1.1.1", "a", 5), ephemeral("1.1.1.2", "b", 5)},
			"1.1.1.1a 1.1.1.1a! 1.1.1.2b", "1.1.1.1a 1.1.1.1a! 1.1.1.2b", 0},
		{"the latest registration at an ip and port is listed", nil, []*naming.Instance{
			ephemeral("1.1.1.1", "a", 5), ephemeral("1.1.1.1", "b", 7), ephemeral("1.1.1.1", "c", 6),
		},
			"1.1.1.1b", "1.1.1.1a 1.1.1.1b 1.1.1.1c", 2},
		{"the first persistent instance is listed", []naming.Record{
			persistent("1.1.1.1", "b"), persistent("1.1.1.1", "a"), persistent("1.1.1.1", "c"),
		}, nil,
			"1.1.1.1a!", "1.1.1.1a! 1.1.1.1b! 1.1.1.1c!", 2},
		{
			"only 1.x applies the protection threshold without service metadata", nil, []*naming.Instance{unhealthy},
			"1.1.1.1a?", "1.1.1.1a?", 2,
		},
		{
			"both apply the protection threshold with service metadata", []naming.Record{service(key)},
			[]*naming.Instance{unhealthy}, "1.1.1.1a?", "1.1.1.1a?", 0,
		},
	} {
		r := newRig(naming.V1)
		r.Apply(tt.records)
		for _, in := range tt.instances {
			r.merge(FromOwner, in.Registration())
		}
		r.Subscribe(key, subscriber(1))
		r.takeNotices()
		r.View(key).CacheRendering(naming.RenderingKey{}, naming.Rendering{})
		r.SetDataModel(naming.V2)
		r.checkConsistent(t)
		_, kept := r.View(key).Rendering(naming.RenderingKey{})
		notices := len(r.notices)
		if got := r.listed(); got != tt.inV2 || kept != (notices == 0) || r.View(key).DataModel != naming.V2 {
			t.Errorf("%s: 2.0 lists %s, want %s; %d notices, the rendering is kept: %v", tt.name, got, tt.inV2, notices, kept)
		}
		r.SetDataModel(naming.V1)
		r.SetDataModel(naming.V1) // a no-op
		r.checkConsistent(t)
		notices = r.takeNotices()
		if r.listed() != tt.inV1 || notices != tt.notices {
			t.Errorf("%s: 1.x lists %s, want %s; %d notices, want %d", tt.name, r.listed(), tt.inV1, notices, tt.notices)
		}
	}
}

// In 1.x each cluster may have an instance at an ip and port; in 2.0 a deregistration applies to
// the instance at that address in any cluster.
func TestTombstonesOfAnotherDataModel(t *testing.T) {
	r := newRig(naming.V1)
	r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), r.tombstone("1.1.1.1", "b", 6), r.tombstone("1.1.1.2", "a", 6))
	r.Apply([]naming.Record{persistent("1.1.1.2", "a")})
	r.SetDataModel(naming.V2)
	if m := r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration()); len(m.Newer) > 0 {
		t.Errorf("other nodes would be sent a removal: %s", brief(m.Newer))
	}
	if m := r.merge(FromOwner, ephemeral("1.1.1.2", "a", 5).Registration()); len(m.Applied) > 0 {
		t.Error("a deregistered instance is resurrected next to a persistent one")
	}
}

// A node that has switched keeps a twin that the owner registered before its own switch, in any order.
// A plain registration moves the instance.
func TestTwinRegisteredAfterTheSwitch(t *testing.T) {
	first, second := ephemeral("1.1.1.1", "a", 5).Registration(), ephemeral("1.1.1.1", "b", 6).Registration()
	twin := second
	twin.Twin = true
	for want, batches := range map[string][][]naming.Registration{
		"1.1.1.1a 1.1.1.1b": {{first}, {twin}},
		"1.1.1.1b":          {{first}, {second}},
	} {
		for _, order := range [][][]naming.Registration{batches, {slices.Concat(batches[1], batches[0])}} {
			r := newRig(naming.V2)
			for _, batch := range order {
				r.merge(FromOwner, slices.Clone(batch)...)
			}
			if r.SetDataModel(naming.V1); r.listed() != want {
				t.Errorf("in %d batches: a downgrade lists %s, want %s", len(order), r.listed(), want)
			}
			r.checkConsistent(t)
		}
	}
}

// A node that is behind does not turn a moved instance into a twin by sending an old twin's tombstone
// with it.
func TestMoveBesideTheTombstoneOfATwin(t *testing.T) {
	for _, cluster := range []string{"b", "c"} {
		r := newRig(naming.V2)
		r.merge(FromOwner, ephemeral("1.1.1.1", cluster, 9).Registration())
		tombstone := r.tombstone("1.1.1.1", "b", 6)
		tombstone.Twin = true
		r.merge(AtOwner, tombstone, ephemeral("1.1.1.1", "a", 5).Registration())
		if r.SetDataModel(naming.V1); r.listed() != "1.1.1.1"+cluster {
			t.Errorf("after a move to %s, a downgrade lists %s", cluster, r.listed())
		}
	}
}

// A tombstone without the flag Twin ends the whole ip:port.
func TestPlainTombstoneEndsAllTwins(t *testing.T) {
	for twin, want := range map[bool]string{false: "", true: "1.1.1.1a"} {
		r := newRig(naming.V1)
		r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), ephemeral("1.1.1.1", "b", 6).Registration())
		r.SetDataModel(naming.V2)
		tombstone := r.tombstone("1.1.1.1", "b", 7)
		tombstone.Twin = twin
		if r.merge(FromOwner, tombstone); r.listed() != want {
			t.Errorf("with the flag %v: listed %q, want %q", twin, r.listed(), want)
		}
		r.checkConsistent(t)
	}
}

// While services are converted from 1.x to 2.0 one by one, a deregistration removes the instance
// that it names, not the one at the same address in another cluster.
func TestDeregisteredBeforeItsServiceIsConverted(t *testing.T) {
	r := newRig(naming.V1)
	r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), ephemeral("1.1.1.1", "b", 6).Registration())
	r.model.Store(uint32(naming.V2)) // the first step of SetDataModel
	r.merge(FromOwner, r.tombstone("1.1.1.1", "b", 7))
	if got := r.listed(); got != "1.1.1.1a" {
		t.Errorf("listed: %s", got)
	}
}

// Counts, the name index and checksums always match the views.
func TestBookkeeping(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		r := newRig(naming.V2)
		all := drawRegistrations(t)
		for i := range all {
			all[i].Twin = all[i].Ephemeral && rapid.IntRange(0, 3).Draw(t, "twin") == 0
		}
		ledger := namingtest.Ledger{}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { r.checkConsistent(t) },
			"merge": func(t *rapid.T) {
				r.merge(Source(rapid.Uint8Range(0, uint8(AtNewOwner)).Draw(t, "source")),
					rapid.SliceOf(rapid.SampledFrom(all)).Draw(t, "registrations")...)
			},
			"delete service": func(t *rapid.T) { r.merge(FromOwner, naming.Registration{Health: naming.Expired}) },
			"apply": func(t *rapid.T) {
				records := drawRecords(t)
				for i, in := range records {
					if in.Kind == naming.RecordInstance { // including twins
						cluster := namingtest.Addrs().Draw(t, "addr").Cluster
						records[i].Addr.Cluster = cluster
						if in.Instance != nil {
							in.Instance.Cluster = cluster
						}
					}
				}
				ledger.Write(records)
				r.Apply(records)
			},
			"load":              func(t *rapid.T) { r.Load(ledger.Saved(key)) },
			"clear":             func(t *rapid.T) { r.Clear() },
			"switch data model": func(t *rapid.T) { r.SetDataModel(r.DataModel().Other()) },
			"expire tombstones": func(t *rapid.T) {
				r.clock = r.clock.Add(tombstoneTTL)
				r.Prune(0)
			},
		})
	})
}

// The owner stores an override for a new port only later, and callers must never get it meanwhile.
func TestDrainOfHostHoldsBackNewPort(t *testing.T) {
	r := newRig(naming.V2)
	old := naming.Addr{IP: "1", Port: 79, Cluster: "a"}
	drain := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: old, Override: &naming.Override{KeptUntil: 1, WholeHost: true}}
	want := func(when string, online int) {
		t.Helper()
		if got := r.View(key).Select(nil, false).Instances; len(got) != online {
			t.Errorf("%s: callers get %d instances, want %d", when, len(got), online)
		}
	}
	r.Apply([]naming.Record{drain})
	r.merge(FromOwner, ephemeral("1", "a", 1).Registration(), ephemeral("2", "a", 1).Registration())
	want("after a registration", 1)
	published := ephemeral("1", "a", 2)
	published.Port = 81
	r.merge(FromOwner, naming.NewPublication(&naming.Client{ID: "c", Node: "n"}, published.Version, []*naming.Instance{published}).Registration())
	want("after a publication", 1)
	r.Apply([]naming.Record{deleted(drain)})
	want("after the undrain", 3)
	r.Load(naming.Saved{Key: key, Overrides: map[naming.Addr]*naming.Override{old: drain.Override}})
	want("after a snapshot with the drain", 1)
}
