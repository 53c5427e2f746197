//go:build full && linux

package apps

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/listcheck"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

const (
	// visible is how long after its acknowledgment a write must show.
	visible = listcheck.Visible + loadtest.MaxStall
	clock   = "15:04:05.0"
)

// entry is an instance or a config of the fleet, with the writes that say what it must be.
type entry struct {
	kind, name string
	send       func(state string) error
	states     []string // the two between which a writer switches it, if one does
	overridden *entry   // the registration that an override changes

	writing sync.Mutex // keeps a repair from overtaking the writer
	mu      sync.Mutex
	writes  []write
}

type write struct {
	state string
	began time.Time
	acked time.Time // zero until then
}

// update writes the successor of the current state, until that is acknowledged or ctx ends.
func (e *entry) update(ctx context.Context, next func(state string) string) error {
	e.writing.Lock()
	defer e.writing.Unlock()
	var state string
	if len(e.writes) > 0 {
		state = e.writes[len(e.writes)-1].state
	}
	state = next(state)
	e.mu.Lock()
	e.writes = append(e.writes, write{state: state, began: time.Now()})
	e.mu.Unlock()
	if err := retry(ctx, func() error { return e.send(state) }); err != nil {
		return fmt.Errorf("write the %s %s: %w", e.kind, e.name, err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.writes[len(e.writes)-1].acked = time.Now()
	return nil
}

// repeat writes the current state again. An override shows only while its instance is registered.
func (e *entry) repeat(ctx context.Context) error {
	if e.overridden != nil {
		if err := e.overridden.repeat(ctx); err != nil {
			return err
		}
	}
	return e.update(ctx, func(state string) string { return state })
}

func (e *entry) mustSet(t *testing.T, state string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*proctest.Timeout)
	defer cancel()
	must(t, e.update(ctx, func(string) string { return state }))
}

func (e *entry) lastWrite() write {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.writes[len(e.writes)-1]
}

// mismatch is a state that contradicts an acknowledged write.
type mismatch struct {
	entry         *entry
	want          write
	observer, got string
	at            time.Time
}

func (m mismatch) String() string {
	return fmt.Sprintf("at %s, %s has %s as %q, but the %s of %s made it %q",
		m.at.Format(clock), m.observer, m.entry.name, m.got, m.entry.kind, m.want.acked.Format(clock), m.want.state)
}

// compare returns one mismatch, unless got is the state of the last write that was due at a time, or of a later one.
func (e *entry) compare(observer, got string, at time.Time) []mismatch {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, w := range slices.Backward(e.writes) {
		if w.state == got {
			break
		}
		if due := !w.acked.IsZero() && at.Sub(w.acked) > visible; due {
			return []mismatch{{e, w, observer, got, at}}
		}
	}
	return nil
}
