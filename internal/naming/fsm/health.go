package fsm

import (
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
	i := t.find(c.Addr, false)
	if i < 0 || t.instances[i].Cluster != c.Cluster {
		return
	}
	switch in := t.instances[i]; {
	case in.Healthy != c.Healthy:
		t.toggleHealth(i)
	case c.Probe || in.HealthTime == 0: // unchanged, unless the health came from a probe and was never stored
		return
	}
	if unchecked { // otherwise the next health check determines it again
		t.persistInstance(t.instances[i])
	}
}
