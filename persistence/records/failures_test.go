package records

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/persistence/file"
)

// failingLog responds to its first batch with an error, and accepts the others.
type failingLog struct {
	Log
	err       error
	submitted int
}

func (l *failingLog) View(f func(*bbolt.Tx) error) error { return f(nil) }

func (l *failingLog) Submit(_ file.Batch, done func(error)) {
	l.submitted++
	done(l.err)
	l.err = nil
}

func anyChange(*bbolt.Tx) (file.Batch, error) {
	return file.Batch{Changes: []file.Change{newRevision(settingsRevision)}}, nil
}

// A batch whose outcome is unknown is neither acknowledged nor submitted again.
func TestLogFailureReachesCaller(t *testing.T) {
	lost := errdefs.Unavailable("the leader was lost")
	if err := update(t.Context(), t.Context(), &failingLog{err: lost}, anyChange); !errors.Is(err, lost) {
		t.Errorf("a write returns %v, want %v", err, lost)
	}
	if err := Barrier(t.Context(), &failingLog{err: lost}); !errors.Is(err, lost) {
		t.Errorf("a barrier returns %v, want %v", err, lost)
	}
}

// overdueContext is a context whose timer has not fired yet, as right after a pause.
type overdueContext struct{ context.Context }

func (overdueContext) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

func TestOverdueWriteIsNotSubmitted(t *testing.T) {
	l := &failingLog{}
	err := update(overdueContext{t.Context()}, t.Context(), l, anyChange)
	if errdefs.KindOf(err) != errdefs.KindUnavailable || l.submitted != 0 {
		t.Errorf("%d batches were submitted, with error %v; want none, and unavailable", l.submitted, err)
	}
}
