package fsm

import (
	"testing"

	"nactor/internal/naming"
)

// The twin that was last registered in 2.0 is listed, until an operator takes it offline in 1.x.
// Of two such twins, the one that comes online again is listed.
func TestLatestTwin(t *testing.T) {
	rules, s := naming.DefaultRules(), &Service{State: *New(naming.V1, naming.Key{Namespace: "n", Group: "g", Name: "s"})}
	register := func(cluster string) naming.Command {
		return naming.Register{Instance: &naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: cluster, Weight: 1, Enabled: true}}
	}
	enable := func(cluster string, enabled bool) naming.Command {
		return naming.Patch{Addr: naming.Addr{IP: "127.0.0.9", Port: 80, Cluster: cluster}, Enabled: &enabled}
	}
	for i, step := range []struct {
		model  naming.DataModel
		cmd    naming.Command
		listed string // in 2.0
	}{
		{naming.V1, register("B"), "B"},
		{naming.V1, register("A"), "A"},
		{naming.V2, register("B"), "B"},
		{naming.V2, register("A"), "A"},
		{naming.V2, register("B"), "B"},
		{naming.V1, enable("B", false), "A"},
		{naming.V1, enable("A", false), "A"},
		{naming.V2, enable("B", true), "B"},
	} {
		s.Sync(1, step.model, s.View())
		err := s.Step(naming.Env{Now: 1, Rules: &rules}, step.cmd).Err
		if v := s.View().As(naming.V2); err != nil || len(v.Instances) != 1 || v.Instances[0].Cluster != step.listed || s.Len() != min(i+1, 2) {
			t.Fatalf("step %d: %v; 2.0 lists %+v of %d, want %s", i, err, v.Instances[0], s.Len(), step.listed)
		}
	}
}
