package files

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Lock takes a lock of an open file, for this process alone or to share it, without waiting. False: another
// process has it. It is gone when the file is closed or its process ends.
func Lock(f *os.File, alone bool) bool {
	how := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if alone {
		how |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	// A byte far behind the end: others must be able to read what is locked.
	behind := windows.Overlapped{OffsetHigh: 1 << 30}
	return !errors.Is(windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, &behind), windows.ERROR_LOCK_VIOLATION)
}

// LockDir locks a directory for this process alone, by a file in it.
func LockDir(dir string) (f *os.File, ok bool, err error) {
	if f, err = os.OpenFile(filepath.Join(dir, ".lock"), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, false, err
	}
	return f, Lock(f, true), nil
}

// Free returns the bytes that this process may still write to the volume of a directory.
func Free(dir string) (int64, error) {
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, err
	}
	var free uint64
	if err := windows.GetDiskFreeSpaceEx(name, &free, nil, nil); err != nil {
		return 0, err
	}
	return int64(free), nil
}
