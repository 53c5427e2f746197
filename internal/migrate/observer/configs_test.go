package observer

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"nactor/internal/mixed"
	"nactor/internal/naming"
)

// A Java node that has just restarted may not have all configs, so it is queried last.
func TestRestartedNodeIsLast(t *testing.T) {
	now := time.Now()
	o := &Observer{Config: Config{State: &mixed.State{}}}
	old := []mixed.Peer{{Address: "a", Kind: mixed.Down}, {Address: "b", Kind: mixed.Java, UpSince: now.Add(-time.Hour)}}
	o.SetPeers(old)
	o.UpdateLead(mixed.Lead{Java: true, Version: 1})
	o.wake = make(chan struct{}, 1)
	o.Logger = slog.New(slog.DiscardHandler)
	o.updatePeers([]mixed.Peer{{Address: "a", Kind: mixed.Java, UpSince: now}, {Address: "b", Kind: mixed.Java, UpSince: now.Add(time.Second)}})
	if got := o.NodesFor(naming.Key{}); !slices.Equal(got, []string{"b", "a"}) {
		t.Errorf("the order is %v", got)
	}
}

// Persistent services are not read from a node that has just joined, which may list them as empty.
func TestSettledNode(t *testing.T) {
	o := &Observer{Config: Config{State: &mixed.State{}}}
	var peers []mixed.Peer
	for address, age := range map[string]time.Duration{"oldest": time.Hour, "settled": 2 * joinTime, "new": time.Second, "filling": 3 * joinTime} {
		peers = append(peers, mixed.Peer{Address: address, Kind: mixed.Java, UpSince: time.Now().Add(-age), Filled: address != "filling"})
	}
	o.SetPeers(peers)
	for address, want := range map[string]string{"oldest": "oldest", "settled": "settled", "new": "oldest", "filling": "oldest"} {
		if got := o.settledNode(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
