package pushhold

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

func TestDelay(t *testing.T) {
	type list struct{ atMs, available, wantMs int }
	for name, lists := range map[string][]list{
		"the last instance leaves":      {{0, 1, 0}, {1000, 0, 500}, {1200, 0, 300}, {1500, 0, 0}},
		"a retry does not wait again":   {{0, 1, 0}, {1000, 0, 500}, {1500, 0, 0}, {1600, 0, 0}, {9000, 0, 0}},
		"each gap has its own window":   {{0, 1, 0}, {1000, 0, 500}, {1100, 1, 0}, {1400, 0, 500}},
		"the first list is empty":       {{0, 0, 500}, {500, 0, 0}, {600, 1, 0}, {700, 0, 500}},
		"one of two leaves":             {{0, 2, 0}, {1000, 1, 0}},
		"two of three leave":            {{0, 3, 0}, {1000, 1, 500}, {1500, 1, 0}},
		"they leave in quick steps":     {{0, 3, 0}, {1000, 2, 0}, {1010, 1, 500}, {1020, 2, 0}},
		"soon after another change":     {{0, 3, 0}, {400, 2, 0}, {600, 1, 500}},
		"they leave in slow steps":      {{0, 3, 0}, {1000, 2, 0}, {2000, 1, 0}},
		"a small part recovers":         {{0, 9, 0}, {1000, 0, 500}, {1100, 1, 400}, {1200, 5, 0}},
		"flapping extends a wait, once": {{0, 3, 0}, {1000, 1, 500}, {1400, 0, 500}, {1600, 1, 300}, {1800, 0, 100}, {1900, 0, 0}},
	} {
		var h Hold
		for _, l := range lists {
			now := time.UnixMilli(int64(l.atMs))
			if got := h.Delay(l.available, now, now, 500*time.Millisecond); got.Milliseconds() != int64(l.wantMs) {
				t.Errorf("%s: %+v waits for %v", name, l, got)
			}
		}
	}
}

func TestAvailable(t *testing.T) {
	v := &naming.View{Instances: []*naming.Instance{
		{Port: 1, Cluster: "a", Healthy: true, Enabled: true, Weight: 1},
		{Port: 2, Cluster: "b", Healthy: true, Enabled: true, Weight: 1},
		{Port: 3, Cluster: "unhealthy", Enabled: true, Weight: 1},
		{Port: 4, Cluster: "disabled", Healthy: true, Weight: 1},
		{Port: 5, Cluster: "weightless", Healthy: true, Enabled: true},
	}}
	for clusters, want := range map[string]int{"": 2, "a": 1, "a,b": 2, "unhealthy": 0, "disabled": 0, "weightless": 0, "unknown": 0} {
		if got := Available(v, clusters); got != want {
			t.Errorf("clusters %q: %d, want %d", clusters, got, want)
		}
	}
}
