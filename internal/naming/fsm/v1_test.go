package fsm

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

func TestIdentityIncludesTheCluster(t *testing.T) {
	s := New(naming.V1, key)
	for _, i := range []*naming.Instance{in("2.2.2.2", "a", true), in("1.1.1.1", "b", true), in("1.1.1.1", "a", false), in("1.1.1.1", "a", true)} {
		s.Step(at(0), naming.Register{Instance: i})
	}
	var got []string
	for _, i := range s.View().Instances {
		kind := "persistent"
		if i.Ephemeral {
			kind = "ephemeral"
		}
		got = append(got, i.IP+" "+i.Cluster+" "+kind)
	}
	want := []string{"1.1.1.1 a ephemeral", "1.1.1.1 a persistent", "1.1.1.1 b ephemeral", "2.2.2.2 a ephemeral"}
	if !slices.Equal(got, want) {
		t.Fatalf("view %q, want %q", got, want)
	}
	if e := s.Step(at(0), naming.Beat{Addr: naming.Addr{IP: "2.2.2.2", Port: 80, Cluster: "b"}}); e.Result.Known {
		t.Error("a beat for another cluster is known")
	}
	s.Step(at(0), naming.Deregister{Addr: naming.Addr{IP: "1.1.1.1", Port: 80, Cluster: "a"}, Ephemeral: true})
	if s.Len() != 3 || !s.Has(naming.Addr{IP: "1.1.1.1", Port: 80, Cluster: "b"}) {
		t.Errorf("%d instances left after one of four was deregistered", s.Len())
	}
}

func TestReRegistrationOverwrites(t *testing.T) {
	s := New(naming.V1, key)
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	s.Step(at(0), naming.Update{Addr: inst("1.1.1.1", true).Addr(), Override: naming.Override{Weight: 5, Metadata: md("a", "1")}})
	s.Step(at(15*time.Second), naming.Tick{})
	again := inst("1.1.1.1", true)
	again.Weight = 0.001
	s.Step(at(16*time.Second), naming.Register{Instance: again})
	got := s.View().Instances[0]
	if !got.Healthy || !got.Enabled || got.Weight != 0.01 || !got.Metadata.Empty() {
		t.Fatalf("after registering again: %+v", got)
	}
	if e := s.Step(at(30*time.Second), naming.Tick{}); e.Changed {
		t.Fatalf("the timeout was not reset: %v", e.Events)
	}
	s.Step(at(30*time.Second), naming.Beat{Addr: got.Addr()})
	if got := s.View().Instances[0]; !got.Healthy {
		t.Fatal("unhealthy after a beat")
	}
}

func TestBeats(t *testing.T) {
	s := New(naming.V1, key)
	addr := naming.Addr{IP: "1.1.1.1", Port: 80, Cluster: "DEFAULT"}
	if e := s.Step(at(0), naming.Beat{Addr: addr}); e.Result.Known || e.Changed || !e.Empty {
		t.Fatalf("light beat of an unknown instance: %+v", e)
	}
	full := inst("1.1.1.1", true)
	full.Metadata = md(naming.MetaBeatInterval, "2000")
	if e := s.Step(at(0), naming.Beat{Addr: addr, Instance: full}); !e.Result.Known || !e.Changed || e.Result.Interval != 2*time.Second {
		t.Fatalf("full beat of an unknown instance: %+v", e)
	}
	if e := s.Step(at(0), naming.Beat{Addr: addr, Instance: full}); !e.Result.Known || e.Changed {
		t.Fatalf("full beat of a known instance: %+v", e)
	}
	s.Step(at(0), naming.Register{Instance: inst("2.2.2.2", false)})
	if e := s.Step(at(0), naming.Beat{Addr: naming.Addr{IP: "2.2.2.2", Port: 80, Cluster: "DEFAULT"}, Instance: inst("2.2.2.2", true)}); !e.Result.Known || e.Changed {
		t.Fatalf("beat of a persistent instance: %+v", e)
	}
}

