package standalone

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Limits of the write queue and of one transaction.
const (
	queueLength = 8192    // batches
	maxGroup    = 8 << 20 // estimated disk space of a group of batches, in bytes
)

// job is a batch that is queued for writing.
type job struct {
	file.Batch
	source []naming.Record // the records that the batch was planned from
	done   func(error)
}

// Commit implements [persistence.Store].
func (b *Store) Commit(batch []naming.Record, done func(error)) {
	changes, err := records.Plan(batch)
	if err != nil {
		done(err)
		return
	}
	if err := b.enqueue(job{file.Batch{Changes: changes}, slices.Clone(batch), done}); err != nil {
		done(err)
	}
}

// Submit implements [records.Log].
func (b *Store) Submit(changes file.Batch, done func(error)) {
	if len(changes.Changes) == 0 { // there are no other replicas, so the read was current
		done(nil)
		return
	}
	if err := b.enqueue(job{Batch: changes, done: done}); err != nil {
		done(err)
	}
}

func (b *Store) enqueue(j job) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if b.closed {
		return file.ErrClosed()
	}
	select {
	case b.jobs <- j:
		return nil
	default:
		return errdefs.Unavailable("the disk cannot keep up: %d writes are waiting; try again later", queueLength)
	}
}

// runCommitter does group commit: it takes all queued batches, writes them in one transaction and
// runs their callbacks. The next group accumulates during the write.
func (b *Store) runCommitter() {
	defer b.closeFiles()
	var next forecast
	for first := range b.jobs {
		group, cost := b.collectGroup(first, next)
		alreadyFailed := b.failed != nil
		begin := time.Now()
		results, err := b.write(group, cost)
		next = forecast{len(group) + len(b.jobs), time.Now().Add((time.Since(begin) / lingerDivisor).Truncate(time.Millisecond))}
		for i, j := range group {
			if err == nil && results[i] == nil {
				b.notifyApplied(j)
			}
			if err == nil {
				j.done(results[i])
			} else {
				j.done(err)
			}
		}
		if b.failed != nil && !alreadyFailed {
			b.opt.Logger.Error("the store failed and accepts no more writes", "err", b.failed)
			b.opt.Fatal(b.failed)
		}
	}
}

// notifyApplied reports a durable batch to OnApply and the config watchers. It runs before the
// batch's own callback.
func (b *Store) notifyApplied(j job) {
	if len(j.source) > 0 {
		b.opt.OnApply(j.source)
	}
	var keys []configs.Key
	for _, c := range j.Changes {
		if k, ok := records.AffectedConfig(c); ok {
			keys = records.AppendKey(keys, k)
		}
	}
	if len(keys) > 0 {
		b.NotifyConfigs(keys)
	}
}

// forecast is how many batches the next group is likely to have, and how long to wait for them.
// Many callers write again as soon as their commit returns. If the next group started without them,
// every second group would be small and they would wait for two writes.
type forecast struct {
	batches int
	until   time.Time
}

// lingerDivisor sets how long the next group waits to fill up, as a fraction of the last write's
// duration. On a fast disk that rounds down to no wait.
const lingerDivisor = 4

// collectGroup returns first and the batches queued after it, up to the size limit of one
// transaction. It waits briefly for the batches that next predicts.
func (b *Store) collectGroup(first job, next forecast) (group []job, cost int64) {
	group, cost = []job{first}, first.Size()
	linger := time.NewTimer(time.Until(next.until))
	defer linger.Stop()
	for cost < maxGroup {
		var j job
		var ok bool
		select {
		case j, ok = <-b.jobs:
		default:
			if len(group) >= next.batches {
				return group, cost
			}
			select {
			case j, ok = <-b.jobs:
			case <-linger.C:
				next.batches = 0
				continue
			}
		}
		if !ok {
			return group, cost
		}
		group, cost = append(group, j), cost+j.Size()
	}
	return group, cost
}

// write makes a group durable. After the first disk failure nothing more is written: the kernel may
// have dropped the pages that it could not write, and a second fsync may report success without
// them.
func (b *Store) write(group []job, cost int64) (results []error, err error) {
	if b.failed != nil {
		return nil, b.failed
	}
	// A write that is rejected before the disk fills up does no harm, and the store keeps working.
	// Running out of space during a write is fatal, like any failed write.
	need := b.opt.MinFree
	if cost > maxGroup { // one very large batch
		need += 2 * cost
	}
	if err := file.CheckSpace(b.opt.Dir, b.opt.FreeSpace, need); err != nil {
		return nil, err
	}
	batches := make([]file.Batch, len(group))
	for i, j := range group {
		batches[i] = j.Batch
	}
	if results, err = b.update(batches); err != nil {
		b.failed = fmt.Errorf("write to the database %s: %w", b.path, err)
	}
	return results, b.failed
}

// Writable implements [persistence.Store].
func (b *Store) Writable() error { return file.CheckSpace(b.opt.Dir, b.opt.FreeSpace, b.opt.MinFree) }

// update runs one transaction. A bbolt panic, which corruption can cause, is returned as an error.
func (b *Store) update(batches []file.Batch) (results []error, err error) {
	err = file.Update(b.db, func(tx *bbolt.Tx) error {
		for _, b := range batches {
			if err := records.KeepUnknown(tx, b.Changes); err != nil {
				return err
			}
		}
		results, err = file.ApplyBatches(tx, batches)
		return err
	})
	return results, err
}

// View implements [records.Log]. On a closed store it returns [file.ErrClosed].
func (b *Store) View(f func(*bbolt.Tx) error) error {
	err := b.db.View(f)
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return file.ErrClosed()
	}
	return err
}
