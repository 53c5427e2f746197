package copies

import (
	"os"
	"path/filepath"

	"nactor/internal/sys/files"
)

// FirstStart is a file that exists from the installation of the copies until the node has served. After
// that, an instance that looks like a copy may be an application's own, or an outdated one from a snapshot.
type FirstStart struct{ DataDir string }

func (f FirstStart) path() string { return filepath.Join(f.DataDir, "cutover", "first-start") }

// Begin creates the file.
func (f FirstStart) Begin() error { return files.WriteAtomic(f.path(), nil, 0o600) }

// Pending reports whether the file exists.
func (f FirstStart) Pending() bool {
	_, err := os.Stat(f.path())
	return err == nil
}

// End removes the file.
func (f FirstStart) End() error { return os.Remove(f.path()) }
