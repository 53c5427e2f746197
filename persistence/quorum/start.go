package quorum

import (
	"time"

	"github.com/hashicorp/raft"
)

// The store skips a command as a duplicate unless its start number is at least that of the node's
// last one. A disk that is restored from a snapshot has an earlier number, so counting is not enough.

var keyStart = []byte("nactor-start")

// nextStart persists and returns a start number that is greater than after and than the stored one.
// Where possible it is the time in milliseconds.
func nextStart(stable raft.StableStore, after uint64) (uint64, error) {
	n, err := stable.GetUint64(keyStart)
	if err != nil && !notFound(err) {
		return 0, err
	}
	n = max(n+1, after+1, uint64(max(time.Now().UnixMilli(), 0)))
	return n, stable.SetUint64(keyStart, n)
}

// notFound recognizes the error of raft's in-memory store for a missing key.
func notFound(err error) bool { return err.Error() == "not found" }

// overtakeStart raises the start number if the store has a later one of this node, as after a
// restore with a clock that went back. Only the writer calls it.
func (r *Store) overtakeStart() error {
	last, err := r.machine.LastOutcome(r.id.Store)
	if err != nil || last.Origin.Start <= r.start.Load() {
		return err
	}
	start, err := nextStart(r.stable, last.Origin.Start)
	if err == nil {
		r.start.Store(start)
	}
	return err
}
