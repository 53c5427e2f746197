package main

import (
	"os"

	"nactor/internal/files"
)

// tryLock locks f until this process exits. It returns false if another process holds the lock.
func tryLock(f *os.File) (bool, error) { return files.Lock(f, true), nil }

// lockHolder reports whether f is locked. The pid is always 0, because Windows does not report it.
func lockHolder(f *os.File) (pid int, free bool, err error) { return 0, files.Lock(f, false), nil }

func signalName(s os.Signal) string { return s.String() }
