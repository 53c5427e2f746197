package raftlog

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/persistence/file"
)

// Raft reads the last entry constantly. That must not allocate, or return an entry that was
// deleted.
func TestLastEntry(t *testing.T) {
	dir, id := t.TempDir(), &file.Identity{Store: "a"}
	open := func() *Log {
		l, err := Open(dir, id, nil, func(err error) { t.Error(err) })
		must(t, err)
		return l
	}
	l := open()
	defer func() { must(t, l.Close()) }()
	var got raft.Log
	last := func(index uint64, want string) {
		t.Helper()
		if n := testing.AllocsPerRun(10, func() { must(t, l.GetLog(index, &got)) }); n > 0 || string(got.Data) != want {
			t.Errorf("entry %d is %q, want %q; it took %v allocations", index, got.Data, want, n)
		}
	}
	must(t, l.StoreLogs([]*raft.Log{{Index: 1, Term: 1, Data: []byte("\x01first")}, {Index: 2, Term: 1, Data: []byte("\x01second")}}))
	last(2, "\x01second")

	must(t, l.DeleteRange(2, 2)) // a new leader overwrites it
	if err := l.GetLog(2, &got); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that was removed: %q, %v", got.Data, err)
	}
	if must(t, l.GetLog(1, &got)); string(got.Data) != "\x01first" {
		t.Errorf("entry 1 is %q", got.Data)
	}
	must(t, l.StoreLog(&raft.Log{Index: 2, Term: 2, Data: []byte("\x01other")}))
	last(2, "\x01other")

	must(t, l.Close())
	l = open()
	last(2, "\x01other")
}

func must(t *testing.T, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}
