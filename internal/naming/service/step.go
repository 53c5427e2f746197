package service

import (
	"fmt"

	"nactor/internal/naming"
)

// step is one step under way: the effects so far.
type step struct {
	naming.Effects
	*State
	env    naming.Env
	judged bool // what an operator said may decide whether heartbeats are judged
}

// Step carries out one command and returns what it did. A step with Effects.Err set changed nothing.
func (s *State) Step(env naming.Env, cmd naming.Command) naming.Effects {
	t := step{State: s, env: env}
	t.Events = env.Events[:0]
	switch c := cmd.(type) {
	case naming.Beat:
		t.beat(c)
	case naming.Register:
		t.register(c.Instance)
	case naming.Deregister:
		t.deregister(c)
	case naming.Tick:
		t.tick()
	case naming.SetHealth:
		t.setHealth(c)
	case naming.Update:
		t.update(c)
	case naming.Patch:
		t.patch(c)
	case naming.EditMetadata:
		t.editMetadata(c)
	case naming.CreateService:
		t.createService(c)
	case naming.UpdateService:
		t.updateService(c)
	case naming.RemoveService:
		t.removeService()
	case naming.UpdateCluster:
		t.updateCluster(c)
	default:
		t.Err = fmt.Errorf("service %s: unknown command %T", s.key, cmd)
	}
	return t.end()
}

func (t *step) end() naming.Effects {
	if t.Changed {
		t.touched = t.env.Now
		switch {
		case t.born && len(t.instances) == 0:
			t.wake(t.env.Now.Add(t.env.Rules.EmptyService))
		case t.judged:
			t.wake(t.env.Now)
		}
	}
	t.Empty = !t.born
	return t.Effects
}

// tell notes an event that readers can see.
func (t *step) tell(kind naming.EventKind, in *naming.Instance) {
	t.Changed = true
	e := naming.Event{Kind: kind, Instance: in}
	switch kind {
	case naming.InstanceDeregistered, naming.InstanceExpired, naming.ServiceRemoved:
		e.Version = t.env.Next()
	}
	t.Events = append(t.Events, e)
}

// renew notes that an instance was registered again with the same values.
func (t *step) renew(in *naming.Instance) {
	t.Events = append(t.Events, naming.Event{Kind: naming.InstanceRenewed, Instance: in})
}

// stamp dates a registration of an ephemeral instance.
func (t *step) stamp(in *naming.Instance) {
	if in.Ephemeral {
		in.Version = t.env.Next()
		in.Judged = in.Version.Time
	}
}

// late reports whether a command of a client comes after a later one about the same instance.
func (t *step) late(held *naming.Instance) bool {
	return t.env.Version != (naming.Version{}) && held.Version.Compare(t.env.Version) > 0
}

// write has something written down.
func (t *step) write(r naming.Record) {
	r.Key = t.key
	t.Records = append(t.Records, r)
}

// save writes down a persistent instance, as registered but for its health.
func (t *step) save(in *naming.Instance) {
	if in.Ephemeral {
		return
	}
	base := in.Base()
	if base.Healthy != in.Healthy {
		b := *base
		b.Healthy = in.Healthy
		base = &b
	}
	t.write(naming.Record{Kind: naming.RecordInstance, Addr: in.Addr(), Instance: base})
}

// flip gives an instance the other health.
func (t *step) flip(i int) {
	in := *t.instances[i]
	in.Healthy, in.Judged = !in.Healthy, t.env.Date()
	t.instances[i] = &in
	t.tell(naming.HealthChanged, &in)
}
