package access

import (
	"bytes"
	"testing"

	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/rollout/rollouttest"
)

// laggingStore finds no document in its first reads.
type laggingStore struct {
	document.Store
	staleReads int
}

func (s *laggingStore) Document(name string) ([]byte, uint64, error) {
	if s.staleReads > 0 {
		s.staleReads--
		return nil, 0, nil
	}
	return s.Store.Document(name)
}

// A node that loses the race for the first token key uses the winner's, and none until it has that.
func TestNodesAgreeOnTheSharedSecret(t *testing.T) {
	store := &rollouttest.Documents{}
	want, err := SharedSecret(store)()
	if err != nil {
		t.Fatal(err)
	}
	loser := SharedSecret(&laggingStore{Store: store, staleReads: 3})
	if got, err := loser(); errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Errorf("before replication: got key %x and error %v, want unavailable", []byte(got), err)
	}
	if got, err := loser(); err != nil || !bytes.Equal(got, want) {
		t.Errorf("after replication: got key %x and error %v, want the winner's %x", []byte(got), err, []byte(want))
	}
}
