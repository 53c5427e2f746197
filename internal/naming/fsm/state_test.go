package fsm

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

var key = naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

var both = []naming.DataModel{naming.V1, naming.V2}

func at(d time.Duration) naming.Env {
	r := naming.DefaultRules()
	return naming.Env{Now: naming.Instant(d), Rules: &r}
}

func inst(ip string, ephemeral bool) *naming.Instance {
	return &naming.Instance{IP: ip, Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral}
}

func in(ip, cluster string, ephemeral bool) *naming.Instance {
	i := inst(ip, ephemeral)
	i.Cluster = cluster
	return i
}

func md(kv ...string) naming.Metadata {
	m := map[string]string{}
	for i := 0; i < len(kv); i += 2 {
		m[kv[i]] = kv[i+1]
	}
	return naming.MetadataOf(m)
}

func kinds(e naming.Effects) (ks []naming.EventKind) {
	for _, ev := range e.Events {
		ks = append(ks, ev.Kind)
	}
	return ks
}

func TestExpiry(t *testing.T) {
	for _, model := range both {
		s := New(model, key)
		s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
		s.Step(at(0), naming.Register{Instance: inst("2.2.2.2", false)})
		for _, want := range []struct {
			at     time.Duration
			events []naming.EventKind
		}{
			{14999 * time.Millisecond, nil},
			{15 * time.Second, []naming.EventKind{naming.HealthChanged}},
			{29999 * time.Millisecond, nil},
			{30 * time.Second, []naming.EventKind{naming.InstanceExpired}},
			{300 * time.Second, nil},
		} {
			e := s.Step(at(want.at), naming.Tick{})
			if got := kinds(e); !slices.Equal(got, want.events) || e.Changed != (len(got) > 0) {
				t.Fatalf("tick at %v: changed %v, %v; want %v", want.at, e.Changed, got, want.events)
			}
		}
		if s.Len() != 1 {
			t.Errorf("%d instances left, want the persistent one", s.Len())
		}
	}
}

func TestEmptyServiceExpires(t *testing.T) {
	for _, model := range both {
		s := New(model, key)
		s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
		s.Step(at(0), naming.Deregister{Addr: inst("1.1.1.1", true).Addr(), Ephemeral: true})
		if e := s.Step(at(59*time.Second), naming.Tick{}); e.Empty {
			t.Fatal("expired too early")
		}
		if when, ok := s.Deadline(); !ok || when != naming.Instant(60*time.Second) {
			t.Fatalf("deadline %v %v", when, ok)
		}
		if e := s.Step(at(60*time.Second), naming.Tick{}); !e.Empty || !e.Changed {
			t.Fatalf("not expired: %+v", e)
		}
		if _, ok := s.Deadline(); ok {
			t.Fatal("a removed service has a deadline")
		}
		s.Step(at(100*time.Second), naming.CreateService{})
		if e := s.Step(at(1000*time.Second), naming.Tick{}); e.Empty {
			t.Fatal("a service that an operator created was removed")
		}
	}
}

func TestEnableClientBeatSkipsExpiry(t *testing.T) {
	for _, model := range both {
		s := New(model, key)
		i := inst("1.1.1.1", true)
		i.Metadata = md(naming.MetaClientBeat, "true")
		s.Step(at(0), naming.Register{Instance: i})
		if e := s.Step(at(time.Hour), naming.Tick{}); e.Changed {
			t.Fatalf("%v", e.Events)
		}
		if when, ok := s.Deadline(); !ok || when != naming.Instant(time.Hour+5*time.Second) {
			t.Errorf("deadline %v %v", when, ok)
		}
	}
}

func TestMaxInstances(t *testing.T) {
	for _, model := range both {
		s, env := New(model, key), at(0)
		env.Rules.MaxInstances = 2
		for _, ip := range []string{"1.1.1.1", "2.2.2.2", "2.2.2.2"} {
			if e := s.Step(env, naming.Register{Instance: inst(ip, true)}); e.Err != nil {
				t.Fatal(e.Err)
			}
		}
		for _, cmd := range []naming.Command{
			naming.Register{Instance: inst("3.3.3.3", true)}, naming.Register{Instance: inst("2.2.2.2", false)},
			naming.Beat{Addr: inst("3.3.3.3", true).Addr(), Instance: inst("3.3.3.3", true)},
		} {
			if e := s.Step(env, cmd); errdefs.KindOf(e.Err) != errdefs.KindRejected || e.Changed || len(e.Records) > 0 || e.Result.Known || s.Len() != 2 {
				t.Errorf("%T: %+v", cmd, e)
			}
		}
		env.Rules.MaxInstances = 1 // existing instances stay
		if e := s.Step(env, naming.Beat{Addr: inst("2.2.2.2", true).Addr()}); !e.Result.Known || s.Len() != 2 {
			t.Errorf("%+v", e)
		}
	}
}

// Another node has received the heartbeats until now, so every instance gets a full timeout.
func TestTimeoutStartsAtCheckSince(t *testing.T) {
	for _, model := range both {
		s := New(model, key)
		s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
		env := at(time.Hour)
		env.Rules.CheckSince = naming.Instant(time.Hour)
		if e := s.Step(env, naming.Tick{}); e.Changed {
			t.Fatalf("timed out while another node received the heartbeats: %v", e.Events)
		}
		if due, ok := s.Deadline(); !ok || due != naming.Instant(time.Hour+naming.DefaultBeatTimeout) {
			t.Errorf("next check at %v %t", time.Duration(due), ok)
		}
		env.Now = naming.Instant(time.Hour + naming.DefaultBeatTimeout)
		if e := s.Step(env, naming.Tick{}); len(e.Events) != 1 || e.Events[0].Kind != naming.HealthChanged {
			t.Errorf("after a full timeout: %v", e.Events)
		}
	}
}

// A new owner gives instances a full timeout, or half of one if they are already unhealthy.
func TestTimeoutAfterFailover(t *testing.T) {
	const moved = time.Hour
	for healthy, want := range map[bool]time.Duration{true: 30 * time.Second, false: 15 * time.Second} {
		s, in := New(naming.V2, key), inst("1.1.1.1", true)
		in.Healthy = healthy
		s.Sync(naming.Instant(moved), &naming.View{Key: key, Instances: []*naming.Instance{in}})
		if s.Step(at(moved+want-1), naming.Tick{}); s.Len() != 1 {
			t.Errorf("healthy %v: expired too early", healthy)
		}
		if s.Step(at(moved+want), naming.Tick{}); s.Len() != 0 {
			t.Errorf("healthy %v: not expired after %v", healthy, want)
		}
	}
}

// Heartbeats recorded on the view's clock count even if the state has a different clock.
func TestMergeClocks(t *testing.T) {
	s := New(naming.V2, key)
	s.Step(at(0), naming.Register{Instance: inst("1.1.1.1", true)})
	s.Step(at(0), naming.Register{Instance: inst("2.2.2.2", true)})
	listed := inst("2.2.2.2", true)
	listed.Clock = &naming.BeatClock{}
	listed.Clock.RecordBeat(naming.Instant(10 * time.Second))
	s.MergeClocks(&naming.View{Instances: []*naming.Instance{inst("0.0.0.0", true), listed}})
	s.Step(at(16*time.Second), naming.Tick{})
	if all := s.Instances(); all[0].Healthy || !all[1].Healthy {
		t.Errorf("healthy: %v, %v", all[0].Healthy, all[1].Healthy)
	}
}
