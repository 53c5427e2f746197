package upgrade

import (
	"testing"
	"testing/synctest"

	"nactor/actors/query"
)

func TestCoordinatorIsListedByEveryNode(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.startAll()
		synctest.Wait()
		first, err := r.node("a").Actor(t.Context())
		if _, exists := r.node("a").system.ProcessRegistry.GetLocal(first.PID); err != nil || !exists || !first.Active || first.Handled == 0 {
			t.Fatalf("%+v, %v; process exists: %v", first, err, exists)
		}
		if _, err := r.node("a").Explain(t.Context()); err != nil {
			t.Fatal(err)
		}
		if again, _ := r.node("a").Actor(t.Context()); again.Handled != first.Handled {
			t.Errorf("inspections were counted: %d messages, then %d", first.Handled, again.Handled)
		}
		for _, n := range r.all() {
			if l := n.Actors(t.Context(), query.Filter{}); l.Total != 1 || l.Actors[0].Node != "a" || l.Actors[0].PID != first.PID {
				t.Errorf("%s lists %+v", n.name, l)
			}
		}
		for _, f := range []query.Filter{{Node: "b"}, {Name: "orders"}, {Active: new(false)}} {
			if total := r.node("b").Actors(t.Context(), f).Total; total != 0 {
				t.Errorf("%+v matches", f)
			}
		}
	})
}
