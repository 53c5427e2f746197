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
	o := &Observer{}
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
