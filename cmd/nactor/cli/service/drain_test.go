package service

import (
	"io"
	"testing"

	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
)

func TestDrainWithoutAllPermissionsIsPartial(t *testing.T) {
	drained, readOnly := admin.HostInstance{Writable: true}, admin.HostInstance{Enabled: true}
	err := new(drain).report(io.Discard, []drainStep{{HostInstance: drained}, {HostInstance: readOnly}})
	if got := exit.Code(err); got != exit.Partial {
		t.Errorf("got exit code %d, want %d", got, exit.Partial)
	}
}
