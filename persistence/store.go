package persistence

import (
	"errors"
	"iter"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// Store keeps records durably. Safe for concurrent use.
type Store interface {
	// Commit writes a batch as a whole or not at all. Batches are written in the order of
	// the calls. done is called exactly once, after the batch is on disk or with the reason
	// why it is not: from the store's own goroutine, or before Commit returns when the store
	// refuses at once. done must not block, nor call Close. Commit itself never waits for
	// the disk; it has read batch when it returns.
	//
	// In a cluster a batch may have a [naming.Basis]. If that is no longer the stored state,
	// nothing is written and the error is [naming.ErrStale].
	//
	// Other errors: kind [naming.KindInvalid] for what cannot be stored; [naming.KindUnavailable]
	// when the disk is full, too much is waiting, the store is closed or, in a cluster, no
	// majority answers: a later try may succeed. Nothing was written then, except that a
	// majority that was lost meanwhile may turn out to have it: the text says so. Any other
	// error is a fault of the disk: whether the batch will be there after a restart is not
	// known, no later one is written, and the Fatal of its options has been or is about to be called.
	Commit(batch []naming.Record, done func(error))

	// Services returns what is held of each service, ordered by key. Values are the
	// caller's.
	Services() iter.Seq2[naming.Saved, error]

	// Saved returns what is held of one service, and false when that is nothing or cannot
	// be read. The value is the caller's.
	Saved(key naming.Key) (naming.Saved, bool)

	// Writable returns why nothing can be written now, nil if it can: the disk is full, or the files were deleted.
	// It asks the system.
	Writable() error

	// NodeID is the stable id of this store, made with it.
	NodeID() string

	// Close writes what was accepted, calls what has to be called, and closes the store.
	Close() error
}

// Why a store is not opened, and [ErrConflict] of changes, as package file describes them.
var (
	ErrConflict = file.ErrConflict
	ErrCorrupt  = file.ErrCorrupt
	ErrNewer    = file.ErrNewer
	ErrLost     = file.ErrLost
	ErrLocked   = file.ErrLocked
)

// More reasons not to open a store.
var (
	// ErrMode: the database is that of a member of a cluster and the server starts alone,
	// or the other way round.
	ErrMode = errors.New("the database was used in another mode")
	// ErrRemoved: the node was removed from its cluster permanently, and what it holds is out of
	// date.
	ErrRemoved = errors.New("this node was removed from the cluster permanently")
)
