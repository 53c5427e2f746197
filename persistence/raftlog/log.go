// Package raftlog keeps raft's log, term and vote in a file that proves to be whole.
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

// File is the log of a member of a cluster, with its term and vote.
const File = "raft.db"

var (
	bucketLog    = []byte("log")
	bucketStable = []byte("stable")

	raftBuckets = [][]byte{bucketLog, bucketStable}
)

// Log is raft's [raft.LogStore] and [raft.StableStore] in one bbolt file of the same
// make as the database (doc.go). Safe for concurrent use.
//
// The first failed write is the last: from then on nothing is acknowledged. Raft panics
// when its term cannot be saved or an entry cannot be read, which would end the process
// before it can say why; such a call does not return then (halt).
type Log struct {
	path  string
	fatal func(error) // called once, after failed is set

	openFile file.OpenFunc
	swap     sync.RWMutex // guards db, which Shrink replaces
	db       *bbolt.DB
	pinned   atomic.Bool // the open file cannot be replaced, as on Windows

	size        atomic.Int64  // of the entries in the log
	first, last atomic.Uint64 // 0: the log is empty
	bytes       atomic.Int64  // of the entries stored since the process started
	// newest is the entry that was stored last. Raft asks for its term many times a second for as long as nothing is
	// written, and it may have megabytes.
	newest atomic.Pointer[raft.Log]

	failed   atomic.Pointer[error]
	released chan struct{}
	release  sync.Once
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
)

// Open opens the log beside the database of a locked directory, or makes one when
// there never was one. Errors: as [quorum.Open], without the file's name.
func Open(dir string, id *file.Identity, openFile file.OpenFunc, fatal func(error)) (*Log, error) {
	l := &Log{path: filepath.Join(dir, File), fatal: fatal, openFile: openFile, released: make(chan struct{})}
	if err := os.RemoveAll(filepath.Join(dir, shrinkFile)); err != nil { // left by a crash
		return nil, err
	}
	info, err := os.Stat(l.path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !id.Member:
		if err := file.CreateFile(dir, File, id, raftBuckets); err != nil {
			return nil, fmt.Errorf("make a new log: %w", err)
		}
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s tells that there was a log of a member of a cluster", file.ErrLost, file.IdentityFile)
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
		return nil, file.Damaged("it belongs to node %s, and the database beside it to %s", found.Store, id.Store)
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

// scan checks that the log has no hole and that each entry can be read.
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

// IsMonotonic tells raft that the log has no holes.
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

// Entry is GetLog that always returns. Callers may share the data of an entry, and must not change it.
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

// StoreLogs implements [raft.LogStore]. Entries that do not follow the last one come after
// a snapshot, which stands for all that is stored.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	first, last := l.first.Load(), l.last.Load()
	next := entries[0].Index
	switch {
	case last != 0 && next <= last:
		return fmt.Errorf("store log entry %d: the log holds it already, up to %d", next, last)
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
				return fmt.Errorf("entry %d stands where %d should", e.Index, next+uint64(i))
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
	l.bytes.Add(int64(size))
	l.size.Add(int64(stored))
	l.newest.Store(new(*entries[len(entries)-1]))
	if last == 0 {
		l.first.Store(next)
	}
	l.last.Store(next + uint64(len(entries)) - 1)
	return nil
}

// deleteStep bounds a transaction that deletes entries.
const deleteStep = 512

// DeleteRange implements [raft.LogStore]: from the beginning or to the end of the log.
func (l *Log) DeleteRange(low, high uint64) error {
	first, last := l.first.Load(), l.last.Load()
	low, high = max(low, first), min(high, last)
	if last == 0 || low > high {
		return nil
	}
	if low != first && high != last {
		return fmt.Errorf("delete log entries %d to %d: they are in the middle of the log, %d to %d", low, high, first, last)
	}
	// From the end: what is left has no hole whenever the process ends. A log's beginning
	// is deleted from its beginning, for the same reason.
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

// SetUint64 implements [raft.StableStore]. It does not return without success: raft panics
// when its term cannot be saved.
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

// write is one transaction with one fsync.
func (l *Log) write(f func(*file.Ledger) error) error {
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

// halt ends the calling goroutine once the log is released, which the process' end may
// come before.
func (l *Log) halt() {
	<-l.released
	runtime.Goexit()
}

// Written returns how many bytes of entries were stored since the process started.
func (l *Log) Written() int64 { return l.bytes.Load() }

// LetGo ends what is halted.
func (l *Log) LetGo() { l.release.Do(func() { close(l.released) }) }

func (l *Log) Close() error {
	l.LetGo()
	if err := l.db.Close(); err != nil {
		return fmt.Errorf("close the log %s: %w", l.path, err)
	}
	return nil
}
