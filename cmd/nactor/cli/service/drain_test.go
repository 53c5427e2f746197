package service

import (
	"io"
	"testing"

	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
)

func TestDrainWithoutAllPermissionsIsPartial(t *testing.T) {
	drained, readOnly := adminapi.HostInstance{Writable: true}, adminapi.HostInstance{Enabled: true}
	err := new(drain).report(io.Discard, []hostStep{{HostInstance: drained}, {HostInstance: readOnly, hostPlan: new(drain).plan(readOnly, false)}})
	if got := exit.Code(err); got != exit.Partial {
		t.Errorf("got exit code %d, want %d", got, exit.Partial)
	}
}
