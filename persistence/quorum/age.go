package quorum

import (
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// LastChange returns the append time of the last entry that this node applied, and the number of
// later commands in its log that are not committed yet.
func (r *Store) LastChange() (at time.Time, unapplied int) {
	applied := r.machine.AppliedIndex()
	var e raft.Log
	if r.entry(applied, &e) == nil {
		at = e.AppendedAt
	}
	if info, err := os.Stat(r.path()); at.IsZero() && err == nil { // the entry is in a snapshot
		at = info.ModTime()
	}
	for i := applied + 1; r.entry(i, &e) == nil; i++ {
		if e.Type == raft.LogCommand {
			unapplied++
		}
	}
	return at, unapplied
}
