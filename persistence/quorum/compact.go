package quorum

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// compactBackoff is the pause after a failed compaction, which every write would otherwise retry.
const compactBackoff = 10 * time.Second

// compactLog limits the size of the log in bytes, since raft itself only counts entries. It runs
// until Close.
func (r *Store) compactLog() {
	if r.log == nil {
		return
	}
	if err := r.shrinkLog(); err != nil {
		r.opt.Logger.Warn("cannot shrink the raft log", "err", err)
	}
	for {
		select {
		case <-r.compact:
		case <-r.ctx.Done():
			return
		}
		if !r.logTooLarge() { // signaled during the previous snapshot
			continue
		}
		err := r.truncateLog()
		if err == nil || r.ctx.Err() != nil {
			continue
		}
		r.opt.Logger.Warn("cannot compact the raft log", "err", err, "backoff", compactBackoff)
		select {
		case <-time.After(compactBackoff):
		case <-r.ctx.Done():
		}
	}
}

func (r *Store) logTooLarge() bool { return r.log != nil && r.log.Size() > r.opt.SnapshotBytes }

// truncateLog takes a snapshot, after which raft deletes all but the trailing entries.
func (r *Store) truncateLog() error {
	size, err := r.machine.UsedBytes()
	if err != nil {
		return err
	}
	if _, err := r.makeRoom(size); err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	trailing, err := r.log.Newest(r.opt.SnapshotBytes/3, r.opt.TrailingEntries)
	if err != nil {
		return err
	}
	// Keep at least one entry: raft appends concurrently with the deletion, so the log must never
	// become empty.
	if err := r.setTrailing(max(trailing, 1)); err != nil {
		return err
	}
	snapshotErr := r.await(func() raft.Future { return r.raft.Snapshot() })
	if err := r.setTrailing(r.opt.TrailingEntries); err != nil {
		return err
	}
	if snapshotErr != nil {
		return fmt.Errorf("take a snapshot: %w", snapshotErr)
	}
	return r.shrinkLog()
}

// shrinkLog returns the free pages of an oversized log to the file system.
func (r *Store) shrinkLog() error {
	if err := r.checkSpace(2 * r.log.Size()); err != nil {
		return err
	}
	// Steady writes keep the file below this limit. A burst of writes may have left a larger one.
	return r.log.Shrink(3 * r.opt.SnapshotBytes)
}

func (r *Store) setTrailing(entries uint64) error {
	return r.reconfigure(func(c *raft.ReloadableConfig) { c.TrailingLogs = entries })
}
