package replica

import (
	"slices"
	"testing"

	"nactor/internal/naming"
)

func TestIrregularFollowsChanges(t *testing.T) {
	r := newRig(naming.V2)
	healthy, unhealthy := persistent("127.0.0.1", "a"), persistent("127.0.0.2", "a")
	healthy.Instance.Healthy, unhealthy.Instance.Healthy = true, false
	drain := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: unhealthy.Addr, Override: &naming.Override{}}
	for _, step := range []struct {
		name      string
		change    naming.Record
		irregular bool
	}{
		{"no instance", naming.Record{Kind: naming.RecordService, Key: key, Service: &naming.ServiceMeta{}}, true},
		{"a healthy instance", healthy, false},
		{"an unhealthy instance", unhealthy, true},
		{"its removal", deleted(unhealthy), false},
		{"a drain without an instance", drain, true},
	} {
		r.Apply([]naming.Record{step.change})
		if got := r.Irregular(); slices.Contains(got, key) != step.irregular {
			t.Errorf("after %s: %v", step.name, got)
		}
	}
}
