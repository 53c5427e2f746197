package fsm

import (
	"slices"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// setHealth changes a persistent instance's health. An unknown instance is ignored.
func (t *step) setHealth(c naming.SetHealth) {
	unchecked := t.meta.Unchecked(c.Cluster)
	if !c.Probe && !unchecked {
		if t.model == naming.V1 {
			t.Err = errdefs.Invalid("health check is still working, service: %s", t.key.Grouped())
		} else {
			t.Err = errdefs.Rejected("health check is still working, service: %s, cluster: %s", t.key.Grouped(), c.Cluster)
		}
		return
	}
	i := slices.IndexFunc(t.at(c.Addr), func(in *naming.Instance) bool { return !in.Ephemeral })
	if i < 0 {
		return
	}
	i += t.search(c.Addr)
	switch in := t.instances[i]; {
	case in.Healthy != c.Healthy:
		t.toggleHealth(i)
	case c.Probe:
		t.republishHealth(i)
		return
	case in.HealthTime == 0: // unchanged, unless the health came from a probe and is not stored yet
		return
	}
	if unchecked {
		t.persistInstance(t.instances[i])
	}
}

// republishHealth gives the health of instance i a new time. A check reports only what differs from
// the replica, where a record in flight may have overwritten an earlier result.
func (t *step) republishHealth(i int) {
	in := *t.instances[i]
	in.HealthTime = t.env.NewHealthTime()
	t.Events = append(t.Events, naming.Event{Kind: naming.HealthChanged, Instance: &in, Before: t.instances[i]})
	t.instances[i] = &in
}
