package javanodes_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/finding"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/proctest"
	"nactor/test/harness/replaytest"
)

// Preflight reports what blocks a replacement.
func TestPreflight(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		register(t, nodes[0].Address, "saved", "&ephemeral=false")
		levels := func() map[string]finding.Level {
			t.Helper()
			members, err := javanodes.Survey(t.Context(), c.Client, nodes[0].Address)
			if err != nil {
				t.Fatal(err)
			}
			out := map[string]finding.Level{}
			for _, f := range javanodes.Preflight(t.Context(), c.Client, members) {
				t.Logf("%+v", f)
				out[f.Check] = f.Level
			}
			return out
		}
		for check, level := range levels() {
			if level == finding.Blocker {
				t.Errorf("check %s blocks the replacement of a healthy cluster", check)
			}
		}
		nodes[2].Stop()
		if levels()["members"] != finding.Blocker {
			t.Error("an unreachable node is not a blocker")
		}
	})
}

// Preflight names the instances that will hold back the switch, and only those.
func TestPreflightNamesTwins(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		for service, registrations := range map[string][]string{
			"ledger": {"&ephemeral=false&clusterName=A", "&ephemeral=false&clusterName=B"},
			"orders": {"&clusterName=A", "&clusterName=B", "&clusterName=C"},
			"kinds":  {"&ephemeral=false&clusterName=A", "&clusterName=B"},
		} {
			for _, more := range registrations {
				register(t, nodes[0].Address, service, more)
			}
		}
		want := []string{
			"public##DEFAULT_GROUP@@ledger has 10.0.0.1:80 (persistent) in the clusters A, B",
			"public##DEFAULT_GROUP@@orders has 10.0.0.1:80 (ephemeral) in the clusters A, B, C",
			"2.0 lists an ip:port in only one cluster, so the switch will wait; addresses affected: 2",
		}
		proctest.Eventually(t, time.Minute, "the findings name the twins", func() error {
			members, err := javanodes.Survey(t.Context(), c.Client, nodes[0].Address)
			if err != nil {
				return err
			}
			var found []string
			var advice string
			for _, f := range javanodes.Preflight(t.Context(), c.Client, members) {
				if f.Check == "switch to 2.0" && f.Level == finding.Warning {
					found, advice = append(found, f.Found), f.Advice
				}
			}
			if !slices.Equal(found, want) || !strings.Contains(advice, "accept-loss") {
				return fmt.Errorf("found %q, advice %q", found, advice)
			}
			return nil
		})
	})
}

// Preflight detects a Nacos that cannot be replaced node by node, and reports what an import would
// migrate.
func TestPreflightOfLaterNacos(t *testing.T) {
	t.Parallel()
	const contents = "3 services with 8 instances, and 8 configurations"
	for _, version := range []string{"2.5.1", "3.0.3"} {
		c := &distro.Client{}
		members, err := javanodes.Survey(t.Context(), c, replaytest.Serve(t, "../../../nacosclient/testdata/nacos-"+version+".json"))
		if err != nil {
			t.Fatal(err)
		}
		found := map[string]finding.Finding{}
		for _, f := range javanodes.Preflight(t.Context(), c, members) {
			found[f.Check] = f
		}
		if f := found["version"]; f.Level != finding.Warning || !strings.Contains(f.Found, version) || !strings.Contains(f.Advice, "nactor bridge start") {
			t.Errorf("%s: the version finding is %+v", version, f)
		}
		if f := found["contents"]; f.Level != finding.OK || f.Found != contents {
			t.Errorf("%s: the contents are %+v, want %s", version, f, contents)
		}
	}
}
