package database

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/sys/files"
)

// tableVersions has a value for each of Nacos's tables that changes when the table is replaced. On
// PostgreSQL it also lists the primary keys of the configs and their history.
type tableVersions map[string]string

const primaryKeyOf = "primary key of "

func isPrimaryKey(name string) bool { return strings.HasPrefix(name, primaryKeyOf) }

func (v tableVersions) String() string { return fmt.Sprint(map[string]string(v)) } // sorted

func (q session) readTableVersions() (tableVersions, error) {
	names := "'" + strings.Join(tableNames(), "', '") + "'"
	query := "SELECT LOWER(table_name), create_time, 0 FROM information_schema.tables " +
		"WHERE table_schema = DATABASE() AND table_name IN (" + names + ")"
	if q.platform == PostgreSQL {
		query = "SELECT relname, concat(oid, '/', relfilenode, '/', relowner, '/', relacl), " + // a dump grants access last
			"(SELECT COUNT(*) FROM pg_index WHERE indrelid = c.oid AND indisprimary) " +
			"FROM pg_class c WHERE oid = ANY (ARRAY(SELECT to_regclass(unnest(ARRAY[" + names + "]))::oid))"
	}
	all := tableVersions{}
	return all, q.each(func(rows cursor) error {
		var table, version string
		var keys int
		err := rows.Scan(&table, &version, &keys)
		all[table] = version
		if keys > 0 && (table == mainTable.name || table == historyTable) {
			all[primaryKeyOf+table] = ""
		}
		return err
	}, query)
}

var errReplaced = &dbError{restoring, errors.New("the tables of the database are being replaced")}

// checkTables fails if the tables are not those that have been compared with the local copy. They may
// still be empty, and a new row would collide with those of the dump.
func (q session) checkTables() error {
	now, err := q.readTableVersions()
	if version := now.String(); err == nil && !slices.Contains(q.versions, version) {
		q.unknownTables.Store(&version)
		return errReplaced
	}
	return err
}

// replaced reports whether m, which may be nil, has other tables than the local copy was made from.
func (s *Store) replaced(m *primary) bool {
	return m != nil && m.tableVersions != nil && len(s.watch.versions) > 0 && !slices.Contains(s.watch.versions, m.tableVersions.String())
}

// tableReplaced is like replaced, for one table.
func (s *Store) tableReplaced(m *primary, table string) bool {
	return m.tableVersions[table] != s.watch.schema.Tables[table] && s.replaced(m)
}

// inspect reads a server's schema, and resets the feed to the end of its history. With an error it
// returns what it has found so far.
func (s *Store) inspect(ctx context.Context, server *server, why trigger) (*primary, error) {
	if old := s.primary.Load(); why == routine && old != nil && old.server == server && s.Health() == nil && old.unknownTables.Load() == nil {
		m := new(*old) // watchTables has found the schema unchanged
		return m, m.query(ctx, longTimeout, s.inspectRows)
	}
	m := &primary{server: server}
	return m, m.run(ctx, longTimeout, func(q session) (err error) {
		if why == startup {
			if err := s.createTables(q); err != nil {
				return err
			}
		}
		if err := m.readCatalog(q, s.watch.schema.Tables); err != nil {
			return err
		}
		m.versions = s.watch.versions
		for _, version := range []*string{server.unknownTables.Swap(nil), new(m.tableVersions.String())} {
			if version != nil && !slices.Contains(m.versions, *version) {
				m.versions = appendLimited(m.versions, *version, maxMachines) // each machine behind a proxy has its own
			}
		}
		if missing := slices.DeleteFunc(missingTables(m.columns), isOptional); len(missing) > 0 {
			return &dbError{restoring, fmt.Errorf("the database is incomplete: the tables %s are missing, or the user has no privileges "+
				"on them; finish its restore, or for a new installation empty it and remove %s", strings.Join(missing, ", "), s.opt.CopyDir)}
		}
		if !s.watch.hold.blocked && s.repairColumns(q) {
			return errReplaced // inspect it again
		}
		if err := m.detectFeatures(q); err != nil {
			return err
		}
		if err := s.inspectRows(q); err != nil {
			return err
		}
		_, hasKey := m.tableVersions[primaryKeyOf+mainTable.name]
		if m.platform == PostgreSQL && !hasKey && len(s.watch.feed.seen) == 0 && !s.copyComplete() {
			return q.checkRestoreFinished()
		}
		return nil
	})
}

// checkRestoreFinished looks for a unique index on PostgreSQL's config_info. A dump adds indexes and keys
// after all rows, and some installations have no primary keys.
func (q session) checkRestoreFinished() error {
	indexes, err := q.queryInt("SELECT COUNT(*) FROM pg_index WHERE indrelid = 'config_info'::regclass AND indisunique")
	if err == nil && indexes == 0 {
		return &dbError{restoring, errors.New("the database is incomplete: config_info has no primary key or unique index; " +
			"finish its restore, or add one")}
	}
	return err
}

