package raftlog

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/persistence/file"
)

// Each kind of write waits for fsync. /dev/null shows that: it accepts writes, but cannot be synced.
func TestEachWriteWaitsForFsync(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	must(t, err)
	defer null.Close()
	entry := func(index uint64) *raft.Log { return &raft.Log{Index: index, Term: 1, Data: []byte("\x01entry")} }
	for name, write := range map[string]func(*Log) error{
		"an entry":     func(l *Log) error { return l.StoreLog(entry(2)) },
		"two entries":  func(l *Log) error { return l.StoreLogs([]*raft.Log{entry(2), entry(3)}) },
		"a vote":       func(l *Log) error { return l.Set([]byte("LastVoteCand"), []byte("b")) },
		"a truncation": func(l *Log) error { return l.DeleteRange(1, 1) },
	} {
		var opened *os.File
		l, err := Open(t.TempDir(), &file.Identity{Store: "a"}, func(name string, flag int, perm os.FileMode) (_ *os.File, err error) {
			opened, err = os.OpenFile(name, flag, perm)
			return opened, err
		}, func(error) {})
		must(t, err)
		must(t, l.StoreLog(entry(1)))
		for range 4 { // leaves free pages, so that the write need not grow the file
			must(t, l.Set([]byte("LastVoteCand"), []byte("a")))
		}
		must(t, syscall.Dup3(int(null.Fd()), int(opened.Fd()), syscall.O_CLOEXEC))
		if err := write(l); !errors.Is(err, syscall.EINVAL) {
			t.Errorf("%s: got error %v, want that of fsync", name, err)
		}
		_ = l.Close() // it has failed
	}
}
