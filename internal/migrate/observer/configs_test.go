package observer

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

// A Java node that has just restarted may not have all configs, so it is queried last.
func TestRestartedNodeIsLast(t *testing.T) {
	now := time.Now()
	o := &Observer{Config: Config{State: &State{}}}
	old := []Peer{{Address: "a", Kind: Down}, {Address: "b", Kind: Java, upSince: now.Add(-time.Hour)}}
	o.peers.Store(&old)
	o.lead.Update(Lead{Java: true}, 1)
	o.wake = make(chan struct{}, 1)
	o.Logger = slog.New(slog.DiscardHandler)
	o.updatePeers([]Peer{{Address: "a", Kind: Java, upSince: now}, {Address: "b", Kind: Java, upSince: now.Add(time.Second)}})
	if got := o.NodesFor(naming.Key{}); !slices.Equal(got, []string{"b", "a"}) {
		t.Errorf("the order is %v", got)
	}
}

// Persistent services are not read from a node that has just joined, which may list them as empty.
func TestSettledNode(t *testing.T) {
	o := &Observer{Config: Config{State: &State{}}}
	var peers []Peer
	for address, age := range map[string]time.Duration{"oldest": time.Hour, "settled": 2 * joinTime, "new": time.Second, "filling": 3 * joinTime} {
		peers = append(peers, Peer{Address: address, Kind: Java, upSince: time.Now().Add(-age), filled: address != "filling"})
	}
	o.peers.Store(&peers)
	for address, want := range map[string]string{"oldest": "oldest", "settled": "settled", "new": "oldest", "filling": "oldest"} {
		if got := o.settledNode(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
