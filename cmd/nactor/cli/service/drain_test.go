package service

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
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
