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

// server is one of the configured database servers.
type server struct {
	*sql.DB
	platform Platform
	name     string         // for messages
	zone     *time.Location // of the timestamps in the tables
}

// Timeouts of database operations.
const (
	defaultTimeout = 3 * time.Second  // for operations that a client waits for; same as in Nacos
	longTimeout    = 30 * time.Second // for everything else, such as creating tables and computing checksums
)

// newServer parses a data source name. It does not connect.
func newServer(o *Options, dsn string) (*server, error) {
	open, known := map[Platform]func(*Options, string) (*server, error){MySQL: newMySQL, PostgreSQL: newPostgreSQL}[o.Platform]
	if !known {
		return nil, fmt.Errorf("unknown platform %q: want %s or %s", o.Platform, MySQL, PostgreSQL)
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

// newMySQL makes the driver treat all times as UTC; [server.encodeTime] and [server.decodeTime]
// apply the tables' zone.
func newMySQL(o *Options, dsn string) (*server, error) {
	c, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	if err := applyCustomParams(c); err != nil {
		return nil, err
	}
	s := &server{platform: MySQL, name: c.Addr + "/" + c.DBName, zone: c.Loc}
	c.Loc, c.ParseTime, c.ClientFoundRows, c.InterpolateParams, c.MaxAllowedPacket = time.UTC, true, true, true, 0
	c.Logger = &mysql.NopLogger{} // everything that it logs is also returned as an error
	c.Timeout, c.ReadTimeout, c.WriteTimeout = o.ConnectTimeout, longTimeout, longTimeout
	// Reject values that do not fit instead of truncating them, and limit lock waits to the query
	// timeout.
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
	// Avoid prepared statements: they are lost behind a pooler such as PgBouncer, which gives each
	// transaction a different connection. Without them the session's time zone affects timestamps,
	// so it must be UTC, like the values that are sent.
	c.DefaultQueryExecMode, c.RuntimeParams["timezone"] = pgx.QueryExecModeExec, "UTC"
	s.DB = stdlib.OpenDB(*c)
	return s, nil
}

// encodeTime converts Unix milliseconds to the stored form: the wall clock time in the tables'
// zone. It drops fractions of a second, because MySQL's columns have none and some versions round
// up.
func (s *server) encodeTime(ms int64) time.Time {
	t := time.UnixMilli(ms).In(s.zone)
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, time.UTC)
}

// decodeTime is the inverse of encodeTime. A missing timestamp becomes 0, the oldest possible.
func (s *server) decodeTime(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), s.zone).UnixMilli()
}

// checkWritable returns an error if the server is unreachable or read-only.
func (s *server) checkWritable(ctx context.Context, timeout time.Duration) error {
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
	if !isOff(settings[0]) || !isOff(settings[1]) {
		return errors.New("the server is read-only")
	}
	return nil
}

// isOff reports whether a boolean setting is off. MariaDB 12 returns keywords instead of numbers,
// and several of them mean on.
func isOff(setting string) bool { return setting == "0" || strings.EqualFold(setting, "off") }

// chooseServer returns the first writable server.
func (s *Store) chooseServer(ctx context.Context) (*server, error) {
	var all error
	for _, candidate := range s.servers {
		err := candidate.checkWritable(ctx, s.opt.QueryTimeout)
		if err == nil {
			return candidate, nil
		}
		err = fmt.Errorf("%s: %w", candidate.name, classify(err))
		if all != nil {
			err = fmt.Errorf("%w; %w", all, err)
		}
		all = err
	}
	return nil, all
}
