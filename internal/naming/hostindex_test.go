package naming

import (
	"fmt"
	"slices"
	"testing"
)

// A large view finds the same instances before and after it has built its index.
func TestBeatTargetInALargeView(t *testing.T) {
	var all []*Instance
	for i := range 300 {
		all = append(all, &Instance{IP: fmt.Sprint("10.0.0.", i/2), Port: 80 + i%2, Cluster: "A", Ephemeral: true, Healthy: true})
	}
	slices.SortFunc(all, (*Instance).Compare)
	twin := *all[7]
	twin.Cluster = "B"
	for name, list := range map[string][]*Instance{"distinct": all, "twins": slices.Insert(slices.Clone(all), 8, &twin)} {
		v := &View{DataModel: V1}
		v.SetInstances(list)
		for _, in := range slices.Concat(list, list) {
			if got := v.BeatTarget(in.Addr()); got != in {
				t.Fatalf("%s: found %+v for %v", name, got, in.Addr())
			}
			if got := v.BeatTarget(Addr{IP: in.IP, Port: 82, Cluster: "A"}); got != nil {
				t.Fatalf("%s: found %+v at another port", name, got)
			}
		}
		if indexed := v.hosts.slots.Load() != nil; indexed != (name == "distinct") {
			t.Errorf("%s: indexed: %v", name, indexed)
		}
	}
}
