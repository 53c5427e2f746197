package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// server is one of the servers that the database may be on.
type server struct {
	*sql.DB
	platform Platform
	name     string         // for people
	zone     *time.Location // of the times in the tables
}

// How long the database may take.
const (
	answerTime = 3 * time.Second  // while a client waits; as in Nacos
	longTime   = 30 * time.Second // for anything else, such as making tables and checksums
)

// newServer reads a data source name. It does not connect.
func newServer(o *Options, dsn string) (*server, error) {
	open, known := map[Platform]func(*Options, string) (*server, error){MySQL: newMySQL, PostgreSQL: newPostgreSQL}[o.Platform]
	if !known {
		return nil, fmt.Errorf("%q is no platform: it is %s or %s", o.Platform, MySQL, PostgreSQL)
	}
	s, err := open(o, dsn)
	if err != nil {
		return nil, err
	}
	s.SetMaxOpenConns(o.MaxOpen)
	s.SetMaxIdleConns(o.MaxIdle)
	s.SetConnMaxIdleTime(o.IdleTime)
	s.SetConnMaxLifetime(o.LifeTime)
	return s, nil
}

// newMySQL has the driver take times as if they were UTC: [server.column] and [server.time] know the zone that
// the tables are in.
func newMySQL(o *Options, dsn string) (*server, error) {
	c, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	if err := takeParams(c); err != nil {
		return nil, err
	}
	s := &server{platform: MySQL, name: c.Addr + "/" + c.DBName, zone: c.Loc}
	c.Loc, c.ParseTime, c.ClientFoundRows, c.InterpolateParams, c.MaxAllowedPacket = time.UTC, true, true, true, 0
	c.Logger = &mysql.NopLogger{} // what it logs is returned as an error too
	c.Timeout, c.ReadTimeout, c.WriteTimeout = o.ConnectTimeout, longTime, longTime
	// What does not fit is refused, not cut off; nobody waits for a row longer than for an answer.
	c.Params["sql_mode"], c.Params["innodb_lock_wait_timeout"] = "'STRICT_TRANS_TABLES'", fmt.Sprint(int(o.QueryTimeout.Seconds()))
	if err := c.Apply(mysql.Charset("utf8mb4", "")); err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	s.DB = sql.OpenDB(connector)
	return s, nil
}

func newPostgreSQL(o *Options, dsn string) (*server, error) {
	c, err := pgx.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	s := &server{platform: PostgreSQL, name: fmt.Sprintf("%s:%d/%s", c.Host, c.Port, c.Database), zone: time.Local}
	for name, value := range c.RuntimeParams {
		if strings.EqualFold(name, "timezone") {
			if s.zone, err = time.LoadLocation(value); err != nil {
				return nil, err
			}
			delete(c.RuntimeParams, name)
		}
	}
	c.ConnectTimeout = o.ConnectTimeout
	// Prepared statements are lost behind a pooler such as PgBouncer, which gives each transaction another connection.
	// Without them the zone of the session matters: it is that of the times that we give.
	c.DefaultQueryExecMode, c.RuntimeParams["timezone"] = pgx.QueryExecModeExec, "UTC"
	s.DB = stdlib.OpenDB(*c)
	return s, nil
}

// column returns a time in Unix ms as it is stored: the time of day in the zone of the tables. Fractions of a
// second are left out, as columns of MySQL have none and some versions round up.
func (s *server) column(ms int64) time.Time {
	t := time.UnixMilli(ms).In(s.zone)
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, time.UTC)
}

// time is the reverse of column. A row without a time is as old as can be.
func (s *server) time(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), s.zone).UnixMilli()
}

// writable returns why the server cannot be written to.
func (s *server) writable(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	query := "SELECT @@global.read_only, @@global.innodb_read_only"
	if s.platform == PostgreSQL {
		query = "SELECT current_setting('transaction_read_only'), '0'"
	}
	var settings [2]string
	if err := s.QueryRowContext(ctx, query).Scan(&settings[0], &settings[1]); err != nil {
		return err
	}
	if !off(settings[0]) || !off(settings[1]) {
		return errors.New("it is read-only")
	}
	return nil
}

// off reports whether a setting is off. MariaDB 12 has words for it, and several for on.
func off(setting string) bool { return setting == "0" || strings.EqualFold(setting, "off") }

// choose returns the first server that can be written to.
func (s *Store) choose(ctx context.Context) (*server, error) {
	var all error
	for _, candidate := range s.servers {
		err := candidate.writable(ctx, s.opt.QueryTimeout)
		if err == nil {
			return candidate, nil
		}
		err = fmt.Errorf("%s: %w", candidate.name, explain(err))
		if all != nil {
			err = fmt.Errorf("%w; %w", all, err)
		}
		all = err
	}
	return nil, all
}
