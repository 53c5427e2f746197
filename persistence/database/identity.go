package database

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"strings"
	"sync"
	"time"
)

// One database may have many addresses, so nodes compare an ID that it stores. Dumps and replicas have
// the same ID. Its table is none of [tableNames], because a database is complete without it.
const (
	idTable       = "nactor_database"
	idTableLayout = " (slot int NOT NULL PRIMARY KEY, id varchar(16) NOT NULL)"
	idLength      = 12
)

// identity has the ID of the database that the local copy follows. It is safe for concurrent use.
type identity struct {
	mu        sync.Mutex
	id        string    // "" if the database has none
	last      string    // the last ID that was not ""
	changedAt time.Time // when that replaced another
}

func (x *identity) current() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.id
}

func (x *identity) set(id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if id != "" && x.last != "" && id != x.last {
		x.changedAt = time.Now()
	}
	x.id, x.last = id, cmp.Or(id, x.last)
}

// ID returns the ID of the database, or "" if it is unknown. A new ID is withheld until all nodes can
// have followed the restore or switchover that brought it.
func (s *Store) ID() string {
	x := &s.identity
	x.mu.Lock()
	defer x.mu.Unlock()
	if time.Since(x.changedAt) < s.opt.SettleTime {
		return ""
	}
	return x.id
}

// readID reads the ID. A database without the table, or without the privilege to read it, has none.
func (m *primary) readID(ctx context.Context) (id string, err error) {
	if !m.columns.has(idTable) {
		return "", nil
	}
	err = m.query(ctx, longTimeout, func(q session) error {
		return q.each(func(rows cursor) error { return rows.Scan(&id) }, "SELECT id FROM "+idTable+" WHERE slot = 1")
	})
	if fromServer(err) && (classify(err).kind == restoring || classify(err).kind == permanent) {
		return "", nil
	}
	return id, err
}

func (s *Store) refreshID(ctx context.Context, m *primary) error {
	id, err := m.readID(ctx)
	if err == nil {
		s.identity.set(id)
	}
	return err
}

// claim gives the database an ID if it has none, once in each run. No restore may be in progress, whose
// table or row would collide with this one. Of several nodes that try at once, the first one wins.
func (s *Store) claim(ctx context.Context, m *primary, d *difference) error {
	w := &s.watch
	if w.claimed || s.identity.current() != "" {
		w.claimed = true
		return nil
	}
	id := strings.ToLower(rand.Text()[:idLength])
	if w.schema.ID != "" && d.shared > d.foreign { // the same data, moved or restored without the table
		id = w.schema.ID
	}
	var refused error
	err := m.run(ctx, longTimeout, func(q session) error {
		if !m.columns.has(idTable) {
			refused = q.createIDTable()
		}
		if m.columns.has(idTable) {
			refused = q.insert(idTable, []field{{"slot", 1}, {"id", id}})
		}
		if fromServer(refused) { // another node was faster, or the user lacks a privilege
			return nil
		}
		return refused
	})
	if err == nil {
		err = s.refreshID(ctx, m)
	}
	if w.claimed = err == nil; w.claimed && s.identity.current() == "" {
		s.opt.Logger.Info("the database has no ID, so a node on another database is not detected: see docs/database.md", "err", refused)
	}
	return err
}

// createIDTable creates the table, and adds it to the columns if it then exists. The primary must not be in use yet.
func (q session) createIDTable() error {
	schema, err := q.schemaPrefix()
	if err != nil {
		return err
	}
	_, refused := q.exec(createTable + schema + idTable + idTableLayout)
	found, err := q.readColumns()
	if err != nil {
		return err
	}
	maps.DeleteFunc(found, func(c column, _ columnType) bool { return c.table != idTable })
	maps.Copy(found, q.columns)
	q.columns = found
	return refused
}
