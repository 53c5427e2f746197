package raftlog

import (
	"testing"

	"github.com/hashicorp/raft"

	"nactor/persistence/file"
	"nactor/persistence/file/filetest"
)

// Only a simulation turns fsync off.
func TestLogIsSynced(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, &file.Identity{Store: "a"}, nil, func(err error) { t.Error(err) })
	must(t, err)
	defer func() { must(t, l.Close()) }()
	l.ReplaceFsync(nil) // as a server does
	must(t, l.StoreLog(&raft.Log{Index: 1, Term: 1, Data: []byte("\x01first")}))
	filetest.ExpectSyncs(t, "after a write", l.db)
	must(t, l.DeleteRange(1, 1))
	filetest.ExpectSyncs(t, "after a truncation", l.db)
	filetest.ExpectDurableRename(t, dir, func() { must(t, l.Shrink(0)) })
	filetest.ExpectSyncs(t, "after shrinking", l.db)
}
