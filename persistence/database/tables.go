package database

import (
	_ "embed"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"nactor/internal/sys/wake"
)

// The schema of a new database: one statement per table, separated by empty lines. It is that of
// Nacos 2.5.0, which all versions from 1.4 to 3.x can use, but in utf8mb4, with
// [bindingsTable], and with a primary key for every table, which managed databases require.
// On PostgreSQL, Nacos 3.3 requires tenant_id to be NOT NULL, and writes timestamps to tenant_info
// where earlier versions write numbers: text accepts both, and nobody reads them.
// config_info comes last: if it exists, all tables do.
var (
	//go:embed mysql.sql
	mysqlTables string
	//go:embed postgresql.sql
	postgresqlTables string
)

// columns has the columns of all tables that the user can access.
type columns map[column]columnType

type column struct{ table, name string }

type columnType struct {
	name   string // as in information_schema
	length int    // in characters, or 0 if unlimited
	// notNullEmpty is set if it is NOT NULL DEFAULT '' on PostgreSQL.
	notNullEmpty bool
}

// has reports whether a table exists, with the given columns.
func (all columns) has(table string, names ...string) bool {
	for _, name := range names {
		if _, exists := all[column{table, name}]; !exists {
			return false
		}
	}
	for c := range all {
		if c.table == table {
			return true
		}
	}
	return false
}

// optionalTables are the tables without which Nacos still serves configs. If one is missing and
// cannot be created, only changes to it fail.
var optionalTables = []string{"users", "roles", "permissions", "tenant_info", "group_capacity", "tenant_capacity", bindingsTable}

func isOptional(table string) bool { return slices.Contains(optionalTables, table) }

// createTables creates the tables that have never existed. Any other is missing because somebody
// is restoring the database, who would fail to create it.
func (s *Store) createTables(q session) error {
	missing, err := s.tablesToCreate(q)
	if err != nil || len(missing) == 0 {
		return err
	}
	schema, err := q.schemaPrefix()
	if err != nil {
		return fmt.Errorf("find the schema of the tables: %w", err)
	}
	var failed error = &dbError{permanent, errors.New("they exist, but are not accessible")}
	for table, statement := range createStatements(q.platform) {
		if !slices.Contains(missing, table) {
			continue
		}
		_, err := q.conn.ExecContext(q.ctx, strings.Replace(statement, createTable, createTable+schema, 1))
		if fromServer(err) { // another node may be creating it concurrently
			failed = err
		} else if err != nil {
			return err
		}
	}
	all, err := q.readColumns()
	if err != nil {
		return err
	}
	missing = missingTables(all)
	if len(missing) == 0 {
		return nil
	}
	err = fmt.Errorf("the tables %s are missing, or the user has no privileges on them: allow the user to create tables, "+
		"or grant SELECT, INSERT, UPDATE and DELETE on the existing ones: %w", strings.Join(missing, ", "), failed)
	if len(slices.DeleteFunc(missing, isOptional)) > 0 {
		return &dbError{classify(failed).kind, err}
	}
	s.opt.Logger.Warn("cannot create a table", "err", err)
	return nil
}

// tablesToCreate returns the missing tables that no restore is about to create.
func (s *Store) tablesToCreate(q session) ([]string, error) {
	record := s.watch.schema
	if s.otherDatabase() {
		cached, err := s.copy.Load()
		if err != nil || len(cached) > 0 {
			return nil, err
		}
		s.watch.schema, s.watch.versions, record = schemaRecord{}, nil, schemaRecord{} // a new installation
	} else if record.Server == "" && s.copyComplete() { // 0.3.0 has created what it could
		return nil, nil
	}
	var waited columns
	for {
		all, err := q.readColumns()
		if err != nil {
			return nil, err
		}
		for table := range record.Tables {
			if !isPrimaryKey(table) && !all.has(table) {
				return nil, nil
			}
		}
		missing := slices.DeleteFunc(missingTables(all), func(table string) bool { return slices.Contains(record.Seen, table) })
		// A dump creates config_info first, and this node last.
		if !all.has(mainTable.name) || len(missing) == 0 || record.Server != "" {
			return missing, nil
		}
		if !all.has(historyTable) {
			return nil, nil
		}
		if _, err := q.queryInt("SELECT MAX(nid) FROM his_config_info"); err != nil { // locked while it is loaded
			return nil, err
		}
		if maps.Equal(all, waited) || slices.Equal(missing, []string{bindingsTable}) { // a dump has more tables after that
			return missing, nil
		}
		waited = all
		if err := wake.Sleep(q.ctx, s.opt.SettleTime/5); err != nil {
			return nil, err
		}
	}
}

