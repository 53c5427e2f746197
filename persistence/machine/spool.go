package machine

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// spoolFile holds a spooledSnapshot. Raft takes one snapshot at a time.
const spoolFile = file.DatabaseFile + ".spool"

// spooledSnapshot is a snapshot in a temporary file, so that it holds no read transaction.
type spooledSnapshot struct{ f *os.File }

func spool(tx *bbolt.Tx, path string) (raft.FSMSnapshot, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("write a snapshot: %w", err)
	}
	s := spooledSnapshot{f}
	if err = writeSnapshot(tx, f); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		s.Release()
		return nil, fmt.Errorf("write a snapshot: %w", err)
	}
	return s, nil
}

// Persist implements [raft.FSMSnapshot].
func (s spooledSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := io.Copy(sink, s.f); err != nil {
		return errors.Join(fmt.Errorf("write a snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release implements [raft.FSMSnapshot].
func (s spooledSnapshot) Release() {
	// A leftover file is overwritten by the next snapshot.
	_ = s.f.Close()
	_ = os.Remove(s.f.Name())
}
