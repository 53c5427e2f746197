package database

import (
	"context"
	"fmt"
	"maps"
	"time"
)

// MySQL's information_schema can take seconds, so clients wait for it only if rows are missing that a
// restore would explain. Otherwise the tables are checked in the background. PostgreSQL's check is cheap.

// maxCatalogReads limits how often readCatalog tries.
const maxCatalogReads = 3

// readCatalog reads m's tables and columns. While ALTER TABLE or OPTIMIZE TABLE swaps a table, MariaDB's
// catalog omits it, which would look like a restore.
func (m *primary) readCatalog(q session, known tableVersions) (err error) {
	for range maxCatalogReads {
		if m.tableVersions, err = q.readTableVersions(); err != nil {
			return fmt.Errorf("list the tables: %w", err)
		}
		if m.columns, err = q.readColumns(); err != nil {
			return err
		}
		if m.platform == PostgreSQL || !q.catalogOmits(known) {
			break
		}
	}
	return nil
}

// catalogOmits reports whether one of the tables exists although the catalog lacked it.
func (q session) catalogOmits(tables tableVersions) bool {
	for _, table := range tableNames() {
		_, expected := tables[table]
		_, listed := q.tableVersions[table]
		complete := listed && q.columns.has(table)
		if !expected || complete {
			continue
		}
		if _, err := q.queryInt("SELECT 1 FROM " + table + " LIMIT 0"); err == nil { // it waits for the swap
			return true
		}
	}
	return false
}

// checkTablesIf is checkTables for queries that a client may wait for.
func (q session) checkTablesIf(suspect bool) error {
	if suspect || q.platform == PostgreSQL {
		return q.checkTables()
	}
	return nil
}

// lastRows has the highest ids of config_info and of the history. A restore loads those rows last.
type lastRows struct{ id, nid int64 }

// hasLastRows reports whether the rows of [server.lastRows] are known to exist, or to have been deleted
// with a history entry.
func (q session) hasLastRows() (bool, error) {
	last := q.lastRows.Load()
	if last == nil || q.platform == PostgreSQL {
		return false, nil
	}
	n, err := q.queryInt("SELECT (? = 0 OR EXISTS (SELECT 1 FROM his_config_info WHERE nid = ?)) AND (? = 0 OR "+
		"EXISTS (SELECT 1 FROM config_info WHERE id = ?) OR EXISTS (SELECT 1 FROM his_config_info WHERE nid > ? AND op_type = 'D'))",
		last.nid, last.nid, last.id, last.id, last.nid)
	return n == 1, err
}

// advanceLastRows updates [server.lastRows] if they still exist, and otherwise leaves that to watchTables.
func (w *watch) advanceLastRows(q session) error {
	intact, err := q.hasLastRows()
	if err != nil || q.platform == PostgreSQL {
		return err
	}
	return q.each(func(rows cursor) error {
		w.lastRows = &lastRows{}
		err := rows.Scan(&w.lastRows.id, &w.lastRows.nid)
		if err == nil && (intact || q.lastRows.Load() == nil) {
			q.lastRows.Store(w.lastRows)
		}
		return err
	}, "SELECT (SELECT MAX(id) FROM config_info), (SELECT MAX(nid) FROM his_config_info)")
}

// watchTables starts a check of the tables, unless one is running, and waits for it only briefly. It
// reports other tables in [server.unknownTables].
func (s *Store) watchTables(ctx context.Context, m *primary) {
	w := &s.watch
	if !w.checking.TryLock() {
		return
	}
	done, verified, unverified := make(chan struct{}), m.lastRows.Load(), w.lastRows
	go func() {
		defer close(done)
		defer w.checking.Unlock()
		err := m.run(ctx, longTimeout, func(q session) error {
			awaitsRepair := s.AccountsProblem() != ""
			if awaitsRepair || time.Since(w.lastColumns) > reconcileInterval { // not every ALTER TABLE changes the version
				w.lastColumns = time.Now()
				if all, err := q.readColumns(); err == nil && !maps.Equal(all, m.columns) {
					m.unknownTables.Store(new(m.tableVersions.String())) // inspect them again
				}
			}
			return q.checkTables()
		})
		if err == nil { // the poll reports an outage
			m.lastRows.CompareAndSwap(verified, unverified)
		}
	}()
	select {
	case <-done:
	case <-time.After(s.opt.QueryTimeout / 30):
	}
}
