// Package standalone is the store of a standalone server: a single database file.
package standalone

import (
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/internal/sys/files"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Options configure a [Store].
type Options struct {
	Dir     string       // created if missing
	Logger  *slog.Logger // naming-raft.log
	MinFree int64        // free bytes below which writes are rejected; default 16 MiB
	// Fatal is called once when a write or fsync has failed. The process must then exit, because
	// the page cache can no longer be trusted. It runs on the committer's goroutine, after the
	// failed group's callbacks, and must not block or call Close.
	Fatal func(error)

	// OnApply, if set, is called with the service records of each commit, in order, before the
	// commit's own callback. It runs on the committer's goroutine and must not block.
	OnApply func([]naming.Record)

	// OpenFile and FreeSpace, if set, replace the operating system's functions in tests.
	OpenFile  func(name string, flag int, perm os.FileMode) (*os.File, error)
	FreeSpace func(dir string) (int64, error)
}

func (o *Options) setDefaults() {
	if o.MinFree == 0 {
		o.MinFree = file.MinFree
	}
	if o.Fatal == nil {
		o.Fatal = func(error) {}
	}
	if o.OnApply == nil {
		o.OnApply = func([]naming.Record) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.FreeSpace == nil {
		o.FreeSpace = files.Free
	}
}

// Store is a [persistence.Store] in one bbolt file. Writes that are queued together share one
// transaction and one fsync. It is safe for concurrent use.
type Store struct {
	opt  Options
	path string
	db   *bbolt.DB
	dir  *os.File // locked while the store is open
	id   *file.Identity

	jobs     chan job
	mu       sync.RWMutex // keeps Close from closing jobs during a send
	closed   bool
	stopped  chan struct{} // closed once the files are closed
	closeErr error

	failed error // only the committer uses it

	*records.DocumentLog
	records.ConfigWatchers
}

var (
	_ persistence.Store = (*Store)(nil)
	_ document.Store    = (*Store)(nil)
)

// Open opens the store in o.Dir, or creates one if there is none. It reads the whole database once
// to verify it. If it fails with [persistence.ErrLocked], [persistence.ErrCorrupt],
// [persistence.ErrNewer] or [persistence.ErrLost], it has changed nothing.
func Open(o Options) (*Store, error) {
	o.setDefaults()
	if err := file.MakeDir(o.Dir); err != nil {
		return nil, fmt.Errorf("create the data directory: %w", err)
	}
	b := &Store{opt: o, path: filepath.Join(o.Dir, file.DatabaseFile), jobs: make(chan job, queueLength), stopped: make(chan struct{})}
	b.DocumentLog = records.NewDocuments(b)
	if err := b.open(); err != nil {
		if b.dir != nil {
			err = errors.Join(err, b.dir.Close())
		}
		return nil, fmt.Errorf("%s: %w", b.path, withAdvice(err, o.Dir))
	}
	go b.runCommitter()
	return b, nil
}

// withAdvice adds recovery advice to an error from opening the store.
func withAdvice(err error, dir string) error {
	if errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost) {
		return fmt.Errorf("%w; move %s away to start empty, and then run nactor restore if you have a backup", err, dir)
	}
	return err
}

func (b *Store) open() (err error) {
	if b.dir, err = file.LockDir(b.opt.Dir); err != nil {
		return err
	}
	if b.id, err = file.OpenIdentity(b.opt.Dir, b.opt.Logger); err != nil {
		return err
	}
	if b.db, err = file.Open(b.path, b.opt.OpenFile); err != nil {
		return err
	}
	if err := b.db.View(b.rejectReplica); err != nil {
		return errors.Join(err, b.db.Close())
	}
	return nil
}

// rejectReplica rejects a cluster member's database: the other members would never see the changes
// that a standalone server makes to it.
func (b *Store) rejectReplica(tx *bbolt.Tx) error {
	if b.id.Member || tx.Bucket(file.BucketSettings).Get(file.KeyApplied) != nil {
		return fmt.Errorf("%w: it belongs to a cluster member; "+
			"start the server in cluster mode, or with another home, or convert this home with nactor recover --standalone",
			persistence.ErrMode)
	}
	return nil
}

// Settings reads the settings. onChange is called with the new switches, one call at a time, before
// the change is acknowledged. It must not change settings.
func (b *Store) Settings(onChange ...func(*naming.Switches)) (*records.Settings, error) {
	s, err := records.NewSettings(b, func(*records.Settings) {}, onChange) // no other node can change them
	if err != nil {
		return nil, fmt.Errorf("read the settings from %s: %w", b.path, err)
	}
	return s, nil
}

// Configurations returns the config store.
func (b *Store) Configurations() configs.Store { return records.NewConfigStore(b) }

// Services implements [persistence.Store]. It reads all services before yielding the first: a
// transaction that stayed open while the caller works, and perhaps commits, could block the
// committer.
func (b *Store) Services() iter.Seq2[naming.Saved, error] { return records.Services(b.path, b.View) }

// Saved implements [persistence.Store].
func (b *Store) Saved(key naming.Key) (naming.Saved, bool) {
	s, ok, err := records.ReadSaved(b.View, key)
	if err != nil {
		b.opt.Logger.Error("cannot read a service from the store", "service", key, "file", b.path, "err", err)
	}
	return s, ok
}

// NodeID implements [persistence.Store].
func (b *Store) NodeID() string { return b.id.Store }

// Close implements [persistence.Store].
func (b *Store) Close() error {
	b.mu.Lock()
	first := !b.closed
	b.closed = true
	if first {
		close(b.jobs)
	}
	b.mu.Unlock()
	<-b.stopped
	if first {
		return b.closeErr
	}
	return nil
}

// closeFiles closes the files after the committer's last write.
func (b *Store) closeFiles() {
	defer close(b.stopped)
	if err := errors.Join(b.db.Close(), b.dir.Close()); err != nil {
		b.closeErr = fmt.Errorf("close the database %s: %w", b.path, err)
	}
}
