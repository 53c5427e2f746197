package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"nactor/files"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/raftlog"
)

// A store is several files, so it cannot be replaced in one step. The new files are built in
// workDir/newDir. Moving the old database into workDir commits the recovery: before that workDir is
// garbage; after it no release opens the directory, and finish can be repeated until it is done.
const (
	workDir    = "recovery-in-progress"
	newDir     = "new"
	keptPrefix = "before-recovery-"
)

// rename is replaced in tests, which stop a recovery at each step.
var rename = os.Rename

func interrupted(dir string) bool { return exists(dir, workDir, file.DatabaseFile) }

func commit(dir string) error {
	work := filepath.Join(dir, workDir)
	if !exists(dir, file.DatabaseFile) { // it was lost, and rebuilt from the log
		return files.Write(filepath.Join(work, file.DatabaseFile), nil, 0o600)
	}
	return move(dir, work, file.DatabaseFile)
}

// Finish completes a recovery of dir that was interrupted after its commit, and returns where the
// old files are. It cleans up after one that was interrupted earlier, and returns "" then.
func Finish(dir string) (kept string, err error) {
	if !exists(dir, workDir) {
		return "", nil
	}
	lock, err := lockDir(dir)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	return finish(dir)
}

func finish(dir string) (kept string, err error) {
	work := filepath.Join(dir, workDir)
	if !interrupted(dir) {
		return "", os.RemoveAll(work)
	}
	if err := swap(dir, work); err != nil {
		return "", fmt.Errorf("move the recovered files into %s: %w; fix that and run the command again", dir, err)
	}
	name := filepath.Join(dir, keptPrefix+time.Now().UTC().Format("20060102-150405"))
	kept = name
	for i := 2; exists(kept); i++ {
		kept = fmt.Sprintf("%s-%d", name, i)
	}
	if err := rename(work, kept); err != nil {
		return "", err
	}
	return kept, files.SyncDir(dir)
}

func swap(dir, work string) error {
	next := filepath.Join(work, newDir)
	if exists(next, file.DatabaseFile) { // the first of the new files to move, so these are old ones
		if err := move(dir, work, raftlog.File, machine.SnapshotDir); err != nil {
			return err
		}
	}
	// The identity is last: until then it does not match the database.
	if err := move(next, dir, file.DatabaseFile, raftlog.File, machine.SnapshotDir, file.IdentityFile); err != nil {
		return err
	}
	return os.RemoveAll(next)
}

// move moves those of the names that exist, durably and in order.
func move(from, to string, names ...string) error {
	for _, name := range names {
		if !exists(from, name) {
			continue
		}
		if err := rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
		if err := errors.Join(files.SyncDir(to), files.SyncDir(from)); err != nil {
			return err
		}
	}
	return nil
}
