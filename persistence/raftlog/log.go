// Package raftlog stores raft's log, term and vote in a self-verifying file (see package file).
package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/persistence/entries"
	"nactor/persistence/file"
)

// File is the name of the file with a cluster member's log, term and vote.
const File = "raft.db"

var (
	bucketLog    = []byte("log")
	bucketStable = []byte("stable")

	raftBuckets = [][]byte{bucketLog, bucketStable}
)

// Log implements [raft.LogStore] and [raft.StableStore] in one bbolt file with the same format as
// the database (see package persistence). It is safe for concurrent use.
//
// After the first failed write nothing more is acknowledged. Raft panics if it cannot save its term
// or read an entry, which would kill the process before it can report the cause, so such a call
// never returns (see halt).
type Log struct {
	path  string
	fatal func(error) // called once, after failed is set

	fsync    func() // nil except in tests
	openFile file.OpenFunc
	swap     sync.RWMutex // guards db, which Shrink replaces
	db       *bbolt.DB

	size        atomic.Int64  // bytes of the entries in the log
	first, last atomic.Uint64 // 0 if the log is empty
	written     atomic.Int64  // bytes stored since the process started
	// newest caches the last entry. An idle raft reads it many times a second to get its term, and
	// it may be megabytes in size.
	newest atomic.Pointer[raft.Log]

	failed      atomic.Pointer[error]
	released    chan struct{}
	releaseOnce sync.Once
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
)

// Open opens the log in dir, which the caller has locked, or creates one if there never was one. It
// returns the same errors as [quorum.Open], without the file's name.
func Open(dir string, id *file.Identity, openFile file.OpenFunc, fatal func(error)) (*Log, error) {
	l := &Log{path: filepath.Join(dir, File), fatal: fatal, openFile: openFile, released: make(chan struct{})}
	if err := os.RemoveAll(filepath.Join(dir, shrinkFile)); err != nil { // left by a crash
		return nil, err
	}
	info, err := os.Stat(l.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !id.Member:
		if err := file.CreateFile(dir, File, id, raftBuckets); err != nil {
			return nil, fmt.Errorf("create a new log: %w", err)
		}
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s records that this node is a cluster member, so it had a raft log", file.ErrLost, file.IdentityFile)
	case err != nil:
		return nil, fmt.Errorf("open the log: %w", err)
	case info.Size() == 0:
		return nil, fmt.Errorf("%w: the file is empty", file.ErrLost)
	}
	found, err := file.VerifyFile(l.path, raftBuckets)
	if err != nil {
		return nil, err
	}
	if found.Store != id.Store {
		return nil, file.Damaged("it belongs to node %s, but the database belongs to %s", found.Store, id.Store)
	}
	if !id.Member {
		id.Member = true
		if err := id.Write(dir); err != nil {
			return nil, err
		}
	}
	if l.db, err = file.Open(l.path, openFile); err != nil {
		return nil, err
	}
	if err = l.db.View(l.scan); err == nil && found.Torn {
		err = l.markTorn(id.Store)
	}
	if err != nil {
		return nil, errors.Join(err, l.db.Close())
	}
	return l, nil
}

// scan checks that the log has no gaps and that each entry can be decoded.
func (l *Log) scan(tx *bbolt.Tx) error {
	var first, last uint64
	err := tx.Bucket(bucketLog).ForEach(func(k, v []byte) error {
		var e raft.Log
		if err := decodeLog(k, v, &e); err != nil {
			return err
		}
		if e.Type == raft.LogCommand && len(e.Data) > 0 && e.Data[0] > entries.Version {
			return entries.NewerError(e.Data[0])
		}
		if first == 0 {
			first = e.Index
		} else if e.Index != last+1 {
			return file.Damaged("entry %d follows entry %d", e.Index, last)
		}
		last = e.Index
		l.size.Add(int64(len(v)))
		l.newest.Store(&e)
		return nil
	})
	l.first.Store(first)
	l.last.Store(last)
	return err
}

// IsMonotonic implements [raft.MonotonicLogStore]: the log has no gaps.
func (l *Log) IsMonotonic() bool { return true }

// FirstIndex implements [raft.LogStore].
func (l *Log) FirstIndex() (uint64, error) { return l.first.Load(), nil }

// LastIndex implements [raft.LogStore].
func (l *Log) LastIndex() (uint64, error) { return l.last.Load(), nil }

// GetLog implements [raft.LogStore].
func (l *Log) GetLog(index uint64, out *raft.Log) error {
	err := l.Entry(index, out)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		l.halt()
	}
	return err
}

// Entry is like GetLog, but returns on errors. The entry's data may be shared and must not be
// modified.
func (l *Log) Entry(index uint64, out *raft.Log) error {
	if index == l.last.Load() && l.failed.Load() == nil {
		if e := l.newest.Load(); e != nil && e.Index == index {
			*out = *e
			return nil
		}
	}
	err := l.read(func(tx *bbolt.Tx) error {
		k := logKey(index)
		v := tx.Bucket(bucketLog).Get(k)
		if v == nil {
			return raft.ErrLogNotFound
		}
		return decodeLog(k, v, out)
	})
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return l.fail(err)
	}
	return err
}

