package fsm

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// newService returns an empty service with the given serving data model.
func newService(serves naming.DataModel) *Service {
	s := Service{State: *New(serves, key)}
	return &s
}

// atDoubleWrite is [at] with double write on.
func atDoubleWrite(d time.Duration) naming.Env {
	env := at(d)
	env.DoubleWrite = true
	return env
}

func register(ip string) naming.Command { return naming.Register{Instance: inst(ip, true)} }

// wantInstances checks the instances in a data model.
func wantInstances(t *testing.T, s *Service, model naming.DataModel, want ...string) {
	t.Helper()
	var got []string
	if v := s.ViewIn(model, true); v != nil {
		for _, in := range v.Instances {
			got = append(got, in.IP)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%v serves: %v has %q, want %q", s.DataModel(), model, got, want)
	}
}

func TestWriteToDataModel(t *testing.T) {
	for _, serves := range both {
		for _, model := range both {
			for _, doubleWrite := range []bool{true, false} {
				s, env := newService(serves), at(0)
				env.DoubleWrite = doubleWrite
				e := s.Step(env, naming.InDataModel{DataModel: model, Command: register("1.1.1.1")})
				if available := doubleWrite || model == serves; (e.Err == nil) != available || e.Err != nil && errdefs.KindOf(e.Err) != errdefs.KindInvalid {
					t.Errorf("%v serves, double write %v, a write to %v: %v", serves, doubleWrite, model, e.Err)
				}
				if visible := model == serves; e.Changed != visible || s.Exists() != visible || len(e.Events) > 0 != visible {
					t.Errorf("%v serves, a write to %v: %+v", serves, model, e)
				}
			}
		}
	}
}

// A repair is visible only in its own data model, is temporary, and does not count as a heartbeat.
func TestRepair(t *testing.T) {
	for _, serves := range both {
		s, other := newService(serves), serves.Other()
		s.Step(atDoubleWrite(0), register("1.1.1.1"))
		wantInstances(t, s, other, "1.1.1.1")
		s.Step(atDoubleWrite(3*time.Second), naming.InDataModel{DataModel: other, Command: register("1.1.1.1")})
		if s.Repairs() != 0 {
			t.Errorf("a write that changes nothing is a repair: %q", s.Differences())
		}
		weight := 2.0
		s.Step(atDoubleWrite(3*time.Second), naming.InDataModel{DataModel: other, Command: naming.Patch{Addr: inst("1.1.1.1", true).Addr(), Weight: &weight}})
		if d := s.Differences(); s.Repairs() != 1 || len(d) != 1 {
			t.Errorf("%d repairs, differences %q", s.Repairs(), d)
		}
		if due, ok := s.Deadline(); !ok || due > naming.Instant(3*time.Second+RepairTime) {
			t.Errorf("no tick is scheduled for the expiry of the repair: %v, %v", due, ok)
		}
		if e := s.Step(atDoubleWrite(15*time.Second), naming.Tick{}); len(e.Events) != 1 || e.Events[0].Kind != naming.HealthChanged {
			t.Errorf("a repair counts as a heartbeat: %v", e.Events)
		}
		if s.Repairs() != 0 {
			t.Error("the repair outlives a change to the service")
		}
		s.Step(atDoubleWrite(16*time.Second), naming.InDataModel{DataModel: other, Command: register("2.2.2.2")})
		wantInstances(t, s, other, "1.1.1.1", "2.2.2.2")
		wantInstances(t, s, serves, "1.1.1.1")
		s.Step(atDoubleWrite(16*time.Second), naming.InDataModel{DataModel: other, Command: naming.Deregister{Addr: inst("2.2.2.2", true).Addr(), Ephemeral: true}})
		if s.Repairs() != 0 {
			t.Errorf("differences remain after the repair was undone: %q", s.Differences())
		}
	}
}

// A service that exists only in the non-serving data model disappears after a while, or on a
// switch.
func TestServiceOnlyInOtherModel(t *testing.T) {
	s := newService(naming.V1)
	create := naming.InDataModel{DataModel: naming.V2, Command: naming.CreateService{}}
	s.Step(atDoubleWrite(0), create)
	if s.Exists() || s.ViewIn(naming.V2, true) == nil || !slices.Equal(s.Differences(), []string{"service is missing in v1"}) {
		t.Fatalf("the service should exist only in 2.0: %q", s.Differences())
	}
	s.Step(atDoubleWrite(RepairTime), naming.Tick{})
	if s.ViewIn(naming.V2, true) != nil {
		t.Error("the service outlives RepairTime")
	}
	s.Step(atDoubleWrite(RepairTime), create)
	s.Sync(0, naming.V2, nil)
	if s.Exists() || s.Repairs() != 0 {
		t.Error("a switch made the service visible")
	}
}
