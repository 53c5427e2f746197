package replica

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/randtest"
)

// writes generates records of a service. No two persistent instances share an ip and port, which
// 2.0 could not hold.
func writes(t *rapid.T) []naming.Record {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) naming.Record {
		r := naming.Record{Kind: naming.RecordKind(rapid.Uint8Range(1, 3).Draw(t, "kind")), Key: key, Delete: rapid.IntRange(0, 2).Draw(t, "delete") == 0}
		switch r.Kind {
		case naming.RecordService:
			if !r.Delete {
				meta := namingtest.Metas().Draw(t, "meta")
				r.Service = &meta
			}
		case naming.RecordInstance:
			in := namingtest.Instances(namingtest.FixedClusterAddrs()).Draw(t, "instance")
			if r.Addr = in.Addr(); !r.Delete {
				in.Ephemeral, in.Client = false, nil
				r.Instance = in
			}
		case naming.RecordOverride:
			if r.Addr = namingtest.Addrs().Draw(t, "addr"); !r.Delete {
				r.Override = &naming.Override{Weight: 7, Enabled: rapid.Bool().Draw(t, "enabled"), Metadata: namingtest.OperatorMetadata().Draw(t, "metadata")}
			}
		}
		return r
	}), 0, 15).Draw(t, "written")
}

// sameView reports whether readers and digests cannot tell two views apart. An empty service stays
// visible for a while only on nodes where it had instances.
func sameView(a, b *naming.View) bool {
	if a == nil {
		a = &naming.View{}
	}
	if b == nil {
		b = &naming.View{}
	}
	return a.Meta.Same(b.Meta) && maps.EqualFunc(a.Overrides, b.Overrides, (*naming.Override).Same) && len(a.Surplus)+len(b.Surplus) == 0 &&
		slices.EqualFunc(a.Instances, b.Instances, func(a, b *naming.Instance) bool {
			return a.Same(b) && a.Version == b.Version && a.HealthTime == b.HealthTime
		})
}

// Records and registrations may be interleaved in any order. Every node ends with the view of a
// node that loaded the store at startup.
func TestApplyAndMergeCommute(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		structure := rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "structure")
		records, all := writes(t), registrations(t)
		ledger := namingtest.Ledger{}
		ledger.Write(records)
		started := newRig(structure)
		started.Load(ledger.Saved(key))
		started.merge(FromOwner, all...)
		for range 2 {
			r := newRig(structure)
			written, said := records, rapid.Permutation(all).Draw(t, "order")
			for len(written)+len(said) > 0 {
				n, m := rapid.IntRange(0, len(written)).Draw(t, "written"), rapid.IntRange(0, len(said)).Draw(t, "said")
				r.Apply(written[:n])
				r.merge(FromOwner, said[:m]...)
				written, said = written[n:], said[m:]
			}
			// The health state of a persistent instance that arrived before its record is sent
			// again when the digests differ.
			r.merge(FromOwner, all...)
			r.consistent(t)
			same := func(what string) {
				t.Helper()
				if !sameView(r.View(key), started.View(key)) || r.Checksum(key.Partition()) != started.Checksum(key.Partition()) {
					t.Fatalf("%s: shown are %s\nwant %s", what, r.listed(), started.listed())
				}
			}
			same("after all")
			r.Load(ledger.Saved(key))
			r.consistent(t)
			same("loaded anew")
		}
	})
}

