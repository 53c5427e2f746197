package quorum

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrDiverged means that the leader lacks entries that this node has applied.
var ErrDiverged = errors.New("this node has committed writes that the leader of its cluster lacks")

// checkHistory stops this node if a leader is about to overwrite an entry that it has applied.
// Raft would do so, and leave a database that no longer matches the log. That takes a voter that has
// forgotten entries, such as one that was restored from a disk snapshot.
func (r *Store) checkHistory(m *raft.AppendEntriesRequest) error {
	applied, term := r.machine.AppliedEntry()
	if m.Term < r.term() { // read second: a deposed leader may lack what was committed later
		return nil
	}
	// Terms only grow along a log, so one entry tells where all the others can be.
	conflicts := func(i, t uint64) bool { return i <= applied && t > term || i >= applied && t < term }
	diverged := m.PrevLogEntry > 0 && conflicts(m.PrevLogEntry, m.PrevLogTerm)
	for _, e := range m.Entries {
		diverged = diverged || conflicts(e.Index, e.Term)
	}
	if !diverged {
		return nil
	}
	err := fmt.Errorf("%w, up to entry %d of term %d: another member was probably restored from a disk snapshot. "+
		"Its data is unchanged: save it with nactor backup --home, and start this node with --replace-node", ErrDiverged, applied, term)
	r.fail(err)
	return err
}
