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

// snapshot keeps the ephemeral instances of a standalone node across a restart.
type snapshot struct {
	*env
	storage  *storage
	registry *registry

	remembered chan struct{} // closed when keepInstances has ended; nil: it never ran
}

func (sn *snapshot) start(ctx context.Context) error {
	if configured(sn.cfg) {
		return nil
	}
	if err := sn.registry.load(ctx); err != nil {
		return err
	}
	sn.recall()
	sn.remembered = make(chan struct{})
	go sn.keepInstances()
	return nil
}

func (sn *snapshot) stop(context.Context) error {
	if sn.remembered == nil {
		return nil
	}
	<-sn.remembered
	if sn.Err() != nil {
		return nil
	}
	return sn.remember()
}

// A standalone server writes its ephemeral instances down for its next start: all of them to InstancesFile when it stops,
// and changes to ChangesFile as long as it runs, since it may be killed. Release 8325df055b83 reads the first one, and
// would fail on instances that have ended.
const (
	InstancesFile = "instances"
	ChangesFile   = "instances.log"
)

const (
	// rememberEvery is how often changes are written down: so much is lost when the server is killed.
	rememberEvery = 200 * time.Millisecond
	// rememberPause is how much longer than the writing the pause after it is: a server with many instances that change
	// writes less often, but before an instance that has ended is forgotten.
	rememberPause = 50
	rememberLeast = naming.DefaultDeleteTimeout / 3
	// maxAppended is by how much the file may be longer than twice what it was when it was new.
	maxAppended = 1 << 20
	// touchEvery is how often a file without changes is marked as still true.
	touchEvery = naming.DefaultDeleteTimeout / 6
)

// instances is one of these files. Changes are appended, and it is made anew when it has grown too much.
type instances struct {
	path     string
	services *actors.Services

	file    *os.File // nil: it has to be made anew
	size    int64
	whole   int64 // its size when it was new
	touched time.Time
}

// update writes down what has changed.
func (i *instances) update() error {
	if i.file == nil || i.size > 2*i.whole+maxAppended {
		return i.renew()
	}
	size, err := appendTo(i.file, i.services.RememberChanges)
	if err != nil {
		return err
	}
	if now := time.Now(); size != i.size {
		i.size, i.touched = size, now
	} else if now.Sub(i.touched) > touchEvery {
		i.touched = now
		return os.Chtimes(i.path, now, now)
	}
	return nil
}

// renew puts a file with all instances in the place of the old one.
func (i *instances) renew() error {
	i.close()
	p, err := files.Begin(i.path, 0o600)
	if err != nil {
		return err
	}
	defer p.Drop()
	if i.whole, err = appendTo(p.File, i.services.Remember); err != nil {
		return err
	}
	if err := p.Commit(); err != nil {
		return err
	}
	i.size, i.touched = i.whole, time.Now()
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

func (i *instances) close() {
	if i.file != nil {
		i.file.Close()
		i.file = nil
	}
}

func (sn *snapshot) instancesFile(name string) *instances {
	return &instances{path: filepath.Join(sn.cfg.DataDir(), name), services: sn.registry.services}
}

// keepInstances writes down the ephemeral instances as they change, until the node stops: it may be killed.
func (sn *snapshot) keepInstances() {
	defer close(sn.remembered)
	file, failed := sn.instancesFile(ChangesFile), false
	defer file.close()
	for {
		begun := time.Now()
		err := sn.storage.store.Writable() // a full disk is not for this
		if err == nil {
			err = file.update()
		}
		if err != nil {
			file.close()
			_ = os.Remove(file.path) // what it has will not be true for long
			if !failed {
				sn.logs.Naming.Warn("ephemeral instances are not written down: clients have to register again if this server is killed", "err", err)
			}
		}
		failed = err != nil
		select {
		case <-time.After(min(max(rememberEvery, rememberPause*time.Since(begun)), rememberLeast)):
		case <-sn.stopping.Done():
			return
		}
	}
}

// remember writes down the ephemeral instances when the server stops.
func (sn *snapshot) remember() error {
	file := sn.instancesFile(InstancesFile)
	defer file.close()
	if err := file.renew(); err != nil {
		return fmt.Errorf("write down the ephemeral instances: %w", err)
	}
	_ = os.Remove(filepath.Join(sn.cfg.DataDir(), ChangesFile)) // it says the same
	return nil
}

// recall lists the ephemeral instances again that were there when the server ended, unless they would
// have expired since. A server starts without them, too.
func (sn *snapshot) recall() {
	unfinished, _ := filepath.Glob(filepath.Join(sn.cfg.DataDir(), "."+InstancesFile+"*")) // the pattern is sound
	for _, path := range unfinished {
		_ = os.Remove(path) // it only takes space
	}
	sn.recallFrom(filepath.Join(sn.cfg.DataDir(), InstancesFile))
	sn.recallFrom(filepath.Join(sn.cfg.DataDir(), ChangesFile))
}

func (sn *snapshot) recallFrom(path string) {
	before := sn.registry.views.Counts().Instances
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		defer f.Close()
		var info fs.FileInfo
		if info, err = f.Stat(); err == nil && time.Since(info.ModTime()) < naming.DefaultDeleteTimeout {
			_, err = sn.registry.services.Recall(f)
		}
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil // the server was killed as it wrote, and what it wrote last is lost
	}
	if err = errors.Join(err, os.Remove(path)); err != nil {
		sn.logs.Naming.Warn("not all ephemeral instances of before the restart are listed", "err", err)
	}
	if listed := sn.registry.views.Counts().Instances - before; listed > 0 {
		sn.logs.Naming.Info("ephemeral instances of before the restart are listed again, until their heartbeats fail to come", "instances", listed)
	}
}
