package recovery

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/machine"
	"nactor/persistence/raftlog"
	"nactor/persistence/records"
	"nactor/persistence/standalone"
	"nactor/persistence/storetest"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

var lastWrite = time.Unix(1_700_000_000, 0)

// survivor returns the data directory of a member with one instance in its snapshot, a second in its
// database, and a third only in its log.
func survivor(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	store, err := standalone.Open(standalone.Options{Dir: dir})
	must(t, err)
	storetest.MustCommit(t, store, storetest.Instance(storetest.Key, 0))
	must(t, store.Close())
	id, err := file.Verify(filepath.Join(dir, file.DatabaseFile))
	must(t, err)
	log, err := raftlog.Open(dir, id, nil, func(error) {})
	must(t, err)
	m, err := openMachine(dir, id, false)
	must(t, err)
	must(t, m.Seed(10, 2, raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id.Store), Address: "a:7848"}, {ID: "b", Address: "b:7848"}}}))
	for i := range uint64(2) {
		changes, err := records.Plan([]naming.Record{storetest.Instance(storetest.Key, int(i+1))})
		must(t, err)
		command := entries.Append(nil, entries.Origin{Node: "b", Start: 1, Number: i + 1}, [][]byte{entries.AppendBatch(nil, file.Batch{Changes: changes})})
		e := &raft.Log{Index: 11 + i, Term: 2, Data: command, AppendedAt: lastWrite}
		must(t, log.StoreLog(e))
		if i == 0 {
			m.Apply(e)
		}
	}
	must(t, m.Close(), log.Close())
	return dir
}

// filesOf returns the content of all files below dir.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, path))
		all[path] = string(b)
		return err
	}))
	return all
}

// export exports dir, and returns what was found and the number of instances.
func export(t *testing.T, dir string) (*Found, int, error) {
	t.Helper()
	to := t.TempDir()
	found, err := Export(dir, to)
	if err != nil {
		return nil, 0, err
	}
	store, err := standalone.Open(standalone.Options{Dir: to})
	must(t, err)
	saved, _ := store.Saved(storetest.Key)
	must(t, store.Close())
	return found, len(saved.Instances), nil
}

func TestExport(t *testing.T) {
	for name, tt := range map[string]struct {
		lost              []string
		instances, damage int
		err               error
	}{
		"intact":                     {nil, 3, 0, nil},
		"identity lost":              {[]string{file.IdentityFile}, 3, 0, nil},
		"database lost":              {[]string{file.DatabaseFile}, 3, 1, nil},
		"log lost":                   {[]string{raftlog.File}, 2, 1, nil},
		"database and snapshot lost": {[]string{file.DatabaseFile, machine.SnapshotDir}, 0, 0, file.ErrCorrupt},
		"database and log lost":      {[]string{file.DatabaseFile, raftlog.File}, 0, 0, ErrNoData},
	} {
		t.Run(name, func(t *testing.T) {
			dir := survivor(t)
			for _, name := range tt.lost {
				must(t, os.RemoveAll(filepath.Join(dir, name)))
			}
			before := filesOf(t, dir)
			found, instances, err := export(t, dir)
			if !errors.Is(err, tt.err) || instances != tt.instances || err == nil && len(found.Damage) != tt.damage {
				t.Fatalf("%d instances, %+v, %v", instances, found, err)
			}
			if instances == 3 && (!found.LastChange.Equal(lastWrite) || len(found.Members) != 2 || found.Term != 2 || found.Index != 12) {
				t.Errorf("%+v", found)
			}
			if !maps.Equal(before, filesOf(t, dir)) {
				t.Error("files were changed")
			}
		})
	}
}

func TestAbortedRecoveryChangesNothing(t *testing.T) {
	dir := survivor(t)
	before, errAborted := filesOf(t, dir), errors.New("no")
	if _, err := Recover(dir, Options{Prepare: func(*Found, document.Store) error { return errAborted }}); !errors.Is(err, errAborted) {
		t.Error(err)
	}
	lock, err := file.LockDir(dir)
	must(t, err)
	defer lock.Close()
	if _, err := Recover(dir, Options{}); !errors.Is(err, file.ErrLocked) {
		t.Errorf("a directory in use: %v", err)
	}
	if !maps.Equal(before, filesOf(t, dir)) {
		t.Error("files were changed")
	}
}

// Wherever a recovery stops, the directory is either unchanged or cannot be opened until it is
// finished.
func TestInterruptedRecovery(t *testing.T) {
	t.Cleanup(func() { rename = os.Rename })
	options := Options{Prepare: func(*Found, document.Store) error { return nil }}
	for steps, done := 0, false; !done; steps++ {
		dir, left := survivor(t), steps
		before := filesOf(t, dir)
		rename = func(from, to string) error {
			if left--; left < 0 {
				return errors.New("killed")
			}
			return os.Rename(from, to)
		}
		archiveDir, err := Recover(dir, options)
		rename, done = os.Rename, err == nil
		if !done {
			_, openErr := file.OpenIdentity(dir, nil)
			if staged, _ := exists(dir, workDir, newDir); openErr == nil && steps > 0 && staged {
				t.Errorf("after %d steps a half-replaced store can be opened", steps)
			}
			if archiveDir, err = Finish(dir); steps == 0 {
				if must(t, err); archiveDir != "" || !maps.Equal(before, filesOf(t, dir)) {
					t.Error("files were changed before the commit")
				}
				continue
			}
		}
		must(t, err)
		if !maps.Equal(before, filesOf(t, archiveDir)) {
			t.Errorf("after %d steps the archived files differ from the old ones", steps)
		}
		found, instances, err := export(t, dir)
		must(t, err)
		if instances != 3 || len(found.Damage) > 0 || !slices.Equal(slices.Collect(maps.Keys(found.Members)), []string{found.ID}) || found.Term <= 2 {
			t.Errorf("after %d steps: %d instances, %+v", steps, instances, found)
		}
	}
}
