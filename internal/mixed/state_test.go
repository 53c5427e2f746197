package mixed

import (
	"encoding/json"
	"slices"
	"testing"
	"time"
)

// Nodes of other releases read and write the same document.
func TestStoredLead(t *testing.T) {
	const stored = `{"java":false,"decidedAt":"2026-01-02T03:04:05Z","cause":"an operator has decided","awaited":["a","b"],"last":["b"]}`
	lead, err := DecodeLead([]byte(stored), 7)
	if err != nil || lead.Version != 7 || !lead.byOperator() {
		t.Fatalf("got %+v, %v; want an operator's decision of version 7", lead, err)
	}
	if got, err := json.Marshal(lead); string(got) != stored {
		t.Errorf("got the document %s, %v; want %s", got, err, stored)
	}
}

// A Java node that has just restarted may not have all configs, so it is queried last.
func TestRestartedNodeIsLast(t *testing.T) {
	before := []Peer{{Address: "a", Kind: Down}, {Address: "b", Kind: Java, UpSince: time.Unix(1, 0)}}
	probed := []Peer{{Address: "a", Kind: Java, UpSince: time.Unix(60, 0)}, {Address: "b", Kind: Java, UpSince: time.Unix(61, 0)}}
	var s State
	s.SetPeers(MergeProbes(before, probed))
	if got, want := s.JavaNodesByUptime(), []string{"b", "a"}; !slices.Equal(got, want) {
		t.Errorf("got the order %v, want %v", got, want)
	}
}
