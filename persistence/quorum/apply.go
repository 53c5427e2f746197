package quorum

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"nactor/persistence/entries"
	"nactor/persistence/machine"
)

// applier is raft's state machine: the store's machine, and what must happen around it.
type applier struct {
	store *Store
	// noRoomAtStart is set if the newest snapshot did not fit at startup. Raft then tries the one before,
	// which must fail too: it can be older than the database, and the log that follows it is gone.
	noRoomAtStart error
}

var _ raft.BatchingFSM = (*applier)(nil)

// Apply implements [raft.FSM].
func (a *applier) Apply(e *raft.Log) any { return a.ApplyBatch([]*raft.Log{e})[0] }

// ApplyBatch implements [raft.BatchingFSM]. It returns no results: the machine reports them, and its
// failure, to the store.
func (a *applier) ApplyBatch(batch []*raft.Log) []any {
	r := a.store
	for _, e := range batch {
		if e.Type == raft.LogCommand {
			r.commits.deliver(entries.OriginOf(e.Data))
		}
	}
	r.commitAdvanced.Send() // the followers apply at the same time as the leader
	r.machine.ApplyBatch(batch)
	return make([]any, len(batch))
}

// Snapshot implements [raft.FSM].
func (a *applier) Snapshot() (raft.FSMSnapshot, error) { return a.store.machine.Snapshot() }

// Restore implements [raft.FSM].
func (a *applier) Restore(from io.ReadCloser) error {
	if a.noRoomAtStart != nil {
		return a.noRoomAtStart
	}
	err := a.store.machine.Restore(from)
	switch node := a.store.ready.Load(); {
	case !errors.Is(err, machine.ErrNoRoom):
		a.store.shortage.failures.Store(0)
	case node == nil: // the snapshot stays: it may be all that this node has
		a.noRoomAtStart = err
	default:
		a.store.abandonInstall(node.AppliedIndex())
	}
	return err
}
