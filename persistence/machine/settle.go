package machine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/persistence/entries"
	"nactor/persistence/file"
)

const (
	SnapshotDir   = "raft" // raft makes "snapshots" in it
	damagedDir    = "damaged"
	keepSnapshots = 2
)

// OpenSnapshots returns the snapshots beside the database, all of them whole.
func (m *Machine) OpenSnapshots(logger hclog.Logger) (raft.SnapshotStore, error) {
	dir := filepath.Join(m.Dir, SnapshotDir)
	if err := file.MakeDir(dir); err != nil {
		return nil, err
	}
	s, err := raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, logger)
	if err == nil {
		err = m.verifySnapshots(s)
	}
	return s, err
}

// verifySnapshots reads every snapshot once, and moves aside what is not whole, and what a
// crash left half done: raft trusts what it lists, and sends it to others.
func (m *Machine) verifySnapshots(s raft.SnapshotStore) error {
	base := filepath.Join(m.Dir, SnapshotDir, "snapshots")
	list, err := os.ReadDir(base)
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	for _, d := range list {
		path := filepath.Join(base, d.Name())
		if strings.HasSuffix(d.Name(), ".tmp") {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("remove a half-written snapshot: %w", err)
			}
			continue
		}
		err := verifySnapshot(s, d.Name())
		if errors.Is(err, file.ErrNewer) {
			return err
		}
		if err == nil {
			continue
		}
		aside := filepath.Join(m.Dir, SnapshotDir, damagedDir)
		m.Logger.Error("a snapshot is damaged and moved aside", "snapshot", path, "to", aside, "err", err)
		if err := errors.Join(os.MkdirAll(aside, 0o700), os.RemoveAll(filepath.Join(aside, d.Name())), os.Rename(path, filepath.Join(aside, d.Name()))); err != nil {
			return fmt.Errorf("move a damaged snapshot aside: %w", err)
		}
		m.damaged = true
	}
	return nil
}

func verifySnapshot(s raft.SnapshotStore, id string) (err error) {
	_, in, err := s.Open(id) // checks its sum over all
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	_, _, err = readSnapshot(in, func(_, _, _ []byte) error { return nil })
	return err
}

// ExpectShortLog tells [Machine.Settle] that the log may have lost its last entries.
func (m *Machine) ExpectShortLog() { m.damaged = true }

// Settle checks that database, log and snapshots belong together, and mends what can be
// mended: each is synced by itself, so a crash may leave one behind another. It tells
// whether raft has to restore the newest snapshot.
func (m *Machine) Settle(logs raft.LogStore, snapshots raft.SnapshotStore, peers raft.Transport) (restore bool, err error) {
	first, err := logs.FirstIndex()
	if err != nil {
		return false, err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return false, err
	}
	newest, within, err := newestSnapshot(snapshots)
	if err != nil {
		return false, err
	}
	at := m.index.Load()
	if at > max(last, newest) && !m.damaged {
		return false, fmt.Errorf("%w in part: the database has entry %d, the log and the snapshots end at %d", file.ErrLost, at, max(last, newest))
	}
	if covered := first <= newest+1 && at <= max(last, newest); !covered {
		// The log begins behind the newest snapshot that is whole, or ends before the database.
		// The database may have what is missing; then it makes a snapshot.
		if at+1 < first || at == 0 {
			return false, file.Damaged("the log begins at entry %d, the database ends at %d, and no snapshot that is whole has what is between", first, at)
		}
		if newest, err = m.snapshotTo(snapshots, peers); err != nil {
			return false, err
		}
		m.Logger.Warn("a snapshot was made of the database, since the log and the snapshots lacked entries", "index", newest)
		within = newest
	}
	if last != 0 && last < newest { // a crash after a snapshot came from the leader
		if err := logs.DeleteRange(first, last); err != nil {
			return false, err
		}
	}
	return at < within, nil
}

// newestSnapshot returns up to which entry the newest snapshot is, and the last that
// changed something. 0: there is none.
func newestSnapshot(s raft.SnapshotStore) (index, within uint64, err error) {
	list, err := s.List()
	if err != nil || len(list) == 0 {
		return 0, 0, err
	}
	_, in, err := s.Open(list[0].ID)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	within, err = snapshotApplied(in)
	return list[0].Index, within, err
}

// snapshotTo makes a snapshot of the database.
func (m *Machine) snapshotTo(to raft.SnapshotStore, peers raft.Transport) (index uint64, err error) {
	err = m.View(func(tx *bbolt.Tx) error {
		at, err := readApplied(tx)
		if err != nil {
			return err
		}
		v := tx.Bucket(file.BucketSettings).Get(file.KeyConfiguration)
		if v == nil {
			return file.Damaged("no snapshot is whole, and the database does not know the members")
		}
		b, err := file.Unseal(file.BucketSettings, file.KeyConfiguration, v)
		if err != nil || len(b) < 8 {
			return file.Damaged("record %s/%s is not whole: %w", file.BucketSettings, file.KeyConfiguration, err)
		}
		c, err := entries.DecodeConfiguration(b[8:])
		if err != nil {
			return file.Damaged("record %s/%s: %w", file.BucketSettings, file.KeyConfiguration, err)
		}
		sink, err := to.Create(1, at.index, at.term, c, binary.BigEndian.Uint64(b), peers)
		if err != nil {
			return fmt.Errorf("make a snapshot: %w", err)
		}
		if err := writeSnapshot(tx, sink); err != nil {
			return errors.Join(fmt.Errorf("make a snapshot: %w", err), sink.Cancel())
		}
		index = at.index
		return sink.Close()
	})
	return index, err
}