func TestOperatorsEditTheRegistration(t *testing.T) {
	s := New(naming.V1, key)
	a, two := inst("1.1.1.1", false), 2.0
	a.Metadata = md("k", "1", "l", "1")
	s.Step(at(0), naming.Register{Instance: a})
	e := s.Step(at(0), naming.Patch{Addr: a.Addr(), Weight: &two})
	if len(e.Records) != 1 || e.Records[0].Instance.Weight != 2 {
		t.Fatalf("patch of a persistent instance: %+v", e.Records)
	}
	e = s.Step(at(0), naming.EditMetadata{Remove: true, Metadata: md("k", "")})
	if len(e.Result.Updated) != 1 || !s.View().Instances[0].Metadata.Equal(md("l", "1")) {
		t.Fatalf("a registered key was not removed: %+v", e)
	}
	s.Step(at(0), naming.Update{Addr: a.Addr(), Override: naming.Override{Weight: 3, Metadata: md("m", "1")}})
	if got := s.View().Instances[0]; got.Weight != 3 || got.Enabled || !got.Metadata.Equal(md("m", "1")) || got.Registered != nil {
		t.Fatalf("after PUT: %+v", got)
	}
}

// Health set by an operator is stored for a persistent instance, and lasts one timeout for an
// ephemeral one.
func TestPatchedHealth(t *testing.T) {
	s := New(naming.V1, key)
	unhealthy, healthy := false, true
	persistent, ephemeral := inst("1.1.1.1", false), inst("2.2.2.2", true)
	s.Step(at(0), naming.Register{Instance: persistent})
	s.Step(at(0), naming.Register{Instance: ephemeral})
	e := s.Step(at(0), naming.Patch{Addr: persistent.Addr(), Healthy: &unhealthy})
	if len(e.Records) != 1 || e.Records[0].Instance.Healthy {
		t.Fatalf("stored: %+v", e.Records)
	}
	s.Step(at(20*time.Second), naming.Tick{})
	s.Step(at(20*time.Second), naming.Patch{Addr: ephemeral.Addr(), Healthy: &healthy})
	s.Step(at(34*time.Second), naming.Tick{})
	if got := s.View().Instances; got[0].Healthy || !got[1].Healthy {
		t.Fatalf("before the timeout: %+v, %+v", got[0], got[1])
	}
	s.Step(at(36*time.Second), naming.Tick{})
	if got := s.View().Instances; got[1].Healthy {
		t.Fatal("still healthy without heartbeats")
	}
}

func TestErrors(t *testing.T) {
	known := New(naming.V1, key)
	known.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	other := naming.Addr{IP: "9.9.9.9", Port: 80, Cluster: "C"}
	for _, tt := range []struct {
		s    *State
		cmd  naming.Command
		kind errdefs.Kind
		text string
	}{
		{known, naming.CreateService{}, errdefs.KindInvalid, "specified service already exists, serviceName : DEFAULT_GROUP@@s"},
		{New(naming.V1, key), naming.RemoveService{}, errdefs.KindInvalid, "specified service not exist, serviceName : DEFAULT_GROUP@@s"},
		{New(naming.V1, key), naming.UpdateService{}, errdefs.KindRejected, "service DEFAULT_GROUP@@s not found!"},
		{New(naming.V1, key), naming.UpdateCluster{}, errdefs.KindRejected, "service not found:DEFAULT_GROUP@@s"},
		{New(naming.V1, key), naming.Update{}, errdefs.KindRejected, "service not found, namespace: public, service: DEFAULT_GROUP@@s"},
		{known, naming.Update{Addr: other, Override: naming.Override{Weight: 1}}, errdefs.KindRejected, "instance not exist: 9.9.9.9:80:unknown:C_1.0_true_false_C"},
		{known, naming.Patch{Addr: other}, errdefs.KindInvalid, "instance not found"},
		{known, naming.SetHealth{Addr: other}, errdefs.KindInvalid, "health check is still working, service: DEFAULT_GROUP@@s"},
		{New(naming.V1, naming.Key{Group: "g", Name: "ä"}), naming.Register{Instance: inst("1.1.1.1", true)}, errdefs.KindInvalid, "dom name can only have these characters: 0-9a-zA-Z-._:, current: g@@ä"},
		{New(naming.V1, naming.Key{Group: "g", Name: "a b"}), naming.CreateService{}, errdefs.KindInvalid, "dom name can only have these characters: 0-9a-zA-Z-._:, current: g@@a b"},
		{known, naming.Register{Instance: in("1.1.1.1", "a_b", true)}, errdefs.KindInvalid, "cluster name can only have these characters: 0-9a-zA-Z-, current: a_b"},
	} {
		e := tt.s.Step(at(0), tt.cmd)
		if e.Err == nil || e.Err.Error() != tt.text || errdefs.KindOf(e.Err) != tt.kind {
			t.Errorf("%T: %v, want %s", tt.cmd, e.Err, tt.text)
		}
		if e.Changed || e.Events != nil || e.Records != nil {
			t.Errorf("%T failed but had effects: %+v", tt.cmd, e)
		}
	}
}

