package alone

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Bounds of what waits for the disk, and of one transaction.
const (
	queueLength = 8192    // batches
	maxGroup    = 8 << 20 // bytes that a group of batches may cost on the disk
)

// job is one batch on its way to the disk.
type job struct {
	file.Batch
	records []naming.Record // that it was made of
	done    func(error)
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
	if len(changes.Changes) == 0 { // this is the only copy, so there is nothing to confirm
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
		return naming.Unavailable("the disk does not keep up: %d writes are waiting; try again later", queueLength)
	}
}

// commit is the committer: it takes all that waits, writes it in one transaction, and answers. While one
// group is written the next gathers.
func (b *Store) commit() {
	defer b.end()
	var next expected
	for first := range b.jobs {
		group, cost := b.gather(first, next)
		told := b.failed != nil
		begin := time.Now()
		results, err := b.write(group, cost)
		next = expected{len(group) + len(b.jobs), time.Now().Add((time.Since(begin) / patience).Truncate(time.Millisecond))}
		for i, j := range group {
			if err == nil && results[i] == nil {
				b.written(j)
			}
			if err == nil {
				j.done(results[i])
			} else {
				j.done(err)
			}
		}
		if b.failed != nil && !told {
			b.opt.Logger.Error("the store failed and takes no more writes", "err", b.failed)
			b.opt.Fatal(b.failed)
		}
	}
}

// written tells of a batch that is on disk, before whoever waits for it is told.
func (b *Store) written(j job) {
	if len(j.records) > 0 {
		b.opt.OnApply(j.records)
	}
	var keys []configs.Key
	for _, c := range j.Changes {
		if k, ok := records.ChangedConfig(c); ok {
			keys = append(keys, k)
		}
	}
	if len(keys) > 0 {
		b.TellOfConfigs(keys)
	}
}

// expected is how many batches the next group is likely to have, and until when they are waited for. Many
// who were answered have something else to write at once. If the next group began without them, every
// second one would be small, and they would wait for two.
type expected struct {
	batches int
	until   time.Time
}

// patience is which part of the time that a write took the next one waits for its group: on a fast disk not at all.
const patience = 4

// gather takes what waits behind first, and what is expected, as much as one transaction should hold.
func (b *Store) gather(first job, next expected) (group []job, cost int64) {
	group, cost = []job{first}, first.Size()
	late := time.NewTimer(time.Until(next.until))
	defer late.Stop()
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
			case <-late.C:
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

// write makes a group durable. The first failure of the disk is the last write: what the
// kernel does with pages that it could not write nobody knows, and a second fsync may
// report success without them.
func (b *Store) write(group []job, cost int64) (results []error, err error) {
	if b.failed != nil {
		return nil, b.failed
	}
	// Refused before the disk is full a write has done no harm, and the store lives on. In
	// the middle of one it is a failed write like others.
	need := b.opt.MinFree
	if cost > maxGroup { // one very large batch
		need += 2 * cost
	}
	if err := file.Room(b.opt.Dir, b.opt.FreeSpace, need); err != nil {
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
func (b *Store) Writable() error { return file.Room(b.opt.Dir, b.opt.FreeSpace, b.opt.MinFree) }

// update is one transaction. A panic of bbolt, which comes from damage, is an error like
// others.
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

// View implements [records.Log]. A store that is closed is no fault.
func (b *Store) View(f func(*bbolt.Tx) error) error {
	err := b.db.View(f)
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return file.ErrClosed()
	}
	return err
}