// warnOfMissingTables logs what does not work without the optional tables that are missing.
func (s *Store) warnOfMissingTables(present columns) {
	missing := missingTables(present)
	if len(missing) == 0 {
		return
	}
	limit := "users, namespaces or quotas cannot be changed"
	if slices.Equal(missing, []string{bindingsTable}) {
		limit = "tokens cannot be revoked, and a password change ends the user's tokens"
	}
	s.opt.Logger.Warn(limit+": create the missing tables with the statements in "+string(s.opt.Platform)+".sql",
		"tables", strings.Join(missing, ", "))
}

// schemaPrefix returns the qualifier for new tables. PostgreSQL would create them in the first
// schema of search_path, where they could hide Nacos's tables in a later one.
func (q session) schemaPrefix() (prefix string, err error) {
	if q.platform != PostgreSQL {
		return "", nil
	}
	err = q.each(func(rows cursor) error { return rows.Scan(&prefix) },
		"SELECT relnamespace::regnamespace::text || '.' FROM pg_class WHERE oid = to_regclass('config_info')")
	return prefix, err
}

const createTable = "CREATE TABLE IF NOT EXISTS "

// createStatements yields each table with the statement that creates it.
func createStatements(p Platform) iter.Seq2[string, string] {
	tables := mysqlTables
	if p == PostgreSQL {
		tables = postgresqlTables
	}
	return func(yield func(table, statement string) bool) {
		for statement := range strings.SplitSeq(strings.TrimSpace(tables), "\n\n") {
			table, _, _ := strings.Cut(strings.TrimPrefix(statement, createTable), " ")
			if !yield(table, statement) {
				return
			}
		}
	}
}

// tableNames returns the sorted names of all tables.
var tableNames = sync.OnceValue(func() []string { return slices.Sorted(maps.Keys(maps.Collect(createStatements(MySQL)))) })

// missingTables returns the sorted names of the missing tables.
func missingTables(present columns) []string {
	var unneeded []string
	if present.has(mainTable.name) { // an existing schema needs only the tables of its Nacos version
		unneeded = []string{"config_info_aggr", grayTable.name}
		if present.has(grayTable.name) {
			unneeded = append(unneeded, betaTable.name, tagTable.name)
		}
	}
	return slices.DeleteFunc(slices.Clone(tableNames()), func(table string) bool {
		return present.has(table) || slices.Contains(unneeded, table)
	})
}

// readColumns lists the tables that unqualified, lowercase names refer to.
func (q session) readColumns() (columns, error) {
	query := `SELECT IF(@@lower_case_table_names = 0, table_name, LOWER(table_name)), LOWER(column_name), data_type, character_maximum_length, FALSE
		FROM information_schema.columns WHERE table_schema = DATABASE()`
	if q.platform == PostgreSQL {
		query = `SELECT table_name, column_name, data_type, character_maximum_length,
			is_nullable = 'NO' AND COALESCE(column_default, '') LIKE '%''''%' FROM information_schema.columns
			WHERE (table_schema::text, table_name::text) IN (SELECT nspname::text, relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
				WHERE nspname = ANY (current_schemas(false)) AND pg_table_is_visible(c.oid))`
	}
	all := columns{}
	err := q.each(func(rows cursor) error {
		var c column
		var t columnType
		err := rows.Scan(&c.table, &c.name, &t.name, &t.length, &t.notNullEmpty)
		all[c] = t
		return err
	}, query)
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	return all, nil
}