func TestProtectionIsAlwaysOn(t *testing.T) {
	s := New(naming.V1, key)
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	s.Step(at(15*time.Second), naming.Tick{})
	if sel := s.View().Select(nil, true); !sel.Protected || len(sel.Instances) != 1 {
		t.Fatalf("all unhealthy, threshold 0: %+v", sel)
	}
}

// Removing a service removes its contents from memory and from the store. Instances that send
// heartbeats then register in a new service.
func TestRemoveService(t *testing.T) {
	s := New(naming.V1, key)
	s.Step(at(0), naming.CreateService{Meta: naming.ServiceMeta{ProtectThreshold: 0.5}})
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	s.Step(at(0), naming.Register{Instance: in("1.1.1.2", "other", true)})
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", false)})
	e := s.Step(at(0), naming.RemoveService{})
	if e.Err != nil || !e.Empty || s.Len() != 0 || s.Exists() {
		t.Fatalf("%+v", e)
	}
	if want := []naming.EventKind{naming.InstanceDeregistered, naming.InstanceDeregistered, naming.InstanceDeregistered, naming.ServiceRemoved}; !slices.Equal(kinds(e), want) {
		t.Errorf("events %v", kinds(e))
	}
	var deleted []naming.RecordKind
	for _, r := range e.Records {
		if r.Delete {
			deleted = append(deleted, r.Kind)
		}
	}
	if !slices.Equal(deleted, []naming.RecordKind{naming.RecordInstance, naming.RecordService}) {
		t.Errorf("records %+v", e.Records)
	}
	back := inst("1.1.1.1", true)
	if e := s.Step(at(time.Second), naming.Beat{Addr: back.Addr(), Instance: back}); e.Err != nil || s.Len() != 1 || s.View().Meta != nil {
		t.Fatalf("after a heartbeat: %+v, %d instances", e, s.Len())
	}
}

// 1.x keeps the overrides from the 2.0 data model until the instance is written to.
func TestOverridesLeftFromV2(t *testing.T) {
	base, o := inst("1.1.1.1", false), &naming.Override{Weight: 7, Enabled: true, Metadata: md("a", "2")}
	twin := inst("1.1.1.1", true)
	other := inst("2.2.2.2", false)
	lost := naming.Addr{IP: "3.3.3.3", Port: 80, Cluster: "DEFAULT"}
	view := naming.Saved{
		Key: key, Instances: []*naming.Instance{base, twin, other},
		Overrides: map[naming.Addr]*naming.Override{base.Addr(): o, other.Addr(): o, lost: o},
	}.View(naming.V1)

	s, env := New(naming.V1, key), at(time.Second)
	s.Sync(env.Now, view)
	if e := s.Step(env, naming.Tick{}); e.Changed {
		t.Fatalf("dropped at once, although the registration may still be in flight: %+v", e)
	}
	env.Now, env.Rules.OverrideTTL = env.Now.Add(loadedOverrideGrace), 0
	e := s.Step(env, naming.Tick{})
	if len(e.Records) != 1 || e.Records[0].Addr != lost || !e.Records[0].Delete || len(s.View().Overrides) != 2 {
		t.Fatalf("the override of an absent instance: %+v", e)
	}
	e = s.Step(env, naming.Register{Instance: twin})
	got := s.View()
	if len(got.Overrides) != 1 || got.Instances[0].Weight != 1 || got.Instances[1].Weight != 7 || got.Instances[1].Registered != nil {
		t.Fatalf("after a registration: %+v", got.Instances)
	}
	if len(e.Records) != 2 || e.Records[0].Kind != naming.RecordOverride || !e.Records[0].Delete || e.Records[1].Instance.Weight != 7 {
		t.Fatalf("the twin was not persisted: %+v", e.Records)
	}
	s.Step(env, naming.Deregister{Addr: other.Addr()})
	e = s.Step(env, naming.Tick{})
	if len(e.Records) != 1 || e.Records[0].Addr != other.Addr() || e.Records[0].Kind != naming.RecordOverride || s.View().Overrides != nil {
		t.Fatalf("the override of a deregistered instance: %+v", e.Records)
	}
	if len(view.Overrides) != 3 {
		t.Error("a view was changed")
	}
}