// inspectRows is the part of inspect that does not read the catalog.
func (s *Store) inspectRows(q session) (err error) {
	if q.layout, err = q.detectLayout(q.columns); err != nil {
		return err
	}
	q.publicOnly = s.opt.PublicOnly
	feed, err := s.watch.feed.restart(q)
	if err == nil {
		s.watch.feed = feed
	}
	return err
}

// detectFeatures adapts to the server's version and settings.
func (m *primary) detectFeatures(q session) error {
	// Compute the MD5 instead of trusting the column, since the content may have been edited by
	// hand. MySQL 9.6 no longer has MD5(), so fall back to the column there.
	m.md5Expr = "MD5(content)"
	if _, err := q.queryInt("SELECT LENGTH(MD5(''))"); err != nil {
		m.md5Expr = "COALESCE(md5, '')"
	}
	query := "SELECT COUNT(*) FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0] " +
		"WHERE indrelid = 'his_config_info'::regclass AND attname = 'gmt_modified' AND indisvalid AND indpred IS NULL"
	if m.platform == MySQL {
		statements, err := q.queryInt("SELECT @@log_bin AND @@binlog_format = 'STATEMENT'")
		if err != nil && !fromServer(err) {
			return err
		}
		if statements == 1 { // it cannot log writes at READ COMMITTED as statements
			m.minIsolation = sql.LevelRepeatableRead
		}
		query = "SELECT COUNT(*) FROM information_schema.statistics WHERE table_schema = DATABASE() " +
			"AND table_name = 'his_config_info' AND column_name = 'gmt_modified' AND seq_in_index = 1"
	}
	indexes, err := q.queryInt(query)
	m.historyTimeIndexed = indexes > 0
	if fromServer(err) { // a proxy may hide the catalog
		return nil
	}
	return err
}

// schemaRecord is what the local copy records about the tables that it was made from. The copy of
// 0.3.0 has none.
type schemaRecord struct {
	Server string        `json:"server"`
	Tables tableVersions `json:"tables"`
	Seen   []string      `json:"seen"`           // all tables that ever existed
	Loss   loss          `json:"loss,omitempty"` // of the configs that the copy keeps although their rows are gone
	ID     string        `json:"id,omitempty"`   // the last one that the database had; see identity.go
}

func (s *Store) schemaFile() string { return filepath.Join(s.opt.CopyDir, "tables.json") }

func (s *Store) readSchema() {
	data, err := os.ReadFile(s.schemaFile())
	var r schemaRecord
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	switch {
	case err == nil:
		s.watch.schema, s.watch.versions = r, []string{r.Tables.String()}
	case !errors.Is(err, fs.ErrNotExist):
		s.opt.Logger.Warn("the list of the database's tables is unusable and will be rebuilt", "file", s.schemaFile(), "err", err)
	}
}

// adopt makes m the server in use, and records its tables.
func (s *Store) adopt(m *primary, cause loss) error {
	old := s.watch.schema
	r := schemaRecord{m.name, m.tableVersions, slices.AppendSeq(slices.Clone(old.Seen), maps.Keys(m.tableVersions)), cause, cmp.Or(s.identity.current(), old.ID)}
	slices.Sort(r.Seen)
	r.Seen = slices.Compact(r.Seen)
	if r.Server != old.Server || r.Loss != old.Loss || r.ID != old.ID || !maps.Equal(r.Tables, old.Tables) {
		data, err := json.Marshal(r)
		if err == nil {
			err = files.WriteAtomic(s.schemaFile(), data, 0o600)
		}
		if err != nil {
			return fmt.Errorf("write the list of the database's tables: %w", err)
		}
	}
	if !s.watch.adopted || !maps.Equal(r.Tables, old.Tables) {
		s.warnOfMissingTables(m.columns)
	}
	s.watch.schema, s.watch.versions, s.watch.adopted = r, m.versions, true
	s.primary.Store(m)
	return nil
}

// sameDatabase reports whether the local copy is known to come from one of the configured servers.
func (s *Store) sameDatabase() bool {
	return slices.ContainsFunc(s.servers, func(db *server) bool { return db.name == s.watch.schema.Server })
}

// otherDatabase reports whether the local copy is known to come from none of the configured servers.
func (s *Store) otherDatabase() bool { return s.watch.schema.Server != "" && !s.sameDatabase() }

// rejectUnknownDatabase makes it a permanent error that a database is incomplete, if the local copy
// comes from another one. That is a wrong db.url rather than a restore.
func (s *Store) rejectUnknownDatabase(err error) error {
	if classify(err).kind != restoring || errors.Is(err, errReplaced) || !s.otherDatabase() {
		return err
	}
	return &dbError{permanent, fmt.Errorf("%w; the local copy is from %s: check db.url", classify(err), s.watch.schema.Server)}
}

// rejectIfEmpty rejects a database with no configs and no history, if the local copy has configs that
// may be from another one. Clients would lose them all.
func (s *Store) rejectIfEmpty(m *primary, d *difference) error {
	if !d.empty || d.configs == 0 || s.sameDatabase() {
		return nil
	}
	return abortError{fmt.Errorf("%s is empty, but the local copy has %d configs: check db.url, "+
		"restore it from a backup, or remove %s to start empty", m.name, d.configs, s.opt.CopyDir)}
}
