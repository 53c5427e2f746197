package service

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/events"
	"nactor/internal/nacosclient/admin"
)

func TestDrainWithoutAllPermissionsIsPartial(t *testing.T) {
	drained, readOnly := adminapi.HostInstance{Writable: true}, adminapi.HostInstance{Enabled: true}
	err := new(drain).report(io.Discard, []hostStep{{HostInstance: drained}, {HostInstance: readOnly, hostPlan: new(drain).plan(readOnly)}})
	if got := exit.Code(err); got != exit.Partial {
		t.Errorf("got exit code %d, want %d", got, exit.Partial)
	}
}

func TestHeartbeatsDoNotOutdateAConfirmation(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"data":{"instances":[{"ip":"127.0.0.5","enabled":true,"silentMillis":2000}]}}`)
	}))
	defer server.Close()
	d, cmd := &drain{}, &cobra.Command{}
	d.action, d.Server = d, server.URL
	cmd.SetContext(context.Background())
	cmd.SetErr(io.Discard)
	for enabled, want := range map[bool]int{true: exit.OK, false: exit.Conflict} {
		cmd.SetIn(strings.NewReader("y\n"))
		shown := admin.Host{Instances: []adminapi.HostInstance{{IP: "127.0.0.5", Enabled: enabled, SilentMillis: 1000}}}
		if err := d.confirm(cmd, shown); exit.Code(err) != want {
			t.Errorf("shown as enabled=%t: got %v, want exit code %d", enabled, err, want)
		}
	}
}

func TestUnmarkedNewPortIsNotExpectedBesideItsPredecessor(t *testing.T) {
	old, moved := adminapi.HostInstance{Port: 80, Drained: true, Absent: true, KeptUntil: 1}, adminapi.HostInstance{Port: 81, Drained: true}
	e := expectation{}
	e.addListed([]adminapi.HostInstance{moved, old}, true)
	if ports := e[slotOf(old).service]; len(ports) != 1 {
		t.Errorf("got the ports %v, want only 80", ports)
	}
}

// A node of 0.8.0 cannot keep a drain while it does not know the release of another member.
func TestDrainThatCannotBeKeptHoldsBackAWarmingInstance(t *testing.T) {
	for _, in1XMode := range []bool{false, true} {
		d, host := new(drain), admin.Host{Instances: []adminapi.HostInstance{{RegisteredOffline: true}}, In1XMode: in1XMode, CannotKeep: "a member is down"}
		if _, err := d.targets(t.Context(), host); err != nil {
			t.Fatal(err)
		}
		plan, notes := d.plan(host.Instances[0]), strings.Join(d.notes(host), " ")
		if plan.needed == in1XMode || strings.Contains(notes, "1.x mode") != in1XMode || strings.Contains(notes, host.CannotKeep) == in1XMode {
			t.Errorf("in 1.x mode=%t: got the plan %q and the notes %q", in1XMode, plan.text, notes)
		}
	}
}

func TestUndrainExpectsOnlyThePortsOfTheLastDrain(t *testing.T) {
	type listed = []adminapi.HostInstance
	var (
		offline = func(port int) events.Event { return events.Event{Kind: events.InstanceOffline, Port: port} }
		removed = func(port int) events.Event { return events.Event{Kind: events.InstanceRemoved, Port: port} }
		absent  = adminapi.HostInstance{Port: 80, Drained: true, KeptUntil: 1, Absent: true}
		kept    = adminapi.HostInstance{Port: 81, Drained: true, KeptUntil: 1}
		unkept  = adminapi.HostInstance{Port: 81, Drained: true}
	)
	for name, tt := range map[string]struct {
		instances listed
		timeline  []events.Event
		want      int
	}{
		"gone before the drain":         {listed{absent, kept}, []events.Event{offline(80), removed(80), offline(81)}, 1},
		"stopped during the drain":      {listed{absent, kept}, []events.Event{offline(80), offline(81), removed(80)}, 2},
		"a new port outlasts the drain": {listed{unkept}, []events.Event{offline(80), removed(80)}, 1},
		"no timeline":                   {listed{absent, kept}, nil, 2},
	} {
		slices.Reverse(tt.timeline)
		e := expectation{}
		e.addListed(drainedLast(tt.instances, tt.timeline), true)
		e.addStopped(tt.timeline)
		if ports := e[slotOf(kept).service]; len(ports) != tt.want {
			t.Errorf("%s: got the ports %v, want %d", name, ports, tt.want)
		}
	}
}
