package database

import (
	"database/sql"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The schema of a new database: one statement per table, separated by empty lines. It is that of
// Nacos 2.5.0, which all versions from 1.4 to 3.x can use, but in utf8mb4. config_info comes last:
// if it exists, all tables do.
var (
	//go:embed mysql.sql
	mysqlTables string
	//go:embed postgresql.sql
	postgresqlTables string
)

// columns maps the columns of all tables to their maximum length in characters, or 0 if unlimited.
type columns map[column]int

type column struct{ table, name string }

// has reports whether a table exists.
func (all columns) has(table string) bool {
	for c := range all {
		if c.table == table {
			return true
		}
	}
	return false
}

// ensureTables creates any missing tables and returns the columns of all tables.
func (q session) ensureTables() (columns, error) {
	all, err := q.readColumns()
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	statements := q.missingTables(all)
	if len(statements) == 0 {
		return all, nil
	}
	var failed error
	for _, statement := range statements {
		if _, err := q.conn.ExecContext(q.ctx, statement); err != nil { // another node may be creating it concurrently
			failed = err
		}
	}
	if all, err = q.readColumns(); err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	if statements = q.missingTables(all); len(statements) > 0 {
		return nil, &dbError{classify(failed).kind, fmt.Errorf(
			"the tables %s are missing, or the user has no privileges on them: allow the user to create tables, or grant SELECT, INSERT, UPDATE and DELETE on the existing ones: %w",
			strings.Join(slices.Sorted(maps.Keys(statements)), ", "), failed)}
	}
	return all, nil
}

// missingTables returns the CREATE statements of the missing tables, by table name.
func (q session) missingTables(present columns) map[string]string {
	tables := mysqlTables
	if q.platform == PostgreSQL {
		tables = postgresqlTables
	}
	statements := map[string]string{}
	for statement := range strings.SplitSeq(strings.TrimSpace(tables), "\n\n") {
		table, _, _ := strings.Cut(strings.TrimPrefix(statement, "CREATE TABLE IF NOT EXISTS "), " ")
		statements[table] = statement
	}
	if present.has(mainTable.name) { // an existing schema: add only tables that its Nacos version needs
		delete(statements, "config_info_aggr")
		delete(statements, grayTable.name)
		if present.has(grayTable.name) {
			delete(statements, betaTable.name)
			delete(statements, tagTable.name)
		}
	}
	for c := range present {
		delete(statements, c.table)
	}
	return statements
}

func (q session) readColumns() (columns, error) {
	schema := "DATABASE()"
	if q.platform == PostgreSQL {
		schema = "CURRENT_SCHEMA()"
	}
	all := columns{}
	return all, q.each(func(rows *sql.Rows) error {
		var c column
		var length sql.NullInt64
		err := rows.Scan(&c.table, &c.name, &length)
		all[c] = int(length.Int64)
		return err
	}, "SELECT table_name, column_name, character_maximum_length FROM information_schema.columns WHERE table_schema = "+schema)
}
