package voters

import (
	"slices"
	"strings"
	"testing"
)

func TestBootstrapAfterCorrectedAddresses(t *testing.T) {
	mistaken := []Voter{{"a", "nat:1"}, {"b", "nat:1"}, {"c", "nat:1"}}
	corrected := []Voter{{"a", "a:1"}, {"b", "b:1"}, {"c", "c:1"}}
	next := func(up []Voter, promised ...[]Voter) Step {
		c := &Cluster{Address: func(addr string) string { return addr }}
		for _, v := range up {
			c.Nodes = append(c.Nodes, Node{Voter: v, Status: "alive", Intent: Intent{Expect: 3, Set: Digest(mistaken)}})
		}
		return c.Next(Start{Self: "a", Expect: 3, Settled: true, Promised: promised})
	}
	for _, step := range []Step{next(mistaken), next(mistaken, mistaken)} {
		if step.Promise != nil || step.Bootstrap != nil || !strings.Contains(step.Waiting, "nacos.inetutils.ip-address") {
			t.Errorf("with a shared address: got %+v, want it to wait and name the setting", step)
		}
	}
	if step := next(corrected, mistaken); !slices.Equal(step.Bootstrap, corrected) {
		t.Errorf("after the correction: got %+v, want a bootstrap with %v", step, corrected)
	}
}
