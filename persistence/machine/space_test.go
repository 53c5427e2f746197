package machine

import (
	"errors"
	"testing"

	"go.etcd.io/bbolt"
)

func TestUsedBytesShrinksWithTheData(t *testing.T) {
	const size = 4 << 20
	m := newMachine(t, t.TempDir())
	usedAfter := func(change func(*bbolt.Tx) error) int64 {
		t.Helper()
		var db *bbolt.DB
		viewErr := m.View(func(tx *bbolt.Tx) error {
			db = tx.DB()
			return nil
		})
		changeErr := db.Update(change)
		used, err := m.UsedBytes()
		if err := errors.Join(viewErr, changeErr, err); err != nil {
			t.Fatal(err)
		}
		return used
	}
	name := []byte("large")
	full := usedAfter(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket(name)
		if err != nil {
			return err
		}
		return b.Put(name, make([]byte, size))
	})
	empty := usedAfter(func(tx *bbolt.Tx) error { return tx.DeleteBucket(name) })
	if full < size || empty > size/4 {
		t.Errorf("%d bytes are used with a value of %d, and %d without; want them to follow it", full, size, empty)
	}
}
