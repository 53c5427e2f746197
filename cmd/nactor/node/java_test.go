package node

import (
	"strings"
	"testing"
	"time"

	"nactor/actors/upgrade"
	"nactor/internal/migrate/distro/observer"
	"nactor/internal/naming/switchover"
)

func TestAbsentMembers(t *testing.T) {
	known := []upgrade.Member{{Member: switchover.Member{Address: "a"}}, {Member: switchover.Member{Address: "b"}}}
	for _, c := range []struct {
		name, removed string
		peer          observer.Peer // at c
		awaited       []string
		absent        bool
	}{
		{name: "never removed", absent: true},
		{name: "removed", removed: "c", peer: observer.Peer{Kind: observer.Down}},
		{name: "removed, and its machine is off", removed: "c", peer: observer.Peer{Kind: observer.Unresponsive}},
		{name: "another address was removed and is back", removed: "a", absent: true},
		{name: "a Java node has run there since", removed: "c", peer: observer.Peer{Kind: observer.Down, LastSeen: time.Now()}, absent: true},
		{name: "a Java node is awaited there", removed: "c", peer: observer.Peer{Kind: observer.Down}, awaited: []string{"c"}, absent: true},
		{name: "its replacement has yet to join", removed: "c", peer: observer.Peer{Kind: observer.Nactor}, absent: true},
	} {
		c.peer.Address = "c"
		got := absentAmong(strings.Fields("a b c"), known, func(address string) bool {
			return address == c.removed && !inUse(address, []observer.Peer{c.peer}, observer.Lead{Awaited: c.awaited})
		})
		if absent := len(got) == 1 && got[0].Address == "c"; absent != c.absent || len(got) > 1 {
			t.Errorf("%s: got %v, want c absent: %v", c.name, got, c.absent)
		}
	}
}
