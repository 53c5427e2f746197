package quorum

import (
	"context"
	"sync/atomic"

	"nactor/internal/sys/wake"
)

// visible tracks the last log entry whose changes have been passed to OnApply. The database is
// briefly ahead of it after each transaction.
type visible struct {
	index    atomic.Uint64
	advanced wake.Broadcast
}

func (v *visible) advance(index uint64) {
	v.index.Store(index)
	v.advanced.Notify()
}

// AwaitIndex waits until a log entry is visible to readers of services on this node, or ctx ends.
func (r *Store) AwaitIndex(ctx context.Context, index uint64) error {
	return r.visible.advanced.WaitUntil(ctx, func() bool { return r.visible.index.Load() >= index })
}

// isVisible reports whether all entries up to index have reached the readers of services on this node.
func (r *Store) isVisible(index uint64) bool {
	return r.raft.CommitIndex() >= index && r.visible.index.Load() >= r.lastFSMEntry(index)
}
