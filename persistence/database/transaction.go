package database

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"nactor/internal/naming"
)

// master is the server that is used, and what is known of its tables.
type master struct {
	*server
	columns columns
	generation
	sum string // the expression for the MD5 sum of a text
}

var errNotReached = errors.New("the database was not reached yet")

// connected returns the server to use.
func (s *Store) connected() (*master, error) {
	if m := s.master.Load(); m != nil {
		return m, nil
	}
	if err := s.Health(); err != nil {
		return nil, err
	}
	return nil, errNotReached
}

// query runs queries that belong together.
func (s *Store) query(ctx context.Context, within time.Duration, queries func(session) error) error {
	m, err := s.connected()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return queries(session{ctx, m, m})
}

// maxAttempts bounds how often a change is computed again because another transaction was faster.
const maxAttempts = 32

// maxTaken bounds how many of these attempts may fail on a duplicate name. If another transaction was faster, the next attempt
// finds its row. If the database ignores case, every attempt fails, and the caller must hear why before its time is over.
const maxTaken = 6

// change changes the database in one transaction. compute is called again when another transaction was faster; a
// [refusal] of it is returned as it is. Other errors: kind [naming.KindRejected] for what the tables cannot
// hold, [naming.KindUnavailable] for all else, also when it is not done within a time.
func (s *Store) change(ctx context.Context, within time.Duration, level sql.IsolationLevel, compute func(session) error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for n, duplicates := 1, 0; ; n++ {
		m, err := s.connected()
		if err == nil {
			err = m.attempt(ctx, level, compute)
		}
		if err == nil {
			return nil
		}
		if r := (refusal{}); errors.As(err, &r) {
			return r.error
		}
		p := explain(err)
		if p.kind == taken {
			duplicates++
		}
		switch {
		case p.kind == unfit, duplicates == maxTaken:
			return naming.Rejected("the tables of the database cannot hold this: %w", p)
		case p.kind != conflict && p.kind != taken || n == maxAttempts || ctx.Err() != nil:
			return naming.Unavailable("the database cannot be changed now: %w; nothing was changed, try again later", p)
		}
	}
}

func (m *master) attempt(ctx context.Context, level sql.IsolationLevel, compute func(session) error) error {
	tx, err := m.BeginTx(ctx, &sql.TxOptions{Isolation: level})
	if err != nil {
		return err
	}
	if err := compute(session{ctx, m, tx}); err != nil {
		_ = tx.Rollback() // a server that does not hear of it rolls back all the same
		return err
	}
	committed := make(chan error, 1)
	go func() { committed <- tx.Commit() }() // the driver for MySQL waits longer than ctx, for [longTime]
	select {
	case err = <-committed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil && explain(err).kind == away {
		return refusal{naming.Unavailable("the database has not said whether it has written the change: %w; it may still take effect", err)}
	}
	return err
}
