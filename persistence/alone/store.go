// Package alone is the store of a server on its own: one database file.
package alone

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
	"nactor/internal/files"
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// Options configure a [Store].
type Options struct {
	Dir     string       // made if it is missing
	Logger  *slog.Logger // naming-raft.log
	MinFree int64        // bytes of free space below which writes are refused; 0: 16 MiB
	// Fatal is called once when a write or fsync has failed: the process must end, since
	// what the kernel holds can no longer be trusted. It runs on the committer's goroutine,
	// after everybody who waited was told: it must not block and not call Close.
	Fatal func(error)

	// OnApply is called with what a commit wrote about services, in order, before whoever waits
	// for it is told. It runs on the committer's goroutine and must not block. nil: nobody.
	OnApply func([]naming.Record)

	// OpenFile and FreeSpace replace the operating system's in tests. nil: its own.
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

// Store is a [persistence.Store] in one bbolt file. Writes that wait together share one transaction
// and one fsync. Safe for concurrent use.
type Store struct {
	opt  Options
	path string
	db   *bbolt.DB
	dir  *os.File // locked as long as the store is open
	id   *file.Identity

	jobs     chan job
	mu       sync.RWMutex // guards closed against a Commit that is sending
	closed   bool
	ended    chan struct{} // closed by Close, when all is
	closeErr error

	failed error // set by the committer, which alone reads it

	*records.DocumentLog
	records.ConfigFollowers
}

var (
	_ persistence.Store = (*Store)(nil)
	_ document.Store    = (*Store)(nil)
)

// Open opens the store in o.Dir, or makes one in a directory that has none. It refuses
// with [persistence.ErrLocked], [persistence.ErrCorrupt], [persistence.ErrNewer] or [persistence.ErrLost] and changes nothing then. The
// whole database is read once.
func Open(o Options) (*Store, error) {
	o.setDefaults()
	if err := file.MakeDir(o.Dir); err != nil {
		return nil, fmt.Errorf("make the data directory: %w", err)
	}
	b := &Store{opt: o, path: filepath.Join(o.Dir, file.DatabaseFile), jobs: make(chan job, queueLength), ended: make(chan struct{})}
	b.DocumentLog = records.NewDocuments(b)
	if err := b.open(); err != nil {
		if b.dir != nil {
			err = errors.Join(err, b.dir.Close())
		}
		return nil, fmt.Errorf("%s: %w", b.path, advise(err, o.Dir))
	}
	go b.commit()
	return b, nil
}

// advise says what can be done about a refusal.
func advise(err error, dir string) error {
	if errors.Is(err, persistence.ErrCorrupt) || errors.Is(err, persistence.ErrLost) {
		return fmt.Errorf("%w; restore it from a backup, or move %s away to start empty", err, dir)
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
	if err := b.db.View(b.refuseReplica); err != nil {
		return errors.Join(err, b.db.Close())
	}
	return nil
}

// refuseReplica refuses the database of a member of a cluster: what a server on its own
// changed in it the other members would never learn.
func (b *Store) refuseReplica(tx *bbolt.Tx) error {
	if b.id.Member || tx.Bucket(file.BucketSettings).Get(file.KeyApplied) != nil {
		return fmt.Errorf("%w: it belongs to a member of a cluster; start the server in cluster mode, or with another home, or convert this home with nactor recover --standalone", persistence.ErrMode)
	}
	return nil
}

// Settings reads the settings. onChange is called with the switches that came into force,
// one call at a time, before the change is acknowledged; it must not change settings.
func (b *Store) Settings(onChange ...func(*naming.Switches)) (*records.Settings, error) {
	s, err := records.NewSettings(b, func(*records.Settings) {}, onChange) // nobody else changes them
	if err != nil {
		return nil, fmt.Errorf("read the settings from %s: %w", b.path, err)
	}
	return s, nil
}

// Configurations returns the configurations in the store.
func (b *Store) Configurations() configs.Store { return records.NewConfigurations(b) }

// Services implements [persistence.Store]. All is read before the first is handed out: a transaction
// that stays open while the caller works, and perhaps commits, could block the committer.
func (b *Store) Services() iter.Seq2[naming.Saved, error] { return records.Services(b.path, b.View) }

// Saved implements [persistence.Store].
func (b *Store) Saved(key naming.Key) (naming.Saved, bool) {
	s, ok, err := records.ReadSaved(b.View, key)
	if err != nil {
		b.opt.Logger.Error("a service cannot be read", "service", key, "file", b.path, "err", err)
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
	<-b.ended
	if first {
		return b.closeErr
	}
	return nil
}

// end closes the files, after the committer has written its last.
func (b *Store) end() {
	defer close(b.ended)
	if err := errors.Join(b.db.Close(), b.dir.Close()); err != nil {
		b.closeErr = fmt.Errorf("close the database %s: %w", b.path, err)
	}
}
