package fsm

import (
	"fmt"
	"testing"

	"nactor/internal/naming"
)

func TestOverrideHoldsOnlyWhatWasSet(t *testing.T) {
	type app struct { // a registration
		weight  float64
		enabled bool
	}
	type stop struct{}
	addr := inst("1", true).Addr()
	var (
		offline = naming.Patch{Addr: addr, Enabled: new(false)}
		online  = naming.Patch{Addr: addr, Enabled: new(true)}
		weigh   = naming.Patch{Addr: addr, Weight: new(7.0)}
		label   = naming.EditMetadata{Metadata: md("k", "v")}
		put     = naming.Update{Addr: addr, Override: naming.Override{Weight: 1, Enabled: true}}
		undrain = naming.Reset{Addr: addr, OfflineOnly: true}
		reset   = naming.Reset{Addr: addr}
	)
	for _, tt := range []struct {
		name       string
		steps      []any // after app{1, true}
		want       app
		overridden bool
	}{
		{"offline leaves the weight", []any{offline, app{2, true}}, app{2, false}, true},
		{"a weight leaves the state", []any{weigh, app{2, false}}, app{7, false}, true},
		{"metadata leaves both", []any{label, app{2, false}}, app{2, false}, true},
		{"offline while warming up", []any{app{1, false}, weigh, offline, app{1, true}}, app{7, false}, true},
		{"online hands back", []any{offline, online, app{2, false}}, app{2, false}, false},
		{"online forces", []any{app{1, false}, online, app{2, false}}, app{2, true}, true},
		{"undrain does not force", []any{offline, app{2, false}, undrain}, app{2, false}, false},
		{"undrain keeps a weight", []any{weigh, offline, undrain}, app{7, true}, true},
		{"undrain keeps metadata", []any{label, offline, undrain}, app{1, true}, true},
		{"undrain takes nothing offline", []any{app{1, false}, online, undrain}, app{1, true}, true},
		{"undrain while stopped", []any{offline, stop{}, undrain, app{2, true}}, app{2, true}, false},
		{"PUT sets both", []any{weigh, put, app{2, false}}, app{1, true}, true},
		{"reset", []any{put, label, app{2, false}, reset}, app{2, false}, false},
	} {
		for _, kind := range []string{"heartbeats", "connection", "persistent"} {
			t.Run(fmt.Sprint(tt.name, "/", kind), func(t *testing.T) {
				s := New(naming.V2, key)
				var stored *naming.Override
				do := func(cmd naming.Command) {
					e := s.Step(at(0), cmd)
					if e.Err != nil {
						t.Fatal(e.Err)
					}
					for _, r := range e.Records {
						if r.Kind == naming.RecordOverride {
							stored = r.Override
						}
					}
				}
				for i, step := range append([]any{app{1, true}}, tt.steps...) {
					in := inst("1", kind != "persistent")
					client := func(cmd naming.Command, published ...*naming.Instance) {
						if kind == "connection" {
							cmd = naming.Publish{Publication: naming.NewPublication(&naming.Client{ID: "c"}, naming.Version{Time: uint64(i + 1)}, published)}
						}
						do(cmd)
					}
					switch step := step.(type) {
					case app:
						in.Weight = step.weight
						in.Enabled = step.enabled
						client(naming.Register{Instance: in}, in)
					case stop:
						client(naming.Deregister{Addr: addr, Ephemeral: in.Ephemeral})
					case naming.Command:
						do(step)
					}
				}
				in := s.Instances()[0]
				if got := (app{in.Weight, in.Enabled}); got != tt.want || (stored != nil) != tt.overridden {
					t.Errorf("got %+v with the override %+v, want %+v", got, stored, tt.want)
				}
				if due, ok := s.Deadline(); ok && due <= at(0).Now {
					do(naming.Tick{})
				}
				if stored != nil && (app{stored.Weight, stored.Enabled}) != tt.want {
					t.Errorf("stored %+v, want %+v", stored, tt.want)
				}
			})
		}
	}
}

func TestUndrainAcrossSwitch(t *testing.T) {
	addr := inst("1", true).Addr()
	var (
		offline = naming.Patch{Addr: addr, Enabled: new(false)}
		online  = naming.Patch{Addr: addr, Enabled: new(true)}
		weigh   = naming.Patch{Addr: addr, Weight: new(7.0)}
		undrain = naming.Reset{Addr: addr, OfflineOnly: true}
	)
	for _, tt := range []struct {
		name  string
		steps []any // from 1.x; a bool registers the instance as enabled or not
		want  bool
	}{
		{"to 2.0", []any{true, offline, naming.V2, online}, true},
		{"drained in both", []any{true, offline, naming.V2, offline, undrain}, true},
		{"with a weight", []any{true, offline, weigh, naming.V2, weigh, online}, true},
		{"to 1.x", []any{true, naming.V2, offline, naming.V1, undrain}, true},
		{"edited in between", []any{true, naming.V2, offline, naming.V1, weigh, naming.V2, undrain}, true},
		{"registered as offline before", []any{false, offline, naming.V2, undrain}, false},
		{"registered as offline since", []any{true, offline, naming.V2, false, undrain}, false},
	} {
		for _, ephemeral := range []bool{true, false} {
			var s Service
			s.State = *New(naming.V1, key)
			for _, step := range tt.steps {
				switch step := step.(type) {
				case bool:
					in := inst("1", ephemeral)
					in.Enabled = step
					s.Step(at(0), naming.Register{Instance: in})
				case naming.DataModel:
					s.Sync(at(0).Now, step, s.View())
				case naming.Command:
					s.Step(at(0), step)
				}
			}
			o := s.View().Overrides[addr]
			if got := s.Instances()[0].Enabled; got != tt.want || o.SetsEnabled() {
				t.Errorf("%s, ephemeral %t: got enabled %t and the override %+v, want %t as registered", tt.name, ephemeral, got, o, tt.want)
			}
		}
	}
}

func TestRefreshDelaysNoRegistrationAndUndoesNoWrite(t *testing.T) {
	s := New(naming.V2, key)
	s.Step(at(0), register("1"))
	in := inst("1", true)
	in.Enabled = false
	s.Step(at(0), naming.Patch{Addr: in.Addr(), Weight: new(7.0)})
	if e := s.Step(at(0), naming.Register{Instance: in}); len(e.Records) > 0 {
		t.Errorf("the registration waits for %+v", e.Records)
	}
	env := at(0)
	env.WritePending = true
	if e := s.Step(env, naming.Tick{}); len(e.Records) > 0 {
		t.Errorf("a tick stores %+v during another write", e.Records)
	}
	if due, _ := s.Deadline(); due != at(refreshRetry).Now {
		t.Errorf("the next tick is after %v, want %v", due.Since(env.Now), refreshRetry)
	}
}

func TestUndrainKeepsMirroredInstanceOnline(t *testing.T) {
	s := New(naming.V2, key)
	in := inst("1", true)
	in.Client = naming.MirrorClient("here")
	in.Enabled = false // the bridge has copied the drain to the original
	s.Step(at(0), naming.Register{Instance: in})
	s.Step(at(0), naming.Patch{Addr: in.Addr(), Enabled: new(false)})
	s.Step(at(0), naming.Reset{Addr: in.Addr(), OfflineOnly: true})
	if !s.Instances()[0].Enabled {
		t.Error("the instance is still offline")
	}
}
