// Package ephemeral preserves a node's ephemeral instances across a restart.
package ephemeral

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/files"
	"nactor/internal/sys/wake"
)

// Registry encodes and decodes the instances. Package actors implements it.
type Registry interface {
	WriteSnapshot(io.Writer) error
	// WriteChanges writes what has changed since the last write.
	WriteChanges(io.Writer) error
	ReadSnapshot(io.Reader) (int, error)
}

// Replica reports on the instances. Package actors/replica implements it.
type Replica interface {
	Counts() naming.Counts
	// Changed signals that there may be changes to write.
	Changed() <-chan struct{}
	// Drops grows with each change that WriteChanges cannot write.
	Drops() uint64
}

// Files are the instance files in a data directory.
type Files struct {
	Logger    *slog.Logger
	Dir       string
	Clustered bool
	Registry  Registry
	Replica   Replica
	Writable  func() error // whether the store has disk space to spare
}

// A standalone server writes a full snapshot to InstancesFile on shutdown. While it runs, changes are
// logged to ChangesFile in case it is killed.
//
// A node of a cluster has only a log, replicaFile.
const (
	InstancesFile = "instances"
	ChangesFile   = "instances.log"
	replicaFile   = "replica.log"
)

const (
	// maxAge is the age at which a file is no longer restored. Few of its clients would be left.
	maxAge = time.Hour
	// touchInterval is how often the modification time of an unchanged file is updated to show that
	// it is still current.
	touchInterval = 5 * time.Second
	// The file is rewritten when it exceeds twice its initial size by maxAppended, and by
	// instanceSize for each additional instance: their records are not outdated.
	maxAppended  = 1 << 20
	instanceSize = 512
)

// A change is flushed at once, because a kill loses what was not. Under sustained churn, flushes
// pause for flushPauseFactor times their duration, within minFlushPause and maxFlushPause. That
// begins when the pauses that were skipped add up to maxFlushPause. A pause ends after quietPeriod
// without a change.
const (
	flushPauseFactor = 50
	quietPeriod      = 200 * time.Millisecond
	minFlushPause    = 20 * time.Millisecond
	maxFlushPause    = naming.DefaultDeleteTimeout / 3 // a removal must be flushed before its tombstone expires
)

// instanceFile is one of the files. Changes are appended to it, and it is rewritten when it has
// grown too large.
type instanceFile struct {
	path     string
	registry Registry
	replica  Replica
	buffer   *bufio.Writer

	file      *os.File // nil if the file must be rewritten
	size      int64
	baseSize  int64  // the size after the last rewrite
	baseCount int    // the instances at that time
	drops     uint64 // [Replica.Drops] before the last rewrite
	touched   time.Time
	next      time.Time // when the next flush may start
}

// flush writes the changes since the last flush.
func (i *instanceFile) flush() error {
	defer i.throttle(time.Now())
	added := int64(max(0, i.replica.Counts().Instances-i.baseCount))
	if i.file == nil || i.size > 2*i.baseSize+maxAppended+added*instanceSize || i.drops != i.replica.Drops() {
		return i.rewrite()
	}
	size, err := i.appendTo(i.file, i.registry.WriteChanges)
	if err != nil {
		return err
	}
	if now := time.Now(); size != i.size {
		i.size, i.touched = size, now
	} else if now.Sub(i.touched) >= touchInterval {
		i.touched = now
		return os.Chtimes(i.path, now, now)
	}
	return nil
}

// throttle accounts for a flush that began at start.
func (i *instanceFile) throttle(start time.Time) {
	debt := max(i.next.Sub(start), -maxFlushPause) + max(minFlushPause, flushPauseFactor*time.Since(start))
	i.next = start.Add(min(debt, maxFlushPause))
}

// rewrite atomically replaces the file with a snapshot of all instances.
func (i *instanceFile) rewrite() error {
	i.close()
	i.drops, i.baseCount = i.replica.Drops(), i.replica.Counts().Instances
	p, err := files.CreatePending(i.path, 0o600)
	if err != nil {
		return err
	}
	defer p.Discard()
	if i.baseSize, err = i.appendTo(p.File, i.registry.WriteSnapshot); err != nil {
		return err
	}
	if err := p.Commit(); err != nil {
		return err
	}
	i.size, i.touched = i.baseSize, time.Now()
	i.file, err = os.OpenFile(i.path, os.O_WRONLY|os.O_APPEND, 0)
	return err
}

func (i *instanceFile) appendTo(f *os.File, write func(io.Writer) error) (size int64, err error) {
	i.buffer.Reset(f)
	if err := errors.Join(write(i.buffer), i.buffer.Flush()); err != nil {
		return 0, err
	}
	return f.Seek(0, io.SeekEnd)
}

