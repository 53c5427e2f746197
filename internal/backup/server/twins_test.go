package server

import (
	"slices"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/naming/namingtest"
)

// A backup has the twins that 2.0 hides, and restoring it deletes none of them.
func TestHiddenTwins(t *testing.T) {
	key, state := naming.Key{Namespace: "public", Group: "g", Name: "ledger"}, &fsm.Service{}
	registry := namingtest.NewOracleOf(func(naming.Key) namingtest.Machine {
		state.State = *fsm.New(naming.V1, key)
		return state
	})
	register := func(cluster string) {
		in := &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: cluster, Weight: 1, Enabled: true}
		if _, err := registry.Do(t.Context(), key, naming.Register{Instance: in}); err != nil {
			t.Fatal(err)
		}
	}
	register("A")
	register("B")
	state.Sync(registry.Now(), naming.V2, state.View())
	if _, err := registry.Do(t.Context(), key, naming.UpdateService{}); err != nil { // publishes the view of 2.0
		t.Fatal(err)
	}
	s := &Server{Registry: registry, Reader: registry}
	objects, err := s.List(backup.Services, "")
	if err != nil || len(objects) != 1 || len(objects[0].Service.Instances) != 2 || len(registry.View(key).Instances) != 1 {
		t.Fatalf("the backup has %+v, %v", objects, err)
	}
	for weight, differences := range []int{1, 0} {
		objects[0].Service.Instances[1].Weight = float64(weight)
		before := registry.View(key).All()
		result, err := s.Put(t.Context(), objects[0], PutOptions{Overwrite: true})
		if err != nil || len(result.Differs) != differences || !slices.Equal(registry.View(key).All(), before) {
			t.Errorf("with weight %d for the hidden twin: %+v, %v; instances %v", weight, result, err, registry.View(key).All())
		}
	}
}
