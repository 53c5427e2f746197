package file

import (
	"errors"
	"fmt"
	"os"

	"nactor/internal/files"
)

// LockDir takes a directory for this process until the file is closed: two servers that
// start at once in an empty one must not both make a database.
func LockDir(dir string) (*os.File, error) {
	d, ok, err := files.LockDir(dir)
	if err != nil {
		return nil, fmt.Errorf("open the data directory: %w", err)
	}
	if !ok {
		return nil, errors.Join(errLocked(), d.Close())
	}
	return d, nil
}

// lock shares a file with others that read it, or fails with [ErrLocked].
func lock(f *os.File) error {
	if !files.Lock(f, false) {
		return errLocked()
	}
	return nil
}

func errLocked() error {
	return fmt.Errorf("%w: stop the process that uses it first, or start this one with another home", ErrLocked)
}
