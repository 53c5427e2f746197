package service

import "nactor/internal/naming"

// Checkpoint is what remains of a service while its grain is passivated. It refers to a view of
// the replica, in which every ephemeral instance has its heartbeat clock, so most services need
// no memory beyond it. The zero value is a service that does not exist.
type Checkpoint struct {
	view    *naming.View
	touched naming.Instant
	private *private // nil for most services
}

// private is the part of a [State] that no view shows.
type private struct {
	overlays map[naming.Addr]overlay
	waiting  map[naming.Addr]waiters
	left     map[naming.Addr]naming.Version
}

// Checkpoint syncs the state with the replica's view, as [State.Follow] does, and returns what is
// needed to restore it. The state must not be used afterwards.
func (s *State) Checkpoint(now naming.Instant, view *naming.View) Checkpoint {
	s.Follow(now, view)
	c := Checkpoint{view: view, touched: s.touched}
	if len(s.overlays)+len(s.waiting)+len(s.left) > 0 {
		c.private = &private{s.overlays, s.waiting, s.left}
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

// Restore returns the service as it was. [Service.Follow] must be called before its first step:
// until then it shares memory with the view.
func (c Checkpoint) Restore(key naming.Key) Service {
	s := Service{State: c.state()}
	s.key = key
	return s
}

// Deadline returns when a tick may next change the service; false: not before another command.
// If that is env.Now, a tick has work to do.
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
		s = State{key: v.Key, structure: v.Structure, born: true, meta: v.Meta, instances: v.Instances, touched: c.touched}
	}
	if p := c.private; p != nil {
		s.overlays, s.waiting, s.left = p.overlays, p.waiting, p.left
	}
	return s
}
