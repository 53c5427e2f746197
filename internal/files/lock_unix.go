//go:build !windows

package files

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Lock takes a lock of an open file or directory, for this process alone or to share it, without waiting. False:
// another process has it. It is gone when the file is closed or its process ends. A file system without locks
// gives every one.
func Lock(f *os.File, alone bool) bool {
	how := unix.LOCK_SH
	if alone {
		how = unix.LOCK_EX
	}
	return !errors.Is(unix.Flock(int(f.Fd()), how|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// LockDir opens a directory and locks it for this process alone.
func LockDir(dir string) (f *os.File, ok bool, err error) {
	if f, err = os.Open(dir); err != nil {
		return nil, false, err
	}
	return f, Lock(f, true), nil
}

// Free returns the bytes that this process may still write to the file system of a directory.
func Free(dir string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, err
	}
	return int64(st.Bavail) * int64(st.Bsize), nil
}
