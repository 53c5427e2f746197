package quorum

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"nactor/internal/files"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/raftlog"
)

// IsMember reports whether dir has the data of a member of a cluster.
func IsMember(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, raftlog.File))
	return err == nil
}

// ReplaceNode moves everything that a member of a cluster has in dir into a directory of
// its own within it, and returns its path: what is damaged there does not keep the node
// from joining again, as a new one that has nothing. The cluster has to have what this node
// had: acknowledged writes are with a majority. Errors: [persistence.ErrLocked], or of the system.
func ReplaceNode(dir string) (aside string, err error) {
	d, err := file.LockDir(dir)
	if err != nil {
		return "", fmt.Errorf("%s: %w", dir, err)
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if aside, err = os.MkdirTemp(dir, "replaced-"); err != nil {
		return "", fmt.Errorf("make a directory for the data of the node: %w", err)
	}
	// The identity last: should this be interrupted, what is left is refused as lost, and
	// can be moved aside again.
	for _, name := range []string{raftlog.File, file.DatabaseFile, machine.SnapshotDir, machine.RestoreFile, file.IdentityFile} {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return aside, fmt.Errorf("move the data of the node aside: %w", err)
		}
	}
	return aside, errors.Join(files.SyncDir(aside), files.SyncDir(dir))
}
