package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"nactor/internal/sys/files"
	"nactor/persistence/file"
)

// Install replaces the store in dir, if any, with a copy of the closed standalone store in from.
// With voters it becomes a member of a new cluster, all of which must install the same data. It is
// as safe to interrupt as [Recover].
func Install(dir, from string, voters []raft.Server) (err error) {
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if _, err := finish(dir); err != nil {
		return err
	}
	hadStore, err := exists(dir, file.DatabaseFile)
	if err != nil {
		return err
	}
	if err := stageCopy(from, filepath.Join(dir, workDir, newDir), voters); err != nil {
		return fmt.Errorf("copy the store in %s: %w", from, err)
	}
	if err := commit(dir); err != nil {
		return err
	}
	archive, err := finish(dir)
	if err != nil || hadStore {
		return err
	}
	return os.RemoveAll(archive)
}

func stageCopy(from, next string, voters []raft.Server) error {
	database := filepath.Join(from, file.DatabaseFile)
	id, err := file.Verify(database)
	if err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(next, 0o700), copyFile(database, filepath.Join(next, file.DatabaseFile)), id.Write(next)); err != nil {
		return err
	}
	if len(voters) > 0 {
		if err := seedCluster(next, id, indexGap, 1, voters); err != nil {
			return err
		}
	}
	return files.SyncDir(next)
}
