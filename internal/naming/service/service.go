package service

import (
	"time"

	"nactor/internal/naming"
)

// Service has both states of a service, that of 1.x and that of 2.0. One serves: it takes the commands
// and is what readers are shown. The other one is made from it when somebody looks. It is kept only while
// an operator's repair of it lasts.
type Service struct {
	State // that serves

	repaired *State         // the other one; nil: what the serving one converts to
	repairs  int            // how often it was written to
	until    naming.Instant // for how long it is kept, unless the service changes before
}

// RepairTime is how long an operator's write to the state that does not serve lasts, unless a change of the
// service ends it.
const RepairTime = 20 * time.Second

// Step carries out one command; see [State.Step]. What [naming.InStructure] and [naming.Show] ask of the state that does
// not serve is no change of the service.
func (s *Service) Step(env naming.Env, cmd naming.Command) naming.Effects {
	switch c := cmd.(type) {
	case naming.Show:
		return naming.Effects{Result: naming.Result{Shown: s.ViewIn(c.Structure, env.DoubleWrite)}, Empty: !s.Exists()}
	case naming.InStructure:
		if err := s.refuse(env, c); err != nil {
			return naming.Effects{Err: err, Empty: !s.Exists()}
		}
		if c.Structure != s.Structure() {
			return s.repair(env, c.Command)
		}
		cmd = c.Command
	case naming.Tick:
		if s.repaired != nil && s.until <= env.Now {
			s.settle()
		}
	}
	e := s.State.Step(env, cmd)
	if e.Changed {
		s.settle()
	}
	return e
}

// Follow makes the service what a view shows, by the rules of a structure, which serves from now on; nil: it has
// ended. See [State.Follow].
func (s *Service) Follow(now naming.Instant, structure naming.Structure, view *naming.View) {
	s.settle()
	s.structure = structure
	s.State.Follow(now, view.As(structure))
}

// settle ends a repair.
func (s *Service) settle() { s.repaired, s.repairs, s.until = nil, 0, 0 }

// Deadline returns when a tick may next change something; false: not before another command.
func (s *Service) Deadline() (naming.Instant, bool) {
	due, ok := s.State.Deadline()
	if s.repaired != nil && (!ok || s.until < due) {
		return s.until, true
	}
	return due, ok
}

// ViewIn returns what a state shows; nil for nothing. There is another one than that which serves only while
// double write is on.
func (s *Service) ViewIn(x naming.Structure, doubleWrite bool) *naming.View {
	switch {
	case x == s.Structure():
		return s.View()
	case !doubleWrite:
		return nil
	case s.repaired != nil:
		return s.repaired.View()
	}
	return s.View().As(x)
}

// refuse tells why an operator cannot write to a state.
func (s *Service) refuse(env naming.Env, c naming.InStructure) error {
	switch {
	case c.Structure != s.Structure() && !env.DoubleWrite && c.Structure == naming.V1:
		return naming.Invalid("there is no v1 structure: double write is closed, or was never open; write with ver=v2")
	case c.Structure != s.Structure() && !env.DoubleWrite:
		return naming.Invalid("there is no v2 structure: the service lives on a node of version 1.X; write with ver=v1, or replace that node by 2.X first")
	case c.Structure != naming.V1 || s.ViewIn(naming.V1, env.DoubleWrite) != nil:
		return nil
	}
	// What Nacos 2.0.3 says when its 1.x structure does not have the service. (Clients get the words of 1.4.2.)
	switch c.Command.(type) {
	case naming.Update, naming.UpdateService:
		return naming.Rejected("service not found, namespace: %s, serviceName: %s", s.key.Namespace, s.key.Grouped())
	case naming.RemoveService:
		return naming.Rejected("specified service not exist, serviceName : %s", s.key.Grouped())
	}
	return nil
}

// repair carries out a command on the state that does not serve. Nothing of it is written down or shown to
// readers.
func (s *Service) repair(env naming.Env, cmd naming.Command) naming.Effects {
	other := s.repaired
	if other == nil {
		other = New(s.Structure().Other(), s.key)
		other.Follow(env.Now, apart(s.View().As(other.structure)))
	}
	e := other.Step(env, cmd)
	if e.Changed {
		if s.repaired == nil {
			s.repaired, s.until = other, env.Now.Add(RepairTime)
		}
		s.repairs++
		if len(s.Differences()) == 0 {
			s.settle()
		}
	}
	return naming.Effects{Err: e.Err, Result: e.Result, Empty: !s.Exists()}
}

// Repairs returns how often an operator has written to the state that does not serve since it was what the
// other one converts to.
func (s *Service) Repairs() int { return s.repairs }

// apart returns a view whose instances have no clocks: what is done to them is no sign of life.
func apart(v *naming.View) *naming.View {
	if v == nil {
		return nil
	}
	out := &naming.View{Key: v.Key, Structure: v.Structure, Meta: v.Meta, Overlays: v.Overlays}
	for _, in := range v.Instances {
		copied := *in
		copied.Clock = nil
		out.Instances = append(out.Instances, &copied)
	}
	return out
}