func (i *instanceFile) close() {
	if i.file != nil {
		i.file.Close()
		i.file = nil
	}
}

func (s *Files) newInstanceFile(name string) *instanceFile {
	return &instanceFile{path: filepath.Join(s.Dir, name), registry: s.Registry, replica: s.Replica, buffer: bufio.NewWriterSize(nil, 64<<10)}
}

// names returns the files to restore, in order. The last is the log.
func (s *Files) names() []string {
	if s.Clustered {
		return []string{replicaFile}
	}
	return []string{InstancesFile, ChangesFile}
}

// LogChanges writes changes to the log until ctx is done, and then once more. While that fails, the
// log keeps its old content: instances that are gone expire after a restore, whereas missing ones
// would be pushed as such.
func (s *Files) LogChanges(ctx context.Context) {
	names := s.names()
	file, superseded, failed := s.newInstanceFile(names[len(names)-1]), names[:len(names)-1], false
	defer file.close()
	for {
		last := ctx.Err() != nil
		err := s.Writable() // reserve the last disk space for the store
		if err == nil {
			err = file.flush()
		}
		if err == nil {
			s.remove(superseded...)
			superseded = nil
		} else {
			file.close()
			if !failed {
				s.Logger.Warn("cannot persist ephemeral instances; a restart may restore outdated ones", "err", err)
			}
		}
		failed = err != nil
		if last {
			return
		}
		if failed {
			_ = wake.Sleep(ctx, touchInterval)
		} else {
			s.awaitFlush(ctx, file.next)
		}
	}
}

// awaitFlush waits for a change, and then until next, unless the changes stop before.
func (s *Files) awaitFlush(ctx context.Context, next time.Time) {
	select {
	case <-s.Replica.Changed():
	case <-time.After(touchInterval):
	case <-ctx.Done():
	}
	for time.Now().Before(next) && wake.Sleep(ctx, min(time.Until(next), quietPeriod)) == nil {
		select {
		case <-s.Replica.Changed():
		default:
			return
		}
	}
}

// Save writes the snapshot of a standalone server on shutdown, after LogChanges has returned.
func (s *Files) Save() error {
	file := s.newInstanceFile(InstancesFile)
	defer file.close()
	if err := file.rewrite(); err != nil {
		return fmt.Errorf("persist the ephemeral instances: %w", err)
	}
	s.remove(ChangesFile)
	return nil
}

// remove removes files that are no longer needed. One that stays only wastes space.
func (s *Files) remove(names ...string) {
	for _, name := range names {
		_ = os.Remove(filepath.Join(s.Dir, name))
	}
}

// Restore loads the ephemeral instances of the previous run, unless that ended over maxAge ago. The
// files stay until LogChanges replaces them, in case this run is killed first. Errors are only logged,
// because the server can start without them.
func (s *Files) Restore() {
	before := s.Replica.Counts().Instances
	for _, name := range s.names() {
		tempFiles, _ := filepath.Glob(filepath.Join(s.Dir, "."+name+"*")) // the pattern is valid
		for _, path := range tempFiles {
			s.remove(filepath.Base(path))
		}
		if err := s.restoreFrom(filepath.Join(s.Dir, name)); err != nil {
			s.Logger.Warn("cannot restore all ephemeral instances of the previous run", "err", err)
		}
	}
	if restored := s.Replica.Counts().Instances - before; restored > 0 {
		s.Logger.Info("restored the ephemeral instances of the previous run; they expire unless heartbeats resume",
			"instances", restored)
	}
}

func (s *Files) restoreFrom(path string) error {
	if recent, err := isRecent(path); !recent {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := s.Registry.ReadSnapshot(f); !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	return nil // the server was killed mid-write, so the last record is lost
}

// Read returns the snapshot that the server in dir would restore if it were killed now.
func Read(dir string, clustered bool) (snapshot []byte, err error) {
	for _, name := range (&Files{Clustered: clustered}).names() {
		path := filepath.Join(dir, name)
		var part []byte
		recent, err := isRecent(path)
		if recent {
			part, err = os.ReadFile(path)
		}
		if err != nil {
			return nil, err
		}
		snapshot = append(snapshot, part...)
	}
	return snapshot, nil
}

func isRecent(path string) (bool, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && time.Since(info.ModTime()) < maxAge, err
}

// Install makes a snapshot all that the next start of the stopped server in dir restores.
func Install(dir string, clustered bool, snapshot []byte) error {
	s := Files{Dir: dir, Clustered: clustered}
	s.remove(s.names()...)
	return files.WriteAtomic(filepath.Join(dir, s.names()[0]), snapshot, 0o600)
}
