package filetest

import (
	"bytes"
	"encoding/binary"
	"syscall"
	"testing"
)

// ExpectDurableRename checks that f renames a file in dir, and then opens dir, as it must in order to sync
// it. inotify has no event for the sync itself.
func ExpectDurableRename(t testing.TB, dir string, f func()) {
	t.Helper()
	fd, err := syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC)
	if err == nil {
		defer syscall.Close(fd)
		_, err = syscall.InotifyAddWatch(fd, dir, syscall.IN_MOVED_TO|syscall.IN_OPEN)
	}
	if err != nil {
		t.Skipf("needs inotify: %v", err)
	}
	f()
	buffer := make([]byte, 1<<16)
	n, err := syscall.Read(fd, buffer)
	if err != nil {
		t.Fatalf("read what has happened in %s: %v", dir, err)
	}
	var renamed, opened bool
	var e syscall.InotifyEvent
	for events := bytes.NewBuffer(buffer[:n]); binary.Read(events, binary.NativeEndian, &e) == nil; events.Next(int(e.Len)) {
		switch {
		case e.Mask&syscall.IN_MOVED_TO != 0:
			renamed = true
			opened = false
		case e.Len == 0: // no name: the directory itself
			opened = true
		}
	}
	if !renamed || !opened {
		t.Errorf("a file was renamed: %v; its directory was then opened for a sync: %v; want both", renamed, opened)
	}
}
