package fsm

import (
	"fmt"

	"nactor/internal/naming"
)

// step accumulates the effects of one command.
type step struct {
	naming.Effects
	*State
	env         naming.Env
	reemitted   map[*naming.Publication]bool // see [step.emitRemaining]
	metaChanged bool                         // service metadata can turn heartbeat checks on or off
}

// Step executes one command and returns its effects. A step that sets Effects.Err has changed
// nothing.
func (s *State) Step(env naming.Env, cmd naming.Command) naming.Effects {
	t := step{State: s, env: env}
	t.Events = env.Events[:0]
	switch c := cmd.(type) {
	case naming.Beat:
		t.beat(c)
	case naming.Register:
		t.register(c.Instance)
		t.endGuesses(c.Instance)
	case naming.Deregister:
		t.deregister(c)
	case naming.Publish:
		t.publish(c.Publication, c.Named)
	case naming.Tick:
		t.tick()
	case naming.SetHealth:
		t.setHealth(c)
	case naming.Update:
		t.update(c)
	case naming.Patch:
		t.patch(c)
	case naming.Reset:
		t.reset(c)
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
		t.lastChange = t.env.Now
		t.scheduleRefresh()
		switch {
		case t.exists && len(t.instances) == 0:
			t.scheduleTick(t.env.Now.Add(t.env.Rules.EmptyServiceTTL))
		case t.metaChanged:
			t.scheduleTick(t.env.Now)
		}
	}
	t.Empty = !t.exists
	return t.Effects
}

// emit records an event that is visible to readers.
func (t *step) emit(kind naming.EventKind, in *naming.Instance) {
	t.Changed = true
	e := naming.Event{Kind: kind, Instance: in}
	switch kind {
	case naming.InstanceDeregistered, naming.InstanceExpired, naming.ServiceRemoved:
		e.Version = t.env.StepVersion()
	}
	t.Events = append(t.Events, e)
}

// emitChange is emit for an instance that replaces before, which may be nil.
func (t *step) emitChange(kind naming.EventKind, before, in *naming.Instance) {
	t.emit(kind, in)
	t.Events[len(t.Events)-1].Before = before
}

// emitRenewed records that an instance was registered again with the same values.
func (t *step) emitRenewed(in *naming.Instance) {
	t.Events = append(t.Events, naming.Event{Kind: naming.InstanceRenewed, Instance: in})
}

// setVersion gives an ephemeral instance the version of this step.
func (t *step) setVersion(in *naming.Instance) {
	if in.Ephemeral {
		in.Version = t.env.StepVersion()
		in.HealthTime, in.Late = in.Version.Time, false
	}
}

// stale reports whether the command is older than the current registration of its instance.
func (t *step) stale(current *naming.Instance) bool {
	return t.env.Version != (naming.Version{}) && current.Version.Compare(t.env.Version) > 0
}

// persist adds a record to be written to the store.
func (t *step) persist(r naming.Record) {
	r.Key = t.key
	t.Records = append(t.Records, r)
}

// persistInstance adds the record of an instance, if it is persistent.
func (t *step) persistInstance(in *naming.Instance) {
	if !in.Ephemeral {
		t.persist(in.Record(t.key))
	}
}

// toggleHealth inverts the health of instance i.
func (t *step) toggleHealth(i int) {
	before := t.instances[i]
	in := *before
	in.Healthy, in.Late, in.HealthTime = !in.Healthy, false, t.env.NewHealthTime()
	t.instances[i] = &in
	t.emitChange(naming.HealthChanged, before, &in)
}

// setLate changes whether instance i is [naming.Late], which readers do not see.
func (t *step) setLate(i int, late bool) {
	in := *t.instances[i]
	in.Late, in.HealthTime = late, t.env.NewHealthTime()
	t.instances[i] = &in
	t.emitRenewed(&in)
}
