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
