package reconcile

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/test/harness/randtest"
)

// From any pair of states, the plan makes the local service match Java's, and a second plan is
// empty.
func TestPlanConverges(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
		rules := naming.DefaultRules()
		rules.HealthCheck = false
		env := naming.Env{Now: 1, Rules: &rules}
		draw := func(label string) *naming.View {
			s := fsm.New(naming.V1, key)
			if rapid.Bool().Draw(t, label+" created") {
				s.Step(env, naming.CreateService{Meta: drawMeta(t, label)})
			}
			for range rapid.IntRange(0, 5).Draw(t, label+" instances") {
				in := drawInstance(t, label)
				s.Step(env, naming.Register{Instance: in})
			}
			return s.View()
		}
		java, local := draw("java"), draw("local")
		if Diff(java, local, 0) != 0 && len(Plan(java, local)) == 0 {
			t.Fatalf("there is no plan for a difference in %b", Diff(java, local, 0))
		}
		s := fsm.New(naming.V1, key)
		s.Sync(env.Now, local)
		for _, cmd := range Plan(java, local) {
			if e := s.Step(env, cmd); e.Err != nil {
				t.Fatalf("%T: %v", cmd, e.Err)
			}
		}
		result := s.View()
		if again := Plan(java, result); len(again) > 0 {
			t.Fatalf("the second plan is not empty: %#v", again)
		}
		if d := Diff(java, result, 0); d != 0 {
			t.Fatalf("the result differs in %b", d)
		}
		var want []*naming.Instance
		if java != nil {
			want = java.Instances
		} else if result != nil {
			t.Fatalf("the service remains: %+v", result)
		}
		var have []*naming.Instance
		if result != nil {
			have = result.Instances
		}
		if !slices.EqualFunc(want, have, (*naming.Instance).Same) {
			t.Fatalf("Java has %v, the local service has %v", want, have)
		}
	})
}

func drawMeta(t *rapid.T, label string) naming.ServiceMeta {
	m := naming.ServiceMeta{ProtectThreshold: rapid.SampledFrom([]float64{0, 0.5}).Draw(t, label+" threshold")}
	for _, name := range []string{"a", "b"} {
		if rapid.Bool().Draw(t, label+" cluster "+name) {
			m.Clusters = append(m.Clusters, naming.ClusterMeta{Name: name, CheckPort: 80, UseInstancePort: rapid.Bool().Draw(t, "port"),
				Checker: naming.HealthChecker{Type: rapid.SampledFrom([]string{"TCP", "NONE"}).Draw(t, "checker")}})
		}
	}
	return m
}

func drawInstance(t *rapid.T, label string) *naming.Instance {
	return &naming.Instance{
		IP: rapid.SampledFrom([]string{"1.1.1.1", "2.2.2.2", "3.3.3.3"}).Draw(t, label+" ip"), Port: 80,
		Cluster: rapid.SampledFrom([]string{"a", "b"}).Draw(t, label+" cluster"), Weight: rapid.SampledFrom([]float64{1, 2}).Draw(t, "weight"),
		Enabled: rapid.Bool().Draw(t, "enabled"), Healthy: rapid.Bool().Draw(t, "healthy"), Ephemeral: rapid.Bool().Draw(t, "ephemeral"),
		Metadata: naming.MetadataOf(map[string]string{"k": rapid.SampledFrom([]string{"1", "2"}).Draw(t, "metadata")}),
	}
}
