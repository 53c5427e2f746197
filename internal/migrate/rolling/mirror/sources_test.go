package mirror

import (
	"testing"
	"time"

	"nactor/internal/mixed"
)

// Persistent services are not read from a node that has just joined, which may list them as empty.
func TestSettledNode(t *testing.T) {
	r := &Reconciler{Config: Config{State: &mixed.State{}}}
	var peers []mixed.Peer
	for address, age := range map[string]time.Duration{"oldest": time.Hour, "settled": 2 * joinTime, "new": time.Second, "filling": 3 * joinTime} {
		peers = append(peers, mixed.Peer{Address: address, Kind: mixed.Java, UpSince: time.Now().Add(-age), Filled: address != "filling"})
	}
	r.SetPeers(peers)
	for address, want := range map[string]string{"oldest": "oldest", "settled": "settled", "new": "oldest", "filling": "oldest"} {
		if got := r.settledNode(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
