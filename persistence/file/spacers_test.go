package file

import (
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func TestCommitDoesNotRewriteLargeRecords(t *testing.T) {
	const large = 256 << 10
	for _, keys := range [][2]string{
		{"raft/applied", "history/"}, {"revision/service/1", "history/"}, {"document/a", "config/"}, {"document/a", "history/"},
	} {
		hot, prefix := keys[0], keys[1]
		dir := t.TempDir()
		if err := create(dir); err != nil {
			t.Fatal(err)
		}
		db, err := OpenWith(filepath.Join(dir, DatabaseFile), &bbolt.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		// write returns the bytes that its commit allocated.
		write := func(key string, payload []byte) int64 {
			tx, err := db.Begin(true)
			if err != nil {
				t.Fatal(err)
			}
			defer tx.Rollback()
			if _, err := ApplyBatches(tx, []Batch{{Changes: []Change{{BucketSettings, []byte(key), payload}}}}); err != nil {
				t.Fatal(err)
			}
			if err := tx.Commit(); err != nil {
				t.Fatal(err)
			}
			stats := tx.Stats()
			return stats.GetPageAlloc()
		}
		write(hot, []byte("0"))
		for i := range 24 {
			key, payload := fmt.Sprintf("%s%02d", prefix, i), make([]byte, large)
			if i >= 12 { // deletions merge leaves
				key, payload = fmt.Sprintf("%s%02d", prefix, 23-i), nil
			}
			write(key, payload)
			if n := write(hot, []byte("1")); n == 0 || n >= large {
				t.Errorf("step %d: a write of %s took %d bytes", i, hot, n)
			}
		}
	}
}
