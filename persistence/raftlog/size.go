package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"nactor/internal/files"
	"nactor/persistence/file"
)

// Size returns the bytes of the entries in the log.
func (l *Log) Size() int64 { return l.size.Load() }

// Newest returns how many of the newest entries fit into size bytes, at most limit.
func (l *Log) Newest(size int64, limit uint64) (n uint64, err error) {
	err = l.read(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucketLog).Cursor()
		for k, v := c.Last(); k != nil && n < limit; k, v = c.Prev() {
			if size -= int64(len(v)); size < 0 {
				break
			}
			n++
		}
		return nil
	})
	return n, err
}

// shrinkFile is the copy that Shrink writes.
const shrinkFile = File + ".shrink"

// Shrink rewrites the file without its free pages if it is larger than limit and mostly free: bbolt
// reuses pages, but never returns them to the file system. Reads and writes block meanwhile. Once a
// rename has failed, later calls do nothing.
func (l *Log) Shrink(limit int64) error {
	info, err := os.Stat(l.path)
	if err != nil || l.pinned.Load() || info.Size() <= max(limit, 4*l.Size()) {
		return err
	}
	l.swap.Lock()
	defer l.swap.Unlock()
	if err := l.failed.Load(); err != nil {
		return *err
	}
	dir := filepath.Dir(l.path)
	temp := filepath.Join(dir, shrinkFile)
	db, err := l.copyTo(temp)
	if err != nil {
		return fmt.Errorf("copy the log to %s: %w", temp, errors.Join(err, os.RemoveAll(temp)))
	}
	if err := os.Rename(temp, l.path); err != nil {
		l.pinned.Store(true)
		return errors.Join(err, db.Close(), os.Remove(temp))
	}
	old := l.db
	l.db = db
	if err := files.SyncDir(dir); err != nil {
		// A crash could bring back the old file, without the writes that follow.
		return l.fail(errors.Join(err, old.Close()))
	}
	return old.Close()
}

// copyTo returns a compact, durable copy of the database.
func (l *Log) copyTo(path string) (*bbolt.DB, error) {
	db, err := file.Open(path, l.openFile)
	if err != nil {
		return nil, err
	}
	if err := bbolt.Compact(db, l.db, 0); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}
