package machine

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/file/filetest"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
)

func batchOf(t *testing.T, all ...naming.Record) file.Batch {
	t.Helper()
	changes, err := records.Plan(all)
	if err != nil {
		t.Fatal(err)
	}
	return file.Batch{Changes: changes}
}

// applyNext applies a command as the next log entry, and returns what the machine reports.
func (m *Machine) applyNext(o entries.Origin, batches ...file.Batch) (reported Applied) {
	m.Changed = func(a Applied) { reported = a }
	m.Apply(&raft.Log{Index: m.AppliedIndex() + 1, Term: 1, Data: encodeCommand(o, batches...)})
	return reported
}

// restoreFrom restores a snapshot of another machine, and returns what the machine reports.
func (m *Machine) restoreFrom(t *testing.T, other *Machine) (reported Applied) {
	t.Helper()
	m.Changed = func(a Applied) { reported = a }
	if err := m.Restore(io.NopCloser(bytes.NewReader(other.persist(t)))); err != nil {
		t.Fatal(err)
	}
	return reported
}

// reopen simulates a restart with other options.
func (m *Machine) reopen(t *testing.T, o Options) *Machine {
	t.Helper()
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	next, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { next.Close() })
	return next
}

// A node resends a command when the leader changes. If the log has both copies, the second must not undo
// what another node has written in between.
func TestResentCommandIsAppliedOnce(t *testing.T) {
	deletion := storetest.Instance(storetest.Key, 1)
	deletion.Delete = true
	register, deregister := batchOf(t, storetest.Instance(storetest.Key, 1)), batchOf(t, deletion)
	first := entries.Origin{Node: "a", Start: 2, Number: 5}
	for when, interrupt := range map[string]func(*Machine) *Machine{
		"at once":         func(m *Machine) *Machine { return m },
		"after a restart": func(m *Machine) *Machine { return m.reopen(t, m.Options) },
		"after a restore": func(m *Machine) *Machine {
			other := newMachine(t, t.TempDir())
			other.restoreFrom(t, m)
			return other
		},
	} {
		m := newMachine(t, t.TempDir())
		m.applyNext(first, register)
		for i, tt := range []struct {
			what   string
			origin entries.Origin
			want   bool
		}{
			{"the same command", first, false},
			{"an earlier command", entries.Origin{Node: "a", Start: 2, Number: 4}, false},
			{"a command of an earlier process", entries.Origin{Node: "a", Start: 1, Number: 9}, false},
			{"the next command", entries.Origin{Node: "a", Start: 2, Number: 6}, true},
			{"a command of the next process", entries.Origin{Node: "a", Start: 3, Number: 1}, true},
		} {
			m.applyNext(entries.Origin{Node: "b", Start: 1, Number: uint64(i + 1)}, deregister)
			m = interrupt(m)
			reported := len(m.applyNext(tt.origin, register).Commands) > 0
			saved, _, err := records.ReadSaved(m.View, storetest.Key)
			if stored := len(saved.Instances) > 0; err != nil || stored != tt.want || reported != tt.want {
				t.Errorf("%s, %s: stored %v, reported %v, error %v; want both %v", tt.what, when, stored, reported, err, tt.want)
			}
		}
	}
}

// A batch that loses its compare-and-set is neither stored nor reported as a change. Its writer learns
// that, even from a snapshot.
func TestConflictIsReported(t *testing.T) {
	m, restored := newMachine(t, t.TempDir()), newMachine(t, t.TempDir())
	winner, loser := batchOf(t, storetest.Instance(storetest.Key, 1)), batchOf(t, storetest.Instance(storetest.Key, 2))
	winner.Expects = []file.Expect{{Bucket: winner.Changes[0].Bucket, Key: winner.Changes[0].Key}} // that it does not exist
	loser.Expects = winner.Expects
	outcome := m.applyNext(entries.Origin{Node: "a", Start: 1, Number: 1}, winner, loser).Commands[0]
	if saved, _, err := records.ReadSaved(m.View, storetest.Key); err != nil || len(saved.Instances) != 1 || len(outcome.Records) != 1 {
		t.Errorf("stored %d instances, reported %d, error %v; want only the winner's", len(saved.Instances), len(outcome.Records), err)
	}
	restored.restoreFrom(t, m)
	fromSnapshot, err := restored.LastOutcome("a")
	if err != nil {
		t.Fatal(err)
	}
	for source, got := range map[string][]error{"log": outcome.Results, "snapshot": fromSnapshot.Results} {
		if len(got) != 2 || got[0] != nil || !errors.Is(got[1], file.ErrConflict) {
			t.Errorf("the results from the %s are %v, want a success and a conflict", source, got)
		}
	}
}

// Readers reload only what a restore reports. That includes the services that the snapshot lacks,
// whichever kind of record they had.
func TestRestoreReportsWhatMayHaveChanged(t *testing.T) {
	want := Applied{Restored: true, Settings: true, Documents: []string{"decision"}}
	services := func(group string) file.Batch {
		key := func(name string) naming.Key {
			k := naming.Key{Namespace: "public", Group: group, Name: name}
			want.Services = append(want.Services, k)
			return k
		}
		return batchOf(t, storetest.Service(key("metadata"), 1), storetest.Instance(key("instance"), 1), storetest.Override(key("override"), 1))
	}
	document := file.Change{Bucket: file.BucketSettings, Key: []byte(records.DocumentPrefix + "decision"), Payload: []byte(`{"version":1}`)}
	leader, behind, kept := newMachine(t, t.TempDir()), newMachine(t, t.TempDir()), services("kept")
	behind.applyNext(entries.Origin{Node: "a", Start: 1, Number: 1}, kept, services("deleted"))
	leader.applyNext(entries.Origin{Node: "a", Start: 1, Number: 1}, kept, services("created"))
	leader.applyNext(entries.Origin{Node: "a", Start: 1, Number: 2}, file.Batch{Changes: []file.Change{document}})
	slices.SortFunc(want.Services, naming.Key.Compare)

	if got := behind.restoreFrom(t, leader); !reflect.DeepEqual(got, want) {
		t.Errorf("the restore reports\n%+v, want\n%+v", got, want)
	}
	if got, want := behind.AppliedIndex(), leader.AppliedIndex(); got != want {
		t.Errorf("the applied index is %d, want the snapshot's %d", got, want)
	}
}

// A restore builds its database without fsync, which must not last.
func TestDatabaseIsSynced(t *testing.T) {
	m := newMachine(t, t.TempDir())
	o := m.Options
	o.NoSync = false
	m = m.reopen(t, o)
	filetest.ExpectSyncs(t, "after opening", m.db.Load())
	other := newMachine(t, t.TempDir())
	filetest.ExpectDurableRename(t, m.Dir, func() { m.restoreFrom(t, other) })
	filetest.ExpectSyncs(t, "after a restore", m.db.Load())
}
