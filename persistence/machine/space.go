package machine

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"nactor/internal/sys/files"
)

// ErrNoRoom means that a restore was given up for lack of disk space. The database is unchanged.
var ErrNoRoom = errors.New("no room for the new database")

// StoredSnapshot is a complete snapshot on disk.
type StoredSnapshot struct {
	raft.SnapshotMeta
	path string
}

// StoredSnapshots returns the readable snapshots of a data directory, the newest first. Unlike raft's
// snapshot store, it writes nothing there.
func StoredSnapshots(dir string) (list []StoredSnapshot) {
	base := filepath.Join(dir, SnapshotDir, "snapshots")
	entries, _ := os.ReadDir(base) // a standalone server has none
	for _, e := range entries {
		s := StoredSnapshot{path: filepath.Join(base, e.Name())}
		text, err := os.ReadFile(filepath.Join(s.path, "meta.json"))
		if err == nil && !strings.HasSuffix(s.path, ".tmp") && json.Unmarshal(text, &s.SnapshotMeta) == nil {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b StoredSnapshot) int { return cmp.Or(cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID)) })
	return list
}

// Remove deletes the snapshot. If it is interrupted, the next start finishes it.
func (s StoredSnapshot) Remove() error {
	if err := files.Rename(s.path, s.path+".tmp"); err != nil {
		return err
	}
	return os.RemoveAll(s.path + ".tmp")
}

// UsedBytes returns an upper bound for the size of a snapshot. The file may be far larger: it never shrinks.
func (m *Machine) UsedBytes() (n int64, err error) {
	err = m.View(func(tx *bbolt.Tx) error {
		stats := tx.DB().Stats() // its FreeAlloc is zero until the first write
		freePages := int64(stats.FreePageN + stats.PendingPageN)
		n = tx.Size() - freePages*int64(tx.DB().Info().PageSize)
		return nil
	})
	return n, err
}