// An override and the registration beneath it may arrive in either order.
func TestOverrides(t *testing.T) {
	in := ephemeral("1.1.1.1", "a", 5)
	lay := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: in.Addr(), Override: &naming.Override{Weight: 7, Enabled: true}}
	lift := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: in.Addr(), Delete: true}
	register := func(r *rig) { r.merge(FromOwner, in.Registration()) }
	sicken := func(r *rig) {
		sick := in.Registration()
		sick.Health, sick.HealthTime = naming.Unhealthy, 9
		r.merge(FromOwner, sick)
	}
	store := func(records ...naming.Record) func(*rig) { return func(r *rig) { r.Apply(records) } }
	for _, tt := range []struct {
		name  string
		steps []func(*rig)
		want  string
	}{
		{"laid before", []func(*rig){store(lay), register}, "1.1.1.1a*7"},
		{"laid after", []func(*rig){register, store(lay)}, "1.1.1.1a*7"},
		{"a verdict lies above it", []func(*rig){register, sicken, store(lay)}, "1.1.1.1a?*7"},
		{"and stays when it is lifted", []func(*rig){store(lay), register, sicken, store(lift)}, "1.1.1.1a?"},
		{"it outlives the instance", []func(*rig){store(lay), register, func(r *rig) { r.merge(FromOwner, r.tombstone("1.1.1.1", "a", 6)) }, func(r *rig) {
			r.merge(FromOwner, ephemeral("1.1.1.1", "a", 7).Registration())
		}}, "1.1.1.1a*7"},
		{"it is that of a persistent instance too", []func(*rig){store(lay), store(persistent("1.1.1.1", "a")), register}, "1.1.1.1a*7 1.1.1.1a!*7"},
		{"written with the instance", []func(*rig){store(lay, persistent("1.1.1.1", "a"))}, "1.1.1.1a!*7"},
		{"the other way round", []func(*rig){store(persistent("1.1.1.1", "a"), lay)}, "1.1.1.1a!*7"},
		{"another cluster's instance is another one", []func(*rig){store(lay), func(r *rig) { r.merge(FromOwner, ephemeral("1.1.1.1", "b", 7).Registration()) }}, "1.1.1.1b"},
	} {
		r := newRig(naming.V2)
		for _, step := range tt.steps {
			step(r)
		}
		if got := r.listed(); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
		if in := r.View(key).Instances[0]; (in.Weight == 7) != (in.Registered != nil && in.Registered.Weight == 1) {
			t.Errorf("%s: what was registered is %+v", tt.name, in.Registered)
		}
		r.consistent(t)
	}
}

// A view is not modified by later writes.
func TestViewsDoNotChange(t *testing.T) {
	r := newRig(naming.V2)
	lay := func(weight float64) {
		r.Apply([]naming.Record{{Kind: naming.RecordOverride, Key: key, Addr: naming.Addr{IP: "1.1.1.1"}, Override: &naming.Override{Weight: weight}}})
	}
	lay(1)
	v := r.View(key)
	if lay(2); v.Overrides[naming.Addr{IP: "1.1.1.1"}].Weight != 1 || r.View(key).Overrides[naming.Addr{IP: "1.1.1.1"}].Weight != 2 {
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
		t.Errorf("a service that has lost its last instance is shown as %+v, not as an empty one", v)
	}
}

// Switch from 1.x to 2.0 and back. Instances that 2.0 cannot hold are dropped, and subscribers are
// notified of visible changes.
func TestSetDataModel(t *testing.T) {
	sick := ephemeral("1.1.1.1", "a", 5)
	sick.Healthy = false
	for _, tt := range []struct {
		name      string
		records   []naming.Record
		instances []*naming.Instance
		two, one  string // listed in 2.0, and in 1.x again
		surplus   string // clusters of persistent instances to be deleted
		told      int    // subscribers, on the way to 2.0 and back
	}{
		{"both hold it", []naming.Record{persistent("1.1.1.1", "a")}, []*naming.Instance{ephemeral("1.1.1.1", "a", 5), ephemeral("1.1.1.2", "b", 5)},
			"1.1.1.1a 1.1.1.1a! 1.1.1.2b", "1.1.1.1a 1.1.1.1a! 1.1.1.2b", "", 0},
		{"the last registered of an ip and port stays", nil, []*naming.Instance{ephemeral("1.1.1.1", "a", 5), ephemeral("1.1.1.1", "b", 7), ephemeral("1.1.1.1", "c", 6)},
			"1.1.1.1b", "1.1.1.1b", "", 1},
		{"the first of persistent ones stays", []naming.Record{persistent("1.1.1.1", "b"), persistent("1.1.1.1", "a"), persistent("1.1.1.1", "c")}, nil,
			"1.1.1.1a!", "1.1.1.1a!", "bc", 1},
		{"1.x protects every service", nil, []*naming.Instance{sick}, "1.1.1.1a?", "1.1.1.1a?", "", 2},
		{"2.0 protects one with metadata as well", []naming.Record{service(key)}, []*naming.Instance{sick}, "1.1.1.1a?", "1.1.1.1a?", "", 0},
	} {
		r := newRig(naming.V1)
		r.Apply(tt.records)
		for _, in := range tt.instances {
			r.merge(FromOwner, in.Registration())
		}
		r.Subscribe(key, subscriber(1))
		r.takeNotices()
		r.View(key).CacheRendering(0, []byte("list"))
		r.SetDataModel(naming.V2)
		r.consistent(t)
		told, kept := len(r.notices), r.View(key).Rendering(0) != nil
		if got := r.listed(); got != tt.two || kept != (told == 0) || r.View(key).DataModel != naming.V2 {
			t.Errorf("%s: 2.0 lists %s, want %s; %d notices, the rendering is kept: %v", tt.name, got, tt.two, told, kept)
		}
		surplus := ""
		for _, a := range r.View(key).Surplus {
			surplus += a.Cluster
			r.Apply([]naming.Record{deleted(persistent(a.IP, a.Cluster))})
		}
		if surplus != tt.surplus || len(r.View(key).Surplus) > 0 {
			t.Errorf("%s: surplus are %q, and %v when they are deleted; want %q", tt.name, surplus, r.View(key).Surplus, tt.surplus)
		}
		told = r.takeNotices() - len(tt.surplus)
		r.SetDataModel(naming.V1)
		r.SetDataModel(naming.V1) // nothing to do
		r.consistent(t)
		if told += r.takeNotices(); r.listed() != tt.one || told != tt.told {
			t.Errorf("%s: 1.x lists %s, want %s; %d notices, want %d", tt.name, r.listed(), tt.one, told, tt.told)
		}
	}
}

