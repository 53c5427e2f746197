package migrate

import (
	"strings"
	"testing"

	"nactor/internal/naming/switchover"
)

func TestStatusSaysWhetherToGoOn(t *testing.T) {
	replaced := member("a:1", "alive", false)
	replaced.Reasons = []string{"b:1 runs 1.4.8"}
	java := switchover.MemberExplanation{ID: "b:1", Address: "b:1", Version: "1.4.8", Java: true, Status: "alive"}
	for registry, want := range map[switchover.Registry]string{
		switchover.RegistryComplete: "The next node may be replaced: b:1.",
		switchover.RegistrySyncing:  "Do not replace the next node yet:\n  a:1: it is syncing",
	} {
		e := upgradeStatus(switchover.Waiting, switchover.V1, replaced, java)
		e.WaitsFor = []string{"a:1 is not ready: b:1 runs 1.4.8"}
		standings := map[string]switchover.Standing{"a:1": {Registry: registry}, "b:1": {Registry: switchover.RegistrySource}}
		e.Progress = e.Assess(switchover.Evidence{Coordinator: "a:1", Standings: standings})
		_, stdout, stderr := runCLI("upgrade", "status", "--server", startStatusServer(t, e).addr())
		for _, text := range []string{want, "#...............]  1 of 2 nodes replaced", "[>] replace", "[ ] turn off double write"} {
			if !strings.Contains(stdout, text) || strings.Contains(stdout, "not ready") {
				t.Errorf("got\n%s%s\nwant %q, and no node that is not ready", stdout, stderr, text)
			}
		}
	}
}

func TestStatusOfANewCluster(t *testing.T) {
	e := upgradeStatus(switchover.Done, switchover.V2, member("a:1", "alive", true))
	e.Epoch = 1
	e.Progress = e.Assess(switchover.Evidence{Never1X: true})
	_, stdout, stderr := runCLI("upgrade", "status", "--server", startStatusServer(t, e).addr())
	if !strings.Contains(stdout, "nothing to upgrade") || strings.Contains(stdout, "replace") || strings.Contains(stdout, "no return") {
		t.Errorf("got\n%s%s\nwant no steps of an upgrade", stdout, stderr)
	}
}
