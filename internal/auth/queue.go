package auth

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/timeouts"
)

// Queue lets a [Store] write all waiting changes together. Each write depends on all accounts, so
// concurrent writes, such as those of a restore, would conflict. The zero value is ready to use.
type Queue struct {
	mu      sync.Mutex
	waiting Batch // each change belongs to a running call of Change
	writing bool
}

// Batch is a list of changes that are written together.
type Batch []*queuedChange

type queuedChange struct {
	Change
	ctx       context.Context
	rejection error      // from the latest call of [Batch.Apply]
	done      chan error // capacity 1
}

// WriteFunc stores the result of [Batch.Apply], or returns its error. It may apply a batch again after
// a conflict. If it returns a rejection, it has stored nothing.
type WriteFunc func(context.Context, Batch) error

// Change implements [Store.Change]. All calls must pass the same write.
func (q *Queue) Change(ctx context.Context, c Change, write WriteFunc) error {
	own := &queuedChange{Change: c, ctx: ctx, done: make(chan error, 1)}
	q.mu.Lock()
	q.waiting = append(q.waiting, own)
	if !q.writing {
		q.writing = true
		go q.drain(write) // so that no caller's deadline ends the changes of others
	}
	q.mu.Unlock()
	select {
	case err := <-own.done:
		return err
	case <-ctx.Done():
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waiting = slices.DeleteFunc(q.waiting, func(other *queuedChange) bool { return other == own })
		return errdefs.Unavailable("the change was not written in time: %w; it may still take effect", ctx.Err())
	}
}

// drain writes batches until no change waits.
func (q *Queue) drain(write WriteFunc) {
	for {
		q.mu.Lock()
		batch := q.waiting
		q.waiting, q.writing = nil, len(batch) > 0
		q.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		batch.write(write)
	}
}

// write writes the batch, and reports the outcome to each change.
func (b Batch) write(write WriteFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	err := write(ctx, b)
	for i, c := range b {
		switch {
		case err == nil || errors.Is(err, errAllRejected):
			c.done <- c.rejection
		case errdefs.IsRejection(err) && len(b) > 1: // the store does not say which change it cannot hold
			b[i : i+1].write(write)
		default:
			c.done <- err
		}
	}
}

// errAllRejected means that each change of a batch has an error of its own.
var errAllRejected = errors.New("all changes were rejected")

// Apply returns the tables after those changes that apply accepts, or an error if it accepts none.
// apply is [Tables.With], with any rules of the store.
func (b Batch) Apply(t Tables, apply func(Tables, Change) (Tables, error)) (Tables, error) {
	err := errAllRejected
	for _, c := range b {
		// After a pause of the process, the timer of ctx may not have fired yet.
		deadline, limited := c.ctx.Deadline()
		if c.ctx.Err() != nil || (limited && time.Now().After(deadline)) {
			c.rejection = errdefs.Unavailable("the change could not be written in time; nothing was changed, try again")
			continue
		}
		var next Tables
		next, c.rejection = apply(t, c.Change)
		if c.rejection == nil {
			t, err = next, nil
		}
	}
	return t, err
}