// In 1.x each cluster may have an instance at an ip and port; in 2.0 a deregistration in one
// cluster is about the instance in whichever.
func TestTombstonesOfAnotherDataModel(t *testing.T) {
	r := newRig(naming.V1)
	r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), r.tombstone("1.1.1.1", "b", 6), r.tombstone("1.1.1.2", "a", 6))
	r.Apply([]naming.Record{persistent("1.1.1.2", "a")})
	r.SetDataModel(naming.V2)
	if m := r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration()); len(m.Newer) > 0 {
		t.Errorf("the others are to take the instance off their lists: %s", brief(m.Newer))
	}
	if m := r.merge(FromOwner, ephemeral("1.1.1.2", "a", 5).Registration()); len(m.Applied) > 0 {
		t.Error("what was deregistered is back, because a persistent instance is there")
	}
}

// While services are converted from 1.x to 2.0 one by one, a deregistration removes the instance
// that it names, not the one at the same address in another cluster.
func TestDeregisteredBeforeItsServiceIsConverted(t *testing.T) {
	r := newRig(naming.V1)
	r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), ephemeral("1.1.1.1", "b", 6).Registration())
	r.model.Store(uint32(naming.V2)) // Reshape begins with it
	r.merge(FromOwner, r.tombstone("1.1.1.1", "b", 7))
	if got := r.listed(); got != "1.1.1.1a" {
		t.Errorf("listed: %s", got)
	}
}

// Counts, names and checksums always match the views.
func TestBookkeeping(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		r := newRig(naming.V2)
		all := registrations(t)
		ledger := namingtest.Ledger{}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { r.consistent(t) },
			"merge": func(t *rapid.T) {
				r.merge(Source(rapid.Uint8Range(0, uint8(AtNewOwner)).Draw(t, "from")), rapid.SliceOf(rapid.SampledFrom(all)).Draw(t, "said")...)
			},
			"end": func(t *rapid.T) { r.merge(FromOwner, naming.Registration{Health: naming.Expired}) },
			"apply": func(t *rapid.T) {
				records := writes(t)
				for i, in := range records {
					if in.Kind == naming.RecordInstance { // also where 2.0 cannot hold it
						cluster := namingtest.Addrs().Draw(t, "addr").Cluster
						if records[i].Addr.Cluster = cluster; in.Instance != nil {
							in.Instance.Cluster = cluster
						}
					}
				}
				ledger.Write(records)
				r.Apply(records)
			},
			"load":    func(t *rapid.T) { r.Load(ledger.Saved(key)) },
			"clear":   func(t *rapid.T) { r.Clear() },
			"reshape": func(t *rapid.T) { r.SetDataModel(r.DataModel().Other()) },
			"forget": func(t *rapid.T) {
				r.clock = r.clock.Add(tombstoneTTL)
				r.Prune(0)
			},
		})
	})
}
