package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"nactor/internal/naming"
)

// MinFree is how many bytes have to stay free on a disk, where nothing else is set.
const MinFree = 16 << 20

// Room says why so many bytes cannot be kept in a directory that holds a database, nil if they can.
func Room(dir string, free func(dir string) (int64, error), need int64) error {
	if _, err := os.Stat(filepath.Join(dir, DatabaseFile)); errors.Is(err, fs.ErrNotExist) {
		// The system keeps the file until it is closed: changes would seem to be taken, and be gone after the restart.
		return naming.Unavailable("%s was deleted while the server runs, so a restart will lose what it held and no changes are taken; save it with nactor backup first", filepath.Join(dir, DatabaseFile))
	}
	if free, err := free(dir); err == nil && free < need {
		return naming.Unavailable("disk is full: %d bytes free in %s, at least %d needed; free space and retry", free, dir, need)
	}
	return nil
}

// ErrClosed returns the answer of a store that is closed, which is no fault.
func ErrClosed() error { return naming.Unavailable("the store is closed: the server is stopping") }
