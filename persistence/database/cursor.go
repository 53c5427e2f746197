package database

import (
	"database/sql"
	"strings"
	"time"
)

// cursor reads the rows of a query result.
type cursor struct{ rows *sql.Rows }

// Scan is [sql.Rows.Scan] with JDBC's tolerance. Schemas that were migrated or edited by hand allow
// values that Nacos's own does not, and one such value must not fail a query: NULL and invalid dates
// become zero values, and invalid UTF-8 becomes U+FFFD. Use [sql.NullString] to detect NULL.
func (c cursor) Scan(dest ...any) error {
	for i, d := range dest {
		switch d := d.(type) {
		case *string:
			dest[i] = scanNullable(d, validUTF8)
		case *sql.NullString:
			dest[i] = scanner(func(src any) error {
				err := d.Scan(src)
				d.String = validUTF8(d.String)
				return err
			})
		case *int:
			dest[i] = scanNullable(d, nil)
		case *int64:
			dest[i] = scanNullable(d, nil)
		case *time.Time:
			dest[i] = scanner(func(src any) error { *d = toTime(src); return nil })
		}
	}
	return c.rows.Scan(dest...)
}

type scanner func(src any) error

func (f scanner) Scan(src any) error { return f(src) }

// scanNullable stores NULL as the zero value. clean, if not nil, is applied to the value.
func scanNullable[T any](dest *T, clean func(T) T) scanner {
	return func(src any) error {
		var v sql.Null[T]
		err := v.Scan(src)
		if *dest = v.V; clean != nil {
			*dest = clean(v.V)
		}
		return err
	}
}

func validUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// toTime converts a timestamp, which MySQL returns as text. It returns the zero time for anything
// else, such as 0000-00-00 or PostgreSQL's infinity.
func toTime(src any) time.Time {
	if t, ok := src.(time.Time); ok {
		return t.UTC()
	}
	var text sql.NullString
	if text.Scan(src) == nil {
		for _, layout := range []string{time.DateTime, time.DateOnly} {
			if t, err := time.Parse(layout, text.String); err == nil {
				return t
			}
		}
	}
	return time.Time{}
}
