package raftlog

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/persistence/file"
)

func TestShrink(t *testing.T) {
	dir, id := t.TempDir(), &file.Identity{Store: "a"}
	l, err := Open(dir, id, nil, func(err error) { t.Error(err) })
	must(t, err)
	data := bytes.Repeat([]byte{1}, 100_000)
	for i := range uint64(20) {
		must(t, l.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: data}))
	}
	must(t, l.SetUint64([]byte("term"), 7))
	must(t, l.DeleteRange(1, 19))
	must(t, l.Shrink(1<<20))
	must(t, l.StoreLog(&raft.Log{Index: 21, Term: 1, Data: data}))
	size := l.Size()
	must(t, l.Close())

	info, err := os.Stat(filepath.Join(dir, File))
	must(t, err)
	if info.Size() > 1<<20 {
		t.Errorf("two entries take a file of %d bytes", info.Size())
	}
	l, err = Open(dir, id, nil, func(err error) { t.Error(err) })
	must(t, err)
	defer l.Close()
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	term, _ := l.GetUint64([]byte("term"))
	if first != 20 || last != 21 || term != 7 || l.Size() != size {
		t.Errorf("entries %d to %d, term %d, %d bytes; want 20 to 21, 7, %d", first, last, term, l.Size(), size)
	}
}
