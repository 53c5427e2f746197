package cluster

import (
	"strings"
	"testing"

	"nactor/cluster/protocol"
)

func TestRemoteNodeOwnsNoServices(t *testing.T) {
	ms := newMembers([]*Member{
		{ID: "near", Status: Alive, State: Ready, Protocols: protocol.Supported()},
		{ID: "far", Status: Alive, State: Ready, Protocols: protocol.Supported(), Remote: true},
	}, "far", nil)
	if got := strings.Join(ms.Ring().Owners(), " "); got != "near" {
		t.Errorf("the owners are %q, want near", got)
	}
}

func TestRemoteNodeOwnsServicesWhileNearOnesAreUnready(t *testing.T) {
	ms := newMembers([]*Member{
		{ID: "near", Status: Alive, State: Joining, Protocols: protocol.Supported()},
		{ID: "far", Status: Alive, State: Ready, Protocols: protocol.Supported(), Remote: true},
	}, "far", nil)
	if got := ms.Ring().Owners(); len(got) != 1 {
		t.Errorf("the owners are %q, want far", got)
	}
}
