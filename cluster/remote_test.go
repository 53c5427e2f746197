package cluster

import (
	"strings"
	"testing"

	"nactor/cluster/protocol"
)

func TestRemoteNodeOwnsServicesBesideOlderRelease(t *testing.T) {
	for last, want := range map[int]string{protocol.Zones - 1: "far near", protocol.Zones: "near"} {
		ms := newMembers([]*Member{
			{ID: "near", Status: Alive, State: Ready, Protocols: protocol.Range{First: 5, Last: last}},
			{ID: "far", Status: Alive, State: Ready, Protocols: protocol.Supported(), Remote: true},
		}, "far", nil)
		if got := strings.Join(ms.Ring().Owners(), " "); got != want {
			t.Errorf("with protocol version %d the owners are %q, want %q", last, got, want)
		}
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
