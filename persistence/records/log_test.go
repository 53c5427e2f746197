package records

import (
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"nactor/internal/configs"
	"nactor/persistence/file"
)

// testLog is a [Log] backed by one database file.
type testLog struct {
	ConfigWatchers
	*DocumentLog
	db      *bbolt.DB
	writeMu sync.Mutex // held during a write

	// unseen runs once before the next batch. It simulates writes by another node that come earlier
	// in the log.
	unseen func()
}

func open(t *testing.T, dir string) *testLog {
	t.Helper()
	if _, err := file.OpenIdentity(dir, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	db, err := file.Open(filepath.Join(dir, file.DatabaseFile), nil)
	if err != nil {
		t.Fatal(err)
	}
	l := &testLog{db: db}
	l.DocumentLog = NewDocuments(l)
	t.Cleanup(func() { closeLog(t, l) })
	return l
}

func closeLog(t *testing.T, l *testLog) {
	t.Helper()
	if err := l.db.Close(); err != nil {
		t.Fatal(err)
	}
}

func (l *testLog) Submit(b file.Batch, done func(error)) {
	if write := l.unseen; write != nil {
		l.unseen = nil
		write()
	}
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	var results []error
	err := file.Update(l.db, func(tx *bbolt.Tx) (err error) {
		if err := KeepUnknown(tx, b.Changes); err != nil {
			return err
		}
		results, err = file.ApplyBatches(tx, []file.Batch{b})
		return err
	})
	if err = closed(err); err == nil {
		err = results[0]
	}
	var keys []configs.Key
	for _, c := range b.Changes {
		if k, ok := ChangedConfig(c); ok && err == nil {
			keys = append(keys, k)
		}
	}
	l.NotifyConfigs(keys)
	done(err)
}

func (l *testLog) View(f func(*bbolt.Tx) error) error { return closed(l.db.View(f)) }

func closed(err error) error {
	if errors.Is(err, berrors.ErrDatabaseNotOpen) {
		return file.ErrClosed()
	}
	return err
}
