package database

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// errorKind classifies database errors.
type errorKind int

const (
	unavailable  errorKind = iota // unreachable, or failing for a reason that is not known to last
	conflict                      // lost a race with another transaction; a retry may succeed
	duplicateKey                  // like conflict, unless the collation treats two names as equal
	invalidValue                  // the tables cannot store the values
	restoring                     // the database or its tables are missing or incomplete
	permanent                     // the settings are wrong; an operator has to act
)

// knownErrors maps error codes to their kind, and to advice for the operator or client. MySQL's
// codes are numbers. PostgreSQL's have five characters; shorter keys such as 57P and 22 match as
// prefixes.
var knownErrors = map[string]struct {
	errorKind
	advice string
}{
	"1040": {unavailable, "too many connections: raise the database's max_connections or lower db.pool.config.maximumPoolSize"},
	"1053": {unavailable, "the server is shutting down"},
	"1205": {unavailable, "the row or the table is locked by another session"},
	"1290": {unavailable, "the server is read-only"},
	"1927": {unavailable, "the server is shutting down"},
	"1020": {conflict, ""},
	"1062": {duplicateKey, "the name already exists, possibly with different case"},
	"1213": {conflict, ""},
	"1366": {invalidValue, "the character set cannot store these characters (utf8 has no emoji): " +
		"for every table that starts with config_ (except config_info_aggr), his_config_ or tenant_, " +
		"run ALTER TABLE name CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"},
	"1267": {invalidValue, "the character set of the table cannot store this name"},
	"1264": {invalidValue, "a number is too large for its column"},
	"1406": {invalidValue, "a column is too short"},
	"1153": {invalidValue, "raise the database's max_allowed_packet"},
	"1044": {permanent, "the user has no privileges in this database: GRANT ALL ON database.* TO user"},
	"1045": {permanent, "wrong user or password: check db.user and db.password"},
	"1049": {restoring, "there is no such database: check db.url, or CREATE DATABASE nacos CHARACTER SET utf8mb4"},
	"1142": {permanent, "the user lacks a privilege: GRANT SELECT, INSERT, UPDATE, DELETE ON database.* TO user"},
	"1698": {permanent, "wrong user or password: check db.user and db.password"},
	"1146": {restoring, "a table is missing"},

	"53300": {unavailable, "too many connections: raise the database's max_connections or lower db.pool.config.maximumPoolSize"},
	"57P":   {unavailable, "the server is starting or shutting down"},
	"25006": {unavailable, "the server is read-only"},
	"23505": {duplicateKey, "the name already exists, possibly with different case"},
	"40001": {conflict, ""},
	"40P01": {conflict, ""},
	"22001": {invalidValue, "a column is too short"},
	"22":    {invalidValue, "the value is not valid for its column"},
	"28":    {permanent, "wrong user or password: check db.user and db.password, and the database's pg_hba.conf"},
	"42P01": {restoring, "a table is missing"},
	"3D000": {restoring, "there is no such database: check db.url, or CREATE DATABASE nacos"},
	"42501": {permanent, "the user lacks a privilege: " +
		"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO user, and USAGE, SELECT ON ALL SEQUENCES"},
}

// dbError is a classified database error. Its message includes advice, if there is any.
type dbError struct {
	kind errorKind
	err  error
}

func (p *dbError) Error() string { return p.err.Error() }
func (p *dbError) Unwrap() error { return p.err }

// classify determines the kind of a database error and adds advice to it.
func classify(err error) *dbError {
	var known *dbError
	var m *mysql.MySQLError
	var p *pgconn.PgError
	var network *net.OpError
	code := ""
	switch {
	case errors.As(err, &known):
		return &dbError{known.kind, err}
	case errors.As(err, new(abortError)):
		return &dbError{permanent, err}
	case errors.Is(err, mysql.ErrPktTooLarge):
		code = "1153"
	case errors.As(err, &m) && m.Number == 1105 && strings.Contains(m.Message, "max_allowed_packet"): // "unknown error"
		code = "1153"
	case errors.As(err, &m):
		code = strconv.Itoa(int(m.Number))
	case errors.As(err, &p):
		code = p.Code
	case errors.As(err, &network) && network.Op == "dial":
		return &dbError{unavailable, fmt.Errorf("cannot connect: check db.url and that the database is running: %w", err)}
	case errors.Is(err, context.DeadlineExceeded):
		return &dbError{unavailable, fmt.Errorf("timed out: %w", err)}
	default:
		return &dbError{unavailable, err}
	}
	f, found := knownErrors[code]
	for i := len(code) - 1; !found && i >= 2 && p != nil; i-- {
		f, found = knownErrors[code[:i]]
	}
	switch {
	case !found:
		return &dbError{unavailable, err}
	case f.advice == "":
		return &dbError{f.errorKind, err}
	}
	return &dbError{f.errorKind, fmt.Errorf("%s: %w", f.advice, err)}
}

// fromServer reports whether err is a response of the server, rather than the lack of one.
func fromServer(err error) bool {
	return errors.As(err, new(*mysql.MySQLError)) || errors.As(err, new(*pgconn.PgError))
}

// abortError wraps an error from the application, not the database. It ends a transaction without a
// retry, and the caller gets the wrapped error unchanged.
type abortError struct{ error }
