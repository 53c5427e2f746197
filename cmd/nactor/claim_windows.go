package main

import (
	"os"

	"nactor/internal/files"
)

// claim takes a file for this process until it ends. False: another one has it.
func claim(f *os.File) (bool, error) { return files.Lock(f, true), nil }

// claimedBy tells whether a process has claimed a file. Windows does not say which one.
func claimedBy(f *os.File) (pid int, free bool, err error) { return 0, files.Lock(f, false), nil }

func signalName(s os.Signal) string { return s.String() }
