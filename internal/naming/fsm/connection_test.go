package fsm

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// During a migration, a heartbeat client and a bridge register the same address. Each
// registration lasts until its own client ends it, whatever the other does.
func TestAddressWithSeveralClients(t *testing.T) {
	addr := inst("1.1.1.1", true).Addr()
	register := func(client *naming.Client, note string) naming.Command {
		in := inst("1.1.1.1", true)
		in.Client, in.Metadata = client, md("note", note)
		return naming.Register{Instance: in}
	}
	registerHTTP := register(nil, "heartbeats")
	deregisterHTTP := naming.Deregister{Addr: addr, Ephemeral: true}
	bridge := naming.MirrorClient("here")
	registerMirror, deregisterMirror, tick := register(bridge, "bridge"), naming.Deregister{Addr: addr, Ephemeral: true, Client: bridge.ID}, naming.Tick{}
	for _, tt := range []struct {
		name  string
		steps []naming.Command // 7 s apart
		want  string           // whose instance is listed, or ""
	}{
		{"migration from another registry", []naming.Command{registerMirror, registerHTTP}, "heartbeats"},
		{"finished migration", []naming.Command{registerMirror, registerHTTP, deregisterMirror}, "heartbeats"},
		{"rollback to another registry", []naming.Command{registerHTTP, registerMirror, deregisterHTTP}, "bridge"},
		{"rollback without a local deregistration", []naming.Command{registerHTTP, registerMirror, tick, tick, tick, tick, tick}, "bridge"},
		{"deregistered locally, alive remotely", []naming.Command{registerMirror, deregisterHTTP}, "bridge"},
		{"unhealthy locally, and the bridge reports it alive remotely", []naming.Command{registerHTTP, registerMirror, tick, tick, registerMirror}, "bridge"},
		{"deregistered on both sides", []naming.Command{registerHTTP, registerMirror, deregisterHTTP, deregisterMirror}, ""},
		{"deregistered remotely first", []naming.Command{registerHTTP, registerMirror, deregisterMirror, deregisterHTTP}, ""},
	} {
		for _, model := range both {
			s, got := New(model, key), ""
			for i, cmd := range tt.steps {
				if c, ok := cmd.(naming.Register); ok { // the state takes ownership
					in := *c.Instance
					cmd = naming.Register{Instance: &in}
				}
				env := at(time.Duration(i) * 7 * time.Second)
				env.Version = naming.Version{Time: uint64(i) + 1}
				if e := s.Step(env, cmd); e.Err != nil {
					t.Fatal(e.Err)
				}
			}
			for _, in := range s.Instances() {
				got, _ = in.Metadata.Get("note")
			}
			if got != tt.want || s.Len() > 1 {
				t.Errorf("%s, %v: %q is listed, want %q", tt.name, model, got, tt.want)
			}
		}
	}
}

func TestLiveBridgeNeedsNoTimer(t *testing.T) {
	s, in := New(naming.V2, key), inst("1.1.1.1", true)
	in.Client = naming.MirrorClient("here")
	for _, cmd := range []naming.Command{naming.Register{Instance: in}, naming.Tick{}} {
		s.Step(at(0), cmd)
		if due, ok := s.Deadline(); ok || s.Len() != 1 {
			t.Errorf("after %T: %d instances, a tick is due at %v", cmd, s.Len(), due)
		}
	}
}

// A mirrored instance does not count as a local registration: a heartbeat for it gets "unknown".
func TestHeartbeatForMirroredInstance(t *testing.T) {
	for _, model := range both {
		s := New(model, key)
		in := inst("1.1.1.1", true)
		in.Client = naming.MirrorClient("here")
		s.Step(at(0), naming.Register{Instance: in})
		if e := s.Step(at(time.Second), naming.Beat{Addr: in.Addr()}); e.Result.Known {
			t.Errorf("%v: a heartbeat for a mirrored instance returns Known", model)
		}
		if e := s.Step(at(time.Second), naming.Beat{Addr: in.Addr(), Instance: inst("1.1.1.1", true)}); !e.Result.Known || s.Instances()[0].Client != nil {
			t.Errorf("%v: a heartbeat does not register the instance locally: %+v", model, s.Instances()[0])
		}
	}
}

// As on the bridged server, heartbeats leave an offline instance offline, and a registration does not.
func TestHeartbeatForOfflineMirroredInstance(t *testing.T) {
	for _, model := range both {
		for _, carried := range []*naming.Instance{nil, inst("1.1.1.1", true)} {
			s := New(model, key)
			in := inst("1.1.1.1", true)
			in.Client, in.Enabled = naming.MirrorClient("here"), false
			s.Step(at(0), naming.Register{Instance: in})
			e := s.Step(at(time.Second), naming.Beat{Addr: in.Addr(), Instance: carried})
			if got := s.Instances()[0]; !e.Result.Known || got.Enabled || got.Client != nil {
				t.Errorf("%v: after a heartbeat, known is %t, and the instance is %+v", model, e.Result.Known, got)
			}
			s.Step(at(2*time.Second), naming.Register{Instance: inst("1.1.1.1", true)})
			if !s.Instances()[0].Enabled {
				t.Errorf("%v: a registration leaves the instance offline", model)
			}
		}
	}
}

