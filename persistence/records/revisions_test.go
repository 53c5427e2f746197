package records

import (
	"errors"
	"reflect"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// A write to a service applies only to the revision that it was computed from.
func TestWriteFromStaleRevision(t *testing.T) {
	l := open(t, t.TempDir())
	revision := func(time uint64) *naming.Revision {
		return &naming.Revision{Slot: 7, ID: naming.Version{Time: time, Node: 1}, Floor: 3, Receipts: []naming.Receipt{
			{Command: naming.Version{Time: 4, Node: 2}, OK: true}, {Command: naming.Version{Time: 5, Node: 3}},
		}}
	}
	prepare := func(base, next *naming.Revision) (b file.Batch) {
		batch := []naming.Record{{Kind: naming.RecordRevision, Revision: next, Precondition: &naming.Precondition{Revision: base.Version()}}}
		err := l.View(func(tx *bbolt.Tx) (err error) {
			if b.Changes, err = Plan(batch); err == nil {
				b.Expects, err = Expectations(tx, batch)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	submit := func(what string, b file.Batch, wantErr error, want *naming.Revision) {
		t.Helper()
		l.Submit(b, func(err error) {
			if !errors.Is(err, wantErr) {
				t.Errorf("%s: error %v, want %v", what, err, wantErr)
			}
		})
		stored, err := Revisions(l.View)
		if err != nil || len(stored) != 1 {
			t.Fatalf("%s: %d revisions are stored, want 1: %v", what, len(stored), err)
		}
		if got := stored[0].Revision; !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: stored %+v, want %+v", what, got, want)
		}
	}
	first, second, loser := revision(10), revision(20), revision(30)
	overtaken := prepare(nil, loser)
	submit("the first write", prepare(nil, first), nil, first)
	submit("a concurrent first write", overtaken, file.ErrConflict, first)
	overtaken = prepare(first, loser)
	submit("from the stored revision", prepare(first, second), nil, second)
	submit("overtaken in the log", overtaken, file.ErrConflict, second)
	submit("from an older revision", prepare(first, loser), file.ErrConflict, second)
	submit("from no revision", prepare(nil, loser), file.ErrConflict, second)
	submit("from an unknown revision", prepare(revision(25), loser), file.ErrConflict, second)
}
