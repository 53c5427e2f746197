package service

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

// paired returns a service with double write on.
func paired(serves naming.Structure) *Service {
	s := Service{State: *New(serves, key)}
	return &s
}

// during is [at] with double write on.
func during(d time.Duration) naming.Env {
	env := at(d)
	env.DoubleWrite = true
	return env
}

func register(ip string) naming.Command { return naming.Register{Instance: inst(ip, true)} }

// holds checks what a structure holds.
func holds(t *testing.T, s *Service, x naming.Structure, want ...string) {
	t.Helper()
	var got []string
	if v := s.Step(during(0), naming.Show{Structure: x}).Result.Shown; v != nil {
		for _, in := range v.Instances {
			got = append(got, in.IP)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%v serves: %v holds %q, want %q", s.Structure(), x, got, want)
	}
}

func TestWritesNameAStructure(t *testing.T) {
	for _, serves := range both {
		for _, x := range both {
			for _, open := range []bool{true, false} {
				s, env := paired(serves), at(0)
				env.DoubleWrite = open
				e := s.Step(env, naming.InStructure{Structure: x, Command: register("1.1.1.1")})
				if kept := open || x == serves; (e.Err == nil) != kept || e.Err != nil && naming.KindOf(e.Err) != naming.KindInvalid {
					t.Errorf("%v serves, double write %v, a write to %v: %v", serves, open, x, e.Err)
				}
				if shown := x == serves; e.Changed != shown || s.Exists() != shown || len(e.Events) > 0 != shown {
					t.Errorf("%v serves, a write to %v: %+v", serves, x, e)
				}
			}
		}
	}
}

// A repair is seen by nobody but those who ask for its structure, lasts for a while, and is no sign of life.
func TestRepair(t *testing.T) {
	for _, serves := range both {
		s, other := paired(serves), serves.Other()
		s.Step(during(0), register("1.1.1.1"))
		holds(t, s, other, "1.1.1.1")
		s.Step(during(3*time.Second), naming.InStructure{Structure: other, Command: register("1.1.1.1")})
		if s.Repairs() != 0 {
			t.Errorf("a write that changes nothing is a repair: %q", s.Differences())
		}
		weight := 2.0
		s.Step(during(3*time.Second), naming.InStructure{Structure: other, Command: naming.Patch{Addr: inst("1.1.1.1", true).Addr(), Weight: &weight}})
		if d := s.Differences(); s.Repairs() != 1 || len(d) != 1 {
			t.Errorf("%d repairs, differences %q", s.Repairs(), d)
		}
		if due, ok := s.Deadline(); !ok || due > naming.Instant(3*time.Second+RepairTime) {
			t.Errorf("nobody is woken when it ends: %v, %v", due, ok)
		}
		if e := s.Step(during(15*time.Second), naming.Tick{}); len(e.Events) != 1 || e.Events[0].Kind != naming.HealthChanged {
			t.Errorf("a repair counts as a heartbeat: %v", e.Events)
		}
		if s.Repairs() != 0 {
			t.Error("it outlives a change of the service")
		}
		s.Step(during(16*time.Second), naming.InStructure{Structure: other, Command: register("2.2.2.2")})
		holds(t, s, other, "1.1.1.1", "2.2.2.2")
		holds(t, s, serves, "1.1.1.1")
		s.Step(during(16*time.Second), naming.InStructure{Structure: other, Command: naming.Deregister{Addr: inst("2.2.2.2", true).Addr(), Ephemeral: true}})
		if s.Repairs() != 0 {
			t.Errorf("repaired, and yet there are differences: %q", s.Differences())
		}
	}
}

// What one structure alone has goes after a while, or with a switch.
func TestServiceOfOneStructure(t *testing.T) {
	s := paired(naming.V1)
	create := naming.InStructure{Structure: naming.V2, Command: naming.CreateService{}}
	s.Step(during(0), create)
	if s.Exists() || s.ViewIn(naming.V2, true) == nil || !slices.Equal(s.Differences(), []string{"service is missing in v1"}) {
		t.Fatalf("the service is not in 2.0 alone: %q", s.Differences())
	}
	s.Step(during(RepairTime), naming.Tick{})
	if s.ViewIn(naming.V2, true) != nil {
		t.Error("it lasts too long")
	}
	s.Step(during(RepairTime), create)
	s.Follow(0, naming.V2, nil)
	if s.Exists() || s.Repairs() != 0 {
		t.Error("a switch brings it to readers")
	}
}