// StoreLog implements [raft.LogStore].
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore]. A gap before the new entries means that a snapshot was
// installed, which supersedes all stored entries.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	first, last := l.first.Load(), l.last.Load()
	next := entries[0].Index
	switch {
	case last != 0 && next <= last:
		return fmt.Errorf("store log entry %d: the log already has entries up to %d", next, last)
	case last != 0 && next > last+1:
		if err := l.DeleteRange(first, last); err != nil {
			return err
		}
		last = 0
	}
	size, stored := 0, 0
	err := l.write(func(b *file.Ledger) error {
		b.Tx.Bucket(bucketLog).FillPercent = 0.95 // entries are appended
		for i, e := range entries {
			if e.Index != next+uint64(i) {
				return fmt.Errorf("got entry %d, expected %d", e.Index, next+uint64(i))
			}
			payload := encodeLog(e)
			size += len(payload)
			if err := b.Put(bucketLog, logKey(e.Index), payload); err != nil {
				return err
			}
			stored += len(b.Tx.Bucket(bucketLog).Get(logKey(e.Index)))
		}
		return nil
	})
	if err != nil {
		return err
	}
	l.written.Add(int64(size))
	l.size.Add(int64(stored))
	l.newest.Store(new(*entries[len(entries)-1]))
	if last == 0 {
		l.first.Store(next)
	}
	l.last.Store(next + uint64(len(entries)) - 1)
	return nil
}

// deleteStep is the maximum number of entries deleted in one transaction.
const deleteStep = 512

// DeleteRange implements [raft.LogStore]. The range must be a prefix or a suffix of the log.
func (l *Log) DeleteRange(low, high uint64) error {
	first, last := l.first.Load(), l.last.Load()
	low, high = max(low, first), min(high, last)
	if last == 0 || low > high {
		return nil
	}
	if low != first && high != last {
		return fmt.Errorf("delete log entries %d to %d: they are in the middle of the log, %d to %d", low, high, first, last)
	}
	// Delete a suffix backwards and a prefix forwards, so that a crash at any point leaves no gap.
	for low <= high {
		from, to := low, min(high, low+deleteStep-1)
		if low != first {
			from, to = max(low, high-min(high, deleteStep-1)), high
		}
		if err := l.write(func(b *file.Ledger) error {
			for i := from; i <= to; i++ {
				l.size.Add(-int64(len(b.Tx.Bucket(bucketLog).Get(logKey(i)))))
				if err := b.Delete(bucketLog, logKey(i)); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
		switch {
		case from == first && to == last:
			l.first.Store(0)
			l.last.Store(0)
			return nil
		case from == first:
			first, low = to+1, to+1
			l.first.Store(first)
		default:
			last, high = from-1, from-1
			l.last.Store(last)
		}
	}
	return nil
}

// Set implements [raft.StableStore].
func (l *Log) Set(key, value []byte) error {
	return l.write(func(b *file.Ledger) error { return b.Put(bucketStable, key, append([]byte{}, value...)) })
}

// Get implements [raft.StableStore].
func (l *Log) Get(key []byte) (value []byte, err error) {
	err = l.read(func(tx *bbolt.Tx) error {
		v := tx.Bucket(bucketStable).Get(key)
		if v == nil {
			return nil
		}
		payload, err := file.Unseal(bucketStable, key, v)
		value = append([]byte{}, payload...)
		return err
	})
	return value, err
}

// SetUint64 implements [raft.StableStore]. It never returns on failure, because raft panics if it
// cannot save its term.
func (l *Log) SetUint64(key []byte, value uint64) error {
	err := l.Set(key, binary.BigEndian.AppendUint64(nil, value))
	if err != nil {
		l.halt()
	}
	return err
}

// GetUint64 implements [raft.StableStore].
func (l *Log) GetUint64(key []byte) (uint64, error) {
	v, err := l.Get(key)
	if err != nil || len(v) == 0 {
		return 0, err
	}
	if len(v) != 8 {
		return 0, file.Damaged("%s/%s is %d bytes long instead of 8", bucketStable, key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

// ReplaceFsync makes each write call f instead of fsync, unless f is nil. Call it before the first.
func (l *Log) ReplaceFsync(f func()) { l.fsync, l.db.NoSync = f, f != nil }

// write runs f in one write transaction.
func (l *Log) write(f func(*file.Ledger) error) error {
	if l.fsync != nil {
		l.fsync() // without a lock, on which virtual time would stand still
	}
	l.swap.RLock()
	defer l.swap.RUnlock()
	if err := l.failed.Load(); err != nil {
		return *err
	}
	err := file.Update(l.db, func(tx *bbolt.Tx) error {
		b, err := file.OpenLedger(tx)
		if err != nil {
			return err
		}
		if err := f(b); err != nil {
			return err
		}
		return b.Close()
	})
	if err != nil {
		return l.fail(fmt.Errorf("write to the log %s: %w", l.path, err))
	}
	return nil
}

func (l *Log) read(f func(*bbolt.Tx) error) (err error) {
	l.swap.RLock()
	defer l.swap.RUnlock()
	defer func() {
		if p := recover(); p != nil {
			err = file.Damaged("%v", p)
		}
	}()
	if err := l.failed.Load(); err != nil {
		return *err
	}
	if err := l.db.View(f); err != nil {
		if errors.Is(err, raft.ErrLogNotFound) {
			return err
		}
		return fmt.Errorf("read the log %s: %w", l.path, err)
	}
	return nil
}

// fail latches the first failure, and returns it.
func (l *Log) fail(err error) error {
	if l.failed.CompareAndSwap(nil, &err) {
		l.fatal(err)
	}
	return *l.failed.Load()
}

// halt blocks until [Log.Release] and then exits the calling goroutine. The process may exit first.
func (l *Log) halt() {
	<-l.released
	runtime.Goexit()
}

// Written returns how many bytes of entries were stored since the process started.
func (l *Log) Written() int64 { return l.written.Load() }

// Release ends the goroutines that are halted after a failure.
func (l *Log) Release() { l.releaseOnce.Do(func() { close(l.released) }) }

func (l *Log) Close() error {
	l.Release()
	if err := l.db.Close(); err != nil {
		return fmt.Errorf("close the log %s: %w", l.path, err)
	}
	return nil
}
