package fsm

import (
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Service is a service in both data models. The serving model executes commands and serves reads.
// The other is derived from it on demand. It is stored only for a short time after an operator
// writes to it directly, which is called a repair.
type Service struct {
	State // the serving data model

	repaired     *State         // the other data model; nil if it is just derived
	repairs      int            // number of writes to repaired
	repairExpiry naming.Instant // when repaired is dropped, unless the service changes first
}

// RepairTime is how long an operator's write to the non-serving data model lasts, unless the
// service changes first.
const RepairTime = 20 * time.Second

// Step executes one command; see [State.Step]. A [naming.InDataModel] for the non-serving data
// model does not count as a change to the service.
func (s *Service) Step(env naming.Env, cmd naming.Command) naming.Effects {
	switch c := cmd.(type) {
	case naming.InDataModel:
		if err := s.checkRepair(env, c); err != nil {
			return naming.Effects{Err: err, Empty: !s.Exists()}
		}
		if c.DataModel != s.DataModel() {
			return s.repair(env, c.Command)
		}
		cmd = c.Command
	case naming.Tick:
		if s.repaired != nil && s.repairExpiry <= env.Now {
			s.endRepair()
		}
	}
	e := s.State.Step(env, cmd)
	if e.Changed {
		s.endRepair()
	}
	return e
}

// Sync replaces the service's state with view, converted to model, which serves from now on. A nil
// view removes the service. See [State.Sync].
func (s *Service) Sync(now naming.Instant, model naming.DataModel, view *naming.View) {
	s.endRepair()
	s.model = model
	s.State.Sync(now, view.As(model))
}

// endRepair discards the repaired state.
func (s *Service) endRepair() { s.repaired, s.repairs, s.repairExpiry = nil, 0, 0 }

// Deadline returns when a tick may next change the service, or false if no tick is needed before
// the next command.
func (s *Service) Deadline() (naming.Instant, bool) {
	due, ok := s.State.Deadline()
	if s.repaired != nil && (!ok || s.repairExpiry < due) {
		return s.repairExpiry, true
	}
	return due, ok
}

// ViewIn returns the service in a data model, or nil if that model does not have it. The
// non-serving model exists only while double write is on.
func (s *Service) ViewIn(model naming.DataModel, doubleWrite bool) *naming.View {
	switch {
	case model == s.DataModel():
		return s.View()
	case !doubleWrite:
		return nil
	case s.repaired != nil:
		return s.repaired.View()
	}
	return s.View().As(model)
}

// checkRepair returns an error if an operator cannot write to the requested data model.
func (s *Service) checkRepair(env naming.Env, c naming.InDataModel) error {
	switch {
	case c.DataModel != s.DataModel() && !env.DoubleWrite && c.DataModel == naming.V1:
		return errdefs.Invalid("there is no v1 data model: double write is off; write with ver=v2")
	case c.DataModel != s.DataModel() && !env.DoubleWrite:
		return errdefs.Invalid("there is no v2 data model on a 1.X node; write with ver=v1, or use a 2.X node")
	case c.DataModel != naming.V1 || s.ViewIn(naming.V1, env.DoubleWrite) != nil:
		return nil
	}
	// These are Nacos 2.0.3's messages when its 1.x data model lacks the service. (Clients get
	// those of 1.4.2.)
	switch c.Command.(type) {
	case naming.Update, naming.UpdateService:
		return errdefs.Rejected("service not found, namespace: %s, serviceName: %s", s.key.Namespace, s.key.Grouped())
	case naming.RemoveService:
		return errdefs.Rejected("specified service not exist, serviceName : %s", s.key.Grouped())
	}
	return nil
}

// repair executes a command against the non-serving data model. The result is neither persisted nor
// visible to clients.
func (s *Service) repair(env naming.Env, cmd naming.Command) naming.Effects {
	other := s.repaired
	if other == nil {
		other = New(s.DataModel().Other(), s.key)
		other.Sync(env.Now, withoutClocks(s.View().As(other.model)))
	}
	e := other.Step(env, cmd)
	if e.Changed {
		if s.repaired == nil {
			s.repaired, s.repairExpiry = other, env.Now.Add(RepairTime)
		}
		s.repairs++
		if len(s.Differences()) == 0 {
			s.endRepair()
		}
	}
	return naming.Effects{Err: e.Err, Result: e.Result, Empty: !s.Exists()}
}

// Repairs returns the number of operator writes to the non-serving data model since it last matched
// the serving one.
func (s *Service) Repairs() int { return s.repairs }

// withoutClocks returns a copy of v without heartbeat clocks, so that changes to the copy do not
// count as heartbeats.
func withoutClocks(v *naming.View) *naming.View {
	if v == nil {
		return nil
	}
	out := &naming.View{Key: v.Key, DataModel: v.DataModel, Meta: v.Meta, Overrides: v.Overrides, DrainedHosts: v.DrainedHosts, Publications: v.Publications}
	var all []*naming.Instance
	for _, in := range v.All() {
		copied := *in
		copied.Clock = nil
		all = append(all, &copied)
	}
	out.SetInstances(all)
	return out
}
