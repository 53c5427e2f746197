package file

import (
	"errors"
	"fmt"
	"os"
	"time"

	berrors "go.etcd.io/bbolt/errors"

	"go.etcd.io/bbolt"
)

// lockTimeout is short because a process that holds the lock keeps it until it exits.
const lockTimeout = 50 * time.Millisecond

// Open opens a database that has already been verified, so errors come from the operating system.
func Open(path string, openFile OpenFunc) (db *bbolt.DB, err error) {
	return OpenWith(path, &bbolt.Options{OpenFile: openFile})
}

// OpenFunc replaces [os.OpenFile] in tests. If it is nil, os.OpenFile is used.
type OpenFunc = func(name string, flag int, perm os.FileMode) (*os.File, error)

func OpenWith(path string, o *bbolt.Options) (db *bbolt.DB, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = Damaged("%v", p)
		}
	}()
	o.Timeout, o.NoFreelistSync, o.FreelistType = lockTimeout, true, bbolt.FreelistMapType
	db, err = bbolt.Open(path, 0o600, o)
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return nil, fmt.Errorf("%w: stop the process that uses it first", ErrLocked)
	case err != nil:
		return nil, fmt.Errorf("open the database: %w", err)
	}
	return db, nil
}

func Update(db *bbolt.DB, f func(*bbolt.Tx) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = Damaged("%v", p)
		}
	}()
	return db.Update(f)
}
