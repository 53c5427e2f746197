package database

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// session runs statements on a connection pool or in a transaction. Statements are written with
// MySQL's ? placeholders.
type session struct {
	ctx context.Context // shared by the session's few statements
	*primary
	conn interface {
		QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
		ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	}
}

func (q session) rebind(statement string) string {
	if q.platform != PostgreSQL {
		return statement
	}
	var b strings.Builder
	for i, part := range strings.Split(statement, "?") {
		if i > 0 {
			b.WriteString("$" + strconv.Itoa(i))
		}
		b.WriteString(part)
	}
	return b.String()
}

// each calls scan for each row of a query's result.
func (q session) each(scan func(cursor) error, query string, args ...any) error {
	rows, err := q.conn.QueryContext(q.ctx, q.rebind(query), args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := scan(cursor{rows}); err != nil {
			return fmt.Errorf("read a row: %w", err)
		}
	}
	return rows.Err()
}

// queryInt returns the single value of a query, or 0 if there is none.
func (q session) queryInt(query string, args ...any) (n int64, err error) {
	err = q.each(func(rows cursor) error { return rows.Scan(&n) }, query, args...)
	return n, err
}

// exec runs a statement and returns the number of rows that it matched.
func (q session) exec(statement string, args ...any) (int64, error) {
	result, err := q.conn.ExecContext(q.ctx, q.rebind(statement), args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// field is the value of a column.
type field struct {
	column string
	value  any
}

// argument returns the field's SQL placeholder and its value.
func (f field) argument() (placeholder string, value any) {
	if t, ok := f.value.(dbClockTime); ok {
		return "CONVERT_TZ(?, '+00:00', " + sessionZone + ")", time.Time(t)
	}
	return "?", f.value
}

// insert adds a row.
func (q session) insert(table string, row []field) error {
	names, params, args := make([]string, len(row)), make([]string, len(row)), make([]any, len(row))
	for i, f := range row {
		names[i] = f.column
		params[i], args[i] = f.argument()
	}
	_, err := q.exec(fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", table, strings.Join(names, ", "), strings.Join(params, ", ")), args...)
	return err
}

// update updates the rows that match where, and returns their number.
func (q session) update(table string, row []field, where string, whereArgs ...any) (int64, error) {
	set, args := joinEquals(row, ", ")
	return q.exec(fmt.Sprintf("UPDATE %s SET %s WHERE %s", table, set, where), append(args, whereArgs...)...)
}

// delete deletes the rows that match all given fields.
func (q session) delete(table string, match []field) error {
	where, args := joinEquals(match, " AND ")
	_, err := q.exec("DELETE FROM "+table+" WHERE "+where, args...)
	return err
}

// joinEquals joins fields as "column = ?".
func joinEquals(fields []field, separator string) (text string, args []any) {
	all := make([]string, len(fields))
	for i, f := range fields {
		placeholder, value := f.argument()
		all[i], args = f.column+" = "+placeholder, append(args, value)
	}
	return strings.Join(all, separator), args
}

// placeholders returns n comma-separated placeholders.
func placeholders(n int) string { return strings.TrimSuffix(strings.Repeat("?, ", n), ", ") }
