package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"nactor/actors"
	"nactor/internal/files"
	"nactor/internal/naming"
)

// snapshot preserves the ephemeral instances of a standalone node across a restart.
type snapshot struct {
	*env
	storage  *storage
	registry *registry

	logDone chan struct{} // closed when logChanges has returned; nil if it never ran
}

func (sn *snapshot) start(ctx context.Context) error {
	if clustered(sn.cfg) {
		return nil
	}
	if err := sn.registry.load(ctx); err != nil {
		return err
	}
	sn.restore()
	sn.logDone = make(chan struct{})
	go sn.logChanges()
	return nil
}

func (sn *snapshot) stop(context.Context) error {
	if sn.logDone == nil {
		return nil
	}
	<-sn.logDone
	if sn.Err() != nil {
		return nil
	}
	return sn.save()
}

// A standalone server persists its ephemeral instances for the next start. It writes a full
// snapshot to InstancesFile on shutdown, and logs changes to ChangesFile while running in case it
// is killed. The files are separate because release 8325df055b83 reads InstancesFile and would fail
// on tombstones.
const (
	InstancesFile = "instances"
	ChangesFile   = "instances.log"
)

const (
	// minFlushInterval is how often changes are normally flushed, and so how much a kill can lose.
	minFlushInterval = 200 * time.Millisecond
	// flushPauseFactor is the pause after a flush, as a multiple of the flush's duration, so that a
	// server with heavy churn flushes less often. maxFlushInterval caps the pause, so that a
	// removal is flushed before its tombstone expires.
	flushPauseFactor = 50
	maxFlushInterval = naming.DefaultDeleteTimeout / 3
	// maxAppended is how far the file may grow beyond twice its initial size before it is
	// rewritten.
	maxAppended = 1 << 20
	// touchInterval is how often the modification time of an unchanged file is updated to show that
	// it is still current.
	touchInterval = naming.DefaultDeleteTimeout / 6
)

// instanceFile is InstancesFile or ChangesFile. Changes are appended to it, and it is rewritten
// when it has grown too large.
type instanceFile struct {
	path     string
	services *actors.Services

	file     *os.File // nil if the file must be rewritten
	size     int64
	baseSize int64 // the size after the last rewrite
	touched  time.Time
}

// flush appends the changes since the last flush.
func (i *instanceFile) flush() error {
	if i.file == nil || i.size > 2*i.baseSize+maxAppended {
		return i.rewrite()
	}
	size, err := appendTo(i.file, i.services.WriteChanges)
	if err != nil {
		return err
	}
	if now := time.Now(); size != i.size {
		i.size, i.touched = size, now
	} else if now.Sub(i.touched) > touchInterval {
		i.touched = now
		return os.Chtimes(i.path, now, now)
	}
	return nil
}

// rewrite atomically replaces the file with a snapshot of all instances.
func (i *instanceFile) rewrite() error {
	i.close()
	p, err := files.CreatePending(i.path, 0o600)
	if err != nil {
		return err
	}
	defer p.Discard()
	if i.baseSize, err = appendTo(p.File, i.services.WriteSnapshot); err != nil {
		return err
	}
	if err := p.Commit(); err != nil {
		return err
	}
	i.size, i.touched = i.baseSize, time.Now()
	i.file, err = os.OpenFile(i.path, os.O_WRONLY|os.O_APPEND, 0)
	return err
}

func appendTo(f *os.File, write func(io.Writer) error) (size int64, err error) {
	w := bufio.NewWriter(f)
	if err := errors.Join(write(w), w.Flush()); err != nil {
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

func (sn *snapshot) newInstanceFile(name string) *instanceFile {
	return &instanceFile{path: filepath.Join(sn.cfg.DataDir(), name), services: sn.registry.services}
}

// logChanges writes changes of ephemeral instances to ChangesFile until the node stops.
func (sn *snapshot) logChanges() {
	defer close(sn.logDone)
	file, failed := sn.newInstanceFile(ChangesFile), false
	defer file.close()
	for {
		start := time.Now()
		err := sn.storage.store.Writable() // reserve the last disk space for the store
		if err == nil {
			err = file.flush()
		}
		if err != nil {
			file.close()
			_ = os.Remove(file.path) // its content would soon be stale
			if !failed {
				sn.logs.Naming.Warn("cannot persist ephemeral instances; clients will have to register again if this server is killed", "err", err)
			}
		}
		failed = err != nil
		select {
		case <-time.After(min(max(minFlushInterval, flushPauseFactor*time.Since(start)), maxFlushInterval)):
		case <-sn.stopping.Done():
			return
		}
	}
}

// save writes the snapshot on shutdown.
func (sn *snapshot) save() error {
	file := sn.newInstanceFile(InstancesFile)
	defer file.close()
	if err := file.rewrite(); err != nil {
		return fmt.Errorf("persist the ephemeral instances: %w", err)
	}
	_ = os.Remove(filepath.Join(sn.cfg.DataDir(), ChangesFile)) // superseded by the snapshot
	return nil
}

// restore loads the ephemeral instances of the previous run, unless they would have expired by now.
// Errors are only logged, because the server can start without them.
func (sn *snapshot) restore() {
	tempFiles, _ := filepath.Glob(filepath.Join(sn.cfg.DataDir(), "."+InstancesFile+"*")) // the pattern is valid
	for _, path := range tempFiles {
		_ = os.Remove(path) // best effort: it only wastes space
	}
	sn.restoreFrom(filepath.Join(sn.cfg.DataDir(), InstancesFile))
	sn.restoreFrom(filepath.Join(sn.cfg.DataDir(), ChangesFile))
}

func (sn *snapshot) restoreFrom(path string) {
	before := sn.registry.views.Counts().Instances
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		var info fs.FileInfo
		if info, err = f.Stat(); err == nil && time.Since(info.ModTime()) < naming.DefaultDeleteTimeout {
			_, err = sn.registry.services.ReadSnapshot(f)
		}
		f.Close() // Windows cannot remove an open file
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil // the server was killed mid-write, so the last record is lost
	}
	if err = errors.Join(err, os.Remove(path)); err != nil {
		sn.logs.Naming.Warn("cannot restore all ephemeral instances of the previous run", "err", err)
	}
	if restored := sn.registry.views.Counts().Instances - before; restored > 0 {
		sn.logs.Naming.Info("restored the ephemeral instances of the previous run; they expire unless heartbeats resume", "instances", restored)
	}
}
