package fsm

import (
	"slices"

	"nactor/internal/naming"
)

// In 2.0, registering one of several [naming.Twins] again gets it listed and keeps the others.
// Registering their ip:port in a further cluster moves the instance there, as it does without twins.

// twinsOf returns the instances of its kind at the ip:port of in, in other clusters.
func (t *step) twinsOf(in *naming.Instance) []*naming.Instance {
	return slices.DeleteFunc(slices.Clone(naming.AtHost(t.instances, in.IP, in.Port)), func(o *naming.Instance) bool {
		return o.Ephemeral != in.Ephemeral || o.Published() || o.Cluster == in.Cluster
	})
}

// removeTwins removes what would be twins of a new instance.
func (t *step) removeTwins(in *naming.Instance) {
	for _, twin := range t.twinsOf(in) {
		t.remove(t.index(twin))
		t.emit(naming.InstanceDeregistered, twin)
	}
}

// preferTwin makes a persistent registration the [naming.LatestTwin].
func (t *step) preferTwin(in *naming.Instance) {
	in.Precedence = naming.LatestTwin
	for _, twin := range t.twinsOf(in) {
		if twin.Precedence == 0 {
			continue
		}
		base := *twin.Base()
		base.Precedence, base.Healthy, base.HealthTime = 0, twin.Healthy, twin.HealthTime
		demoted := t.overrides[twin.Addr()].Apply(&base)
		t.instances[t.index(twin)] = demoted
		t.persistInstance(demoted)
	}
}
