package quorum

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"nactor/persistence/entries"
	"nactor/persistence/machine"
)

// Limits of the entries that wait for this node's command.
const (
	maxHold      = 20 * time.Millisecond
	maxHeldBytes = 1 << 20
)

// applier is raft's state machine. While this node's own command is on its way, it holds those of
// other nodes, and then applies all in one transaction: that saves their syncs, and the own command
// does not queue behind them. Nothing is acknowledged early, because a writer waits until its own
// node has applied its command.
type applier struct {
	store *Store
	// noRoomAtStart is set if the newest snapshot did not fit at startup. Raft then tries the one before,
	// which must fail too: it can be older than the database, and the log that follows it is gone.
	noRoomAtStart error

	mu    sync.Mutex // held while entries are applied
	held  []*raft.Log
	size  int
	timer *time.Timer // runs while entries are held
}

var _ raft.BatchingFSM = (*applier)(nil)

// Apply implements [raft.FSM].
func (a *applier) Apply(e *raft.Log) any { return a.ApplyBatch([]*raft.Log{e})[0] }

// ApplyBatch implements [raft.BatchingFSM]. It returns no results: the machine reports them, and its
// failure, to the store.
func (a *applier) ApplyBatch(batch []*raft.Log) []any {
	r := a.store
	hold := r.waiter.waiting()
	for _, e := range batch {
		origin := entries.OriginOf(e.Data)
		if e.Type == raft.LogCommand {
			r.commits.deliver(origin)
		}
		hold = hold && e.Type == raft.LogCommand && origin.Node != r.id.Store
	}
	r.commitAdvanced.Send() // the followers apply at the same time as the leader

	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range batch {
		a.held, a.size = append(a.held, e), a.size+len(e.Data)
	}
	if !hold || a.size > maxHeldBytes {
		a.applyHeld()
	} else if a.timer == nil {
		a.timer = time.AfterFunc(maxHold, a.flush)
	}
	return make([]any, len(batch))
}

// flush applies the held entries now.
func (a *applier) flush() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.applyHeld()
}

func (a *applier) applyHeld() {
	if a.timer != nil {
		a.timer.Stop()
	}
	if len(a.held) > 0 {
		a.store.machine.ApplyBatch(a.held)
	}
	a.held, a.size, a.timer = nil, 0, nil
}

// Snapshot implements [raft.FSM]. Raft labels it with the last entry that it has passed on.
func (a *applier) Snapshot() (raft.FSMSnapshot, error) {
	a.flush()
	return a.store.machine.Snapshot()
}

// Restore implements [raft.FSM].
func (a *applier) Restore(from io.ReadCloser) error {
	a.flush()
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
