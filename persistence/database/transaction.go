package database

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"nactor/internal/errdefs"
)

// primary is the server in use, together with its schema.
type primary struct {
	*server
	columns       columns
	tableVersions tableVersions
	versions      []string // of the tables that may be used, including tableVersions
	layout
	md5Expr string // SQL expression for the MD5 of the content
	// minIsolation is the lowest isolation level at which the server accepts writes.
	minIsolation sql.IsolationLevel
	// historyTimeIndexed is set if the history has Nacos's index on gmt_modified.
	historyTimeIndexed bool
}

var errNotConnected = errors.New("not connected to the database yet")

// connected returns the server to use.
func (s *Store) connected() (*primary, error) {
	if m := s.primary.Load(); m != nil {
		return m, nil
	}
	if err := s.Health(); err != nil {
		return nil, err
	}
	return nil, errNotConnected
}

// query runs a group of queries under one timeout, on the primary.
func (s *Store) query(ctx context.Context, timeout time.Duration, queries func(session) error) error {
	m, err := s.connected()
	if err != nil {
		return err
	}
	return m.query(ctx, timeout, queries)
}

// query uses a transaction that begins with a locking read. A proxy that splits reads from writes
// would otherwise send the queries to a replica, which may lack this node's own writes.
func (m *primary) query(ctx context.Context, timeout time.Duration, queries func(session) error) error {
	level := sql.LevelRepeatableRead // PolarDB splits transactions at a lower level
	if m.platform == PostgreSQL {
		level = sql.LevelReadCommitted // an older snapshot would find a reloaded table empty
	}
	return m.run(ctx, timeout, func(q session) error {
		tx, err := m.reads.Load().BeginTx(q.ctx, &sql.TxOptions{Isolation: level})
		if err != nil {
			return err
		}
		q.conn = tx // after an error, the end of q.ctx rolls it back
		if _, err := q.queryInt("SELECT 1 FOR UPDATE"); err != nil {
			return err
		}
		if m.platform == PostgreSQL {
			q.conn = unlockingTx{tx}
			if _, err := q.exec("SAVEPOINT unlocked"); err != nil {
				return err
			}
		}
		if err := queries(q); err != nil {
			return err
		}
		return commit(q.ctx, tx)
	})
}

// unlockingTx releases the table locks of each query before the next. A restore that locks tables in
// another order would deadlock with them, and PostgreSQL may abort either side.
type unlockingTx struct{ *sql.Tx }

func (tx unlockingTx) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	if _, err := tx.ExecContext(ctx, "ROLLBACK TO SAVEPOINT unlocked"); err != nil {
		return nil, err
	}
	return tx.Tx.QueryContext(ctx, query, args...)
}

// run runs a group of statements under one timeout, without a transaction.
func (m *primary) run(ctx context.Context, timeout time.Duration, queries func(session) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return queries(session{ctx, m, m.reads.Load()})
}

// maxAttempts limits the retries of a transaction that conflicts with others.
const maxAttempts = 32

// maxDuplicateKeys limits how many attempts may fail on a duplicate key. After a lost race, the
// next attempt finds the other transaction's row. With a case-insensitive collation every attempt
// fails, and the caller should get that error before its timeout.
const maxDuplicateKeys = 6

// transact runs compute in a transaction, and retries it after a conflict. The error inside an
// [abortError] is returned unchanged. Other errors have kind [errdefs.KindRejected] if the tables
// cannot store the values, and otherwise [errdefs.KindUnavailable], also for a timeout.
func (s *Store) transact(ctx context.Context, timeout time.Duration, level sql.IsolationLevel, compute func(session) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := s.retryConflicts(ctx, level, compute)
	if !errors.Is(err, errReplaced) && !errors.Is(err, errNotConnected) {
		return err
	}
	select { // Run finds out whether that is a restore, or just an ALTER TABLE or a switchover
	case <-s.nextSync(false).done:
		return s.retryConflicts(ctx, level, compute)
	case <-ctx.Done():
		return err
	}
}

// retryConflicts is like transact, but never waits for Run.
func (s *Store) retryConflicts(ctx context.Context, level sql.IsolationLevel, compute func(session) error) error {
	for n, duplicates := 1, 0; ; n++ {
		m, err := s.connected()
		if err == nil {
			err = m.attempt(ctx, level, compute)
		}
		if err == nil {
			return nil
		}
		if r := (abortError{}); errors.As(err, &r) {
			return r.error
		}
		p := classify(err)
		if p.kind == duplicateKey {
			duplicates++
		}
		switch {
		case p.kind == invalidValue, duplicates == maxDuplicateKeys:
			return errdefs.Rejected("the database cannot store this: %w", p)
		case p.kind != conflict && p.kind != duplicateKey || n == maxAttempts || ctx.Err() != nil:
			return errdefs.Unavailable("cannot write to the database: %w; nothing was changed, try again later", p)
		}
	}
}

func (m *primary) attempt(ctx context.Context, level sql.IsolationLevel, compute func(session) error) error {
	tx, err := m.writes.Load().BeginTx(ctx, &sql.TxOptions{Isolation: max(level, m.minIsolation)})
	if err != nil {
		return err
	}
	q := session{ctx, m, tx}
	err = compute(q)
	intact := false
	if err == nil { // last, when the transaction has locked the tables that it uses
		intact, err = q.hasLastRows()
	}
	if err == nil && !intact {
		err = q.checkTables()
	}
	if err != nil {
		_ = tx.Rollback() // the server rolls back anyway if this fails
		return err
	}
	if err = commit(ctx, tx); err != nil && classify(err).kind == unavailable {
		return abortError{errdefs.Unavailable("the database did not confirm the commit: %w; it may still take effect", err)}
	}
	return err
}

func commit(ctx context.Context, tx *sql.Tx) error {
	committed := make(chan error, 1)
	go func() { committed <- tx.Commit() }() // the MySQL driver ignores ctx here and waits for [longTimeout]
	select {
	case err := <-committed:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