// A registration applies even if the bridge registered the address again while it was in flight.
func TestRegistrationOlderThanMirror(t *testing.T) {
	for _, model := range both {
		s, version := New(model, key), uint64(10)
		for i, client := range []*naming.Client{naming.MirrorClient("here"), nil} {
			in := inst("1.1.1.1", true)
			in.Client = client
			env := at(0)
			env.Version, env.NewVersion = naming.Version{Time: uint64(9 - i)}, func() naming.Version { version++; return naming.Version{Time: version} }
			s.Step(env, naming.Register{Instance: in})
		}
		if in := s.Instances()[0]; in.Client != nil || in.Version.Time <= 9 {
			t.Errorf("%v: %+v is listed, with version %v", model, in.Client, in.Version)
		}
	}
}

// The bridge's commands apply even if the application has registered locally again meanwhile.
func TestMirrorOlderThanRegistration(t *testing.T) {
	bridge, addr := naming.MirrorClient("here"), inst("1.1.1.1", true).Addr()
	register := func(by *naming.Client) naming.Command {
		in := inst("1.1.1.1", true)
		in.Client = by
		return naming.Register{Instance: in}
	}
	for _, model := range both {
		s := New(model, key)
		do := func(version uint64, cmd naming.Command) {
			env := at(0)
			env.Version = naming.Version{Time: version}
			s.Step(env, cmd)
		}
		do(2, register(nil))
		do(1, register(bridge))
		if do(3, naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 1 || !s.Instances()[0].Client.IsMirror() {
			t.Errorf("%v: the mirrored instance did not take over: %+v", model, s.Instances())
		}
		do(6, register(nil))
		do(5, naming.Deregister{Addr: addr, Ephemeral: true, Client: bridge.ID})
		if do(7, naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 0 {
			t.Errorf("%v: a deregistered mirrored instance took over", model)
		}
	}
}

// The standby of an instance that another node removed does not become the standby of the next
// instance at that address.
func TestSyncDropsStandbysOfRemovedInstance(t *testing.T) {
	s := New(naming.V2, key)
	for _, client := range []*naming.Client{nil, naming.MirrorClient("here")} {
		in := inst("1.1.1.1", true)
		in.Client = client
		s.Step(at(0), naming.Register{Instance: in})
	}
	s.Sync(0, &naming.View{Key: key, DataModel: naming.V2})
	addr := inst("1.1.1.1", true).Addr()
	s.Step(at(time.Second), naming.Deregister{Addr: addr, Ephemeral: true, Client: naming.MirrorClient("here").ID})
	s.Step(at(time.Second), naming.Register{Instance: inst("1.1.1.1", true)})
	if s.Step(at(time.Second), naming.Deregister{Addr: addr, Ephemeral: true}); s.Len() != 0 {
		t.Errorf("still listed: %+v", s.Instances()[0])
	}
}

// A retried registration can arrive after the application has deregistered and a mirrored instance
// has taken over.
func TestRetriedRegistrationAfterDeregistration(t *testing.T) {
	for _, model := range both {
		s, bridge := New(model, key), inst("1.1.1.1", true)
		bridge.Client = naming.MirrorClient("here")
		for _, step := range []struct {
			version uint64
			naming.Command
		}{
			{1, naming.Register{Instance: inst("1.1.1.1", true)}},
			{2, naming.Register{Instance: bridge}},
			{3, naming.Deregister{Addr: bridge.Addr(), Ephemeral: true}},
			{1, naming.Register{Instance: inst("1.1.1.1", true)}},
		} {
			env := at(0)
			env.Version = naming.Version{Time: step.version}
			s.Step(env, step.Command)
		}
		if s.Len() != 1 || !s.Instances()[0].Client.IsMirror() {
			t.Errorf("%v: listed %+v", model, s.Instances())
		}
	}
}

// The standby of an ephemeral instance does not replace the persistent instance at the same
// address.
func TestPersistentTwinIsDeregistered(t *testing.T) {
	s := New(naming.V2, key)
	mirrored := inst("1.1.1.1", true)
	mirrored.Client = naming.MirrorClient("here")
	for _, in := range []*naming.Instance{inst("1.1.1.1", false), inst("1.1.1.1", true), mirrored} {
		s.Step(at(0), naming.Register{Instance: in})
	}
	e := s.Step(at(0), naming.Deregister{Addr: mirrored.Addr()})
	if len(e.Records) != 1 || !e.Records[0].Delete || s.Len() != 1 {
		t.Errorf("records %+v, instances %v", e.Records, s.Instances())
	}
	if s.Step(at(0), naming.Deregister{Addr: mirrored.Addr(), Ephemeral: true}); s.Len() != 1 || !s.Instances()[0].Client.IsMirror() {
		t.Errorf("the mirrored instance does not take over: %v", s.Instances())
	}
}
