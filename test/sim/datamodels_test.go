package sim

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/naming"
)

// contents describes all that both data models must agree on. It shares no code with the server's own
// comparison, which takes the derivation of one model from the other for granted.
func contents(v *naming.View) string {
	if v == nil {
		return "no service"
	}
	var parts []string
	if v.Meta != nil {
		parts = append(parts, fmt.Sprintf("service %+v", *v.Meta))
	}
	for _, in := range v.All() {
		parts = append(parts, fmt.Sprintf("instance %v: weight %v (registered with %v), enabled %v, healthy %v, ephemeral %v, metadata %v",
			in.Addr(), in.Weight, in.Base().Weight, in.Enabled, in.Healthy, in.Ephemeral, in.Metadata.Map()))
	}
	for addr, o := range v.Overrides {
		parts = append(parts, fmt.Sprintf("override %v: weight %v, enabled %v, metadata %v", addr, o.Weight, o.Enabled, o.Metadata.Map()))
	}
	for _, p := range v.Publications {
		parts = append(parts, "publication of "+p.Client.ID)
	}
	slices.Sort(parts)
	return fmt.Sprintf("%q", parts)
}

// expectEqualDataModels reads both data models of each service whose owner has both.
func (w *world) expectEqualDataModels() {
	w.t.Helper()
	for _, n := range w.serving() {
		for _, key := range slices.Collect(n.Views.Services("")) {
			// A client may change the service between the two reads.
			for began := time.Now(); w.owner(key) == n && n.Services.Host.Layout().DoubleWrite; time.Sleep(10 * time.Millisecond) {
				v1 := contents(w.must(n, key, naming.Inspect{DataModel: naming.V1}).View)
				v2 := contents(w.must(n, key, naming.Inspect{DataModel: naming.V2}).View)
				if v1 == v2 {
					break
				}
				if time.Since(began) > consistencyLimit {
					w.violation("the data models of %s differ at %s:\nv1 has %s\nv2 has %s", key.Name, n.name, v1, v2)
					return
				}
			}
		}
	}
}
