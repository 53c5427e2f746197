package fsm

import "nactor/internal/naming"

// Checkpoint is the state kept for a service while its grain is passivated. It refers to the
// replica's view, in which every ephemeral instance has its heartbeat clock, so most services need
// no additional memory. The zero value is a service that does not exist.
type Checkpoint struct {
	view       *naming.View
	lastChange naming.Instant
	extra      *extraState // nil for most services
}

// extraState is the part of a [State] that is not in its view.
type extraState struct {
	overrides    map[naming.Addr]override
	standbys     map[naming.Addr]*naming.Instance
	deregistered map[naming.Addr]naming.Version
}

// Checkpoint syncs the state with the replica's view, as [State.Sync] does, and returns what is
// needed to restore it. The state must not be used afterwards.
func (s *State) Checkpoint(now naming.Instant, view *naming.View) Checkpoint {
	s.Sync(now, view)
	c := Checkpoint{view: view, lastChange: s.lastChange}
	if len(s.overrides)+len(s.standbys)+len(s.deregistered) > 0 {
		c.extra = &extraState{s.overrides, s.standbys, s.deregistered}
	}
	return c
}

// View returns the view that the checkpoint was taken of.
func (c Checkpoint) View() *naming.View { return c.view }

// Sync returns the checkpoint for a later view. Only instances that have changed get a new timeout.
func (c Checkpoint) Sync(now naming.Instant, view *naming.View) Checkpoint {
	s := c.state()
	return s.Checkpoint(now, view)
}

// Restore rebuilds the service. [Service.Sync] must be called before its first step: until then it
// shares memory with the view.
func (c Checkpoint) Restore(key naming.Key) Service {
	s := Service{State: c.state()}
	s.key = key
	return s
}

// Deadline returns when a tick may next change the service, or false if no tick is needed before
// the next command. A result of env.Now means that a tick is due.
func (c Checkpoint) Deadline(env naming.Env) (naming.Instant, bool) {
	s := c.state()
	t := step{State: &s, env: env}
	if t.tickWouldChange() {
		return env.Now, true
	}
	return s.Deadline()
}

func (c Checkpoint) state() State {
	var s State
	if v := c.view; v != nil {
		s = State{
			key: v.Key, model: v.DataModel, exists: true, meta: v.Meta,
			instances: v.All(), publications: v.Publications, drainedHosts: v.DrainedHosts, lastChange: c.lastChange,
		}
	}
	if p := c.extra; p != nil {
		s.overrides, s.standbys, s.deregistered = p.overrides, p.standbys, p.deregistered
	}
	return s
}
