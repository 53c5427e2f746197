package database

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// server is one of the configured database servers. Its address may lead to another machine after a
// switchover.
type server struct {
	platform Platform
	name     string         // for messages
	zone     *time.Location // of timestamps without a zone

	connector driver.Connector
	// Writes have their own pool. They queue up behind a backup's locks, which must not stop the polls.
	reads, writes atomic.Pointer[pool]
	// probe has one short-lived connection, which finds out where the address leads now. It is nil if
	// [Options.MaxOpen] leaves no room for it.
	probe *sql.DB
	// machines identify those that have responded since the pool was opened. A load balancer has several.
	machines []string
	failed   bool // a check has failed since then
	// unknownTables is a version of the tables that a statement has met, and the next full comparison
	// covers. Behind a proxy, only writes may reach the machine that has it.
	unknownTables atomic.Pointer[string]
	lastRows      atomic.Pointer[lastRows] // of tables that are known; nil at first
}

// Timeouts of database operations.
const (
	defaultTimeout = 3 * time.Second  // for operations that a client waits for; same as in Nacos
	longTimeout    = 30 * time.Second // for everything else, such as creating tables and computing checksums
	probeLifetime  = 5 * time.Second
)

// newServer parses a data source name. It does not connect.
func newServer(o *Options, dsn string) (*server, error) {
	openers := map[Platform]func(*Options, string) (*server, driver.Connector, error){
		MySQL: newMySQL, PostgreSQL: newPostgreSQL,
	}
	open, known := openers[o.Platform]
	if !known {
		return nil, fmt.Errorf("unknown platform %q: want %s or %s", o.Platform, MySQL, PostgreSQL)
	}
	s, connector, err := open(o, dsn)
	if err != nil {
		return nil, err
	}
	s.connector = connector
	s.reopen(o)
	return s, nil
}

// reopen replaces all connections. Statements in progress finish on theirs.
func (s *server) reopen(o *Options) {
	size := o.MaxOpen
	var probe *sql.DB
	if size > 1 {
		size--
		probe = sql.OpenDB(s.connector)
		probe.SetMaxOpenConns(1)
		probe.SetConnMaxLifetime(probeLifetime)
	}
	forReads := max(1, min(2, size/2), size/4) // a slow check of the tables occupies one
	reads := newPool(o, s.connector, forReads)
	writes := reads
	if size > forReads {
		writes = newPool(o, s.connector, size-forReads)
	}
	_ = s.replace(probe, reads, writes) // the old connections may be broken
}

func (s *server) close() error { return s.replace(nil, s.reads.Load(), s.writes.Load()) }

// replace installs connections, and closes the old ones.
func (s *server) replace(probe *sql.DB, reads, writes *pool) (err error) {
	for _, old := range []*pool{s.reads.Swap(reads), s.writes.Swap(writes)} {
		if old != nil {
			err = errors.Join(err, old.Close())
		}
	}
	if s.probe != nil {
		err = errors.Join(err, s.probe.Close())
	}
	s.probe = probe
	return err
}

// initError explains a failure of [Options.InitSQL].
func initError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("run db.pool.config.connectionInitSql: %w", err)
}

var errReadOnly = errors.New("the server is read-only")

// maxMachines limits what is remembered about the machines behind one address.
const maxMachines = 16

// checkWritable returns an error if a server is unreachable or read-only. Once it is back, or if its
// address leads to another machine, the connections are discarded.
func (s *Store) checkWritable(ctx context.Context, db *server) (err error) {
	var machine string
	if db.probe != nil {
		machine, err = s.identify(ctx, db.probe, s.opt.QueryTimeout/2)
	}
	probed := db.probe != nil && err == nil
	// A server that accepts no new connections may still serve the open ones.
	if db.probe == nil || err != nil && !errors.Is(err, errReadOnly) {
		machine, err = s.identify(ctx, db.reads.Load().DB, s.opt.QueryTimeout)
	}
	switch {
	case err != nil && db.probe == nil:
		db.reopen(&s.opt)
	case err != nil: // new pools would add sessions to a server that is too busy
		db.failed = true
		db.probe.SetMaxIdleConns(0)
		db.probe.SetMaxIdleConns(1)
	case db.failed && probed:
		db.failed, db.machines = false, []string{machine}
		db.reopen(&s.opt)
	case !slices.Contains(db.machines, machine):
		if len(db.machines) > 0 {
			s.opt.Logger.Info("the address of the database leads to another server", "database", db.name, "server", machine)
			db.reopen(&s.opt)
		}
		db.machines = appendLimited(db.machines, machine, maxMachines)
	}
	return err
}

// appendLimited appends to a copy of list, without its oldest elements beyond limit.
func appendLimited[T any](list []T, element T, limit int) []T {
	return append(slices.Clip(list[max(0, len(list)+1-limit):]), element)
}

// identify returns the identity of the machine that db leads to, or an error unless it is writable.
func (s *Store) identify(ctx context.Context, db *sql.DB, timeout time.Duration) (machine string, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	identity := "SELECT CONCAT(@@hostname, ':', @@port, ' ', @@server_id)"
	queries := []string{"SELECT @@global.read_only", "SELECT @@global.innodb_read_only"}
	if s.opt.Platform == PostgreSQL {
		identity = "SELECT 'started at ' || pg_postmaster_start_time()"
		queries = []string{"SELECT current_setting('transaction_read_only')"}
	}
	for _, query := range queries {
		var setting string
		switch err := db.QueryRowContext(ctx, query).Scan(&setting); {
		case isUnknownVariable(err):
		case err != nil:
			return "", err
		case isOff(setting):
		case len(s.servers) > 1: // among several servers, the setting identifies the replicas
			return "", errReadOnly
		default: // MySQL's read_only does not bind administrators, and Nacos only tests whether it can write
			if _, err := db.ExecContext(ctx, "DELETE FROM config_info WHERE 1 = 0"); err != nil {
				return "", errReadOnly
			}
		}
	}
	var id sql.NullString
	if err := db.QueryRowContext(ctx, identity).Scan(&id); err != nil && !fromServer(err) { // a compatible server may lack these
		return "", err
	}
	return id.String, nil
}

// isOff reports whether a boolean setting is off. MariaDB 12 returns keywords instead of numbers,
// and several of them mean on.
func isOff(setting string) bool { return setting == "0" || strings.EqualFold(setting, "off") }

// chooseServer returns the first writable server.
func (s *Store) chooseServer(ctx context.Context) (*server, error) {
	var all error
	for _, candidate := range s.servers {
		err := s.checkWritable(ctx, candidate)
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
