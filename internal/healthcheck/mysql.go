package healthcheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Timeouts, as in Nacos's MysqlHealthCheckProcessor. connectTimeout and responseTimeout apply as
// well.
const (
	loginTimeout = time.Second
	queryTimeout = time.Second
)

// readOnlyCommand is the only command whose result is inspected: a read-only server is not the
// primary and fails the check.
const readOnlyCommand = "show global variables where variable_name='read_only'"

var (
	errReadOnly     = errors.New("the server is read-only")
	errNoCommand    = errors.New("no command to run")
	errWriteCommand = errors.New("commands that change data are not run")
	errNoRow        = errors.New("the result has no rows")
)

// probeMySQL logs in and runs the command. It uses a new connection for each check, so nothing can
// leak, go stale when the server restarts, or hide a changed password.
func (p *Prober) probeMySQL(out *outcome, plan *plan, address string) {
	if err := checkCommand(plan.command); err != nil {
		out.result, out.err = failedImmediately, err
		return
	}
	conn, err := p.dial(address)
	if err != nil {
		out.classify(fmt.Errorf("connect: %w", err))
		return
	}
	defer conn.Close()
	defer context.AfterFunc(p.ctx, func() { conn.Close() })()
	if err := runMySQL(conn, plan); err != nil {
		out.classify(err)
		// A timeout or a read-only server may be temporary. Any other error fails immediately.
		if out.result == failed && !out.busy && !errors.Is(err, errReadOnly) {
			out.result = failedImmediately
		}
		return
	}
	out.result = passed
}

// runMySQL runs the check over conn. It returns nil if the server is healthy.
func runMySQL(conn net.Conn, plan *plan) error {
	timed := &timedConn{Conn: conn, end: time.Now().Add(loginTimeout)}
	c := &sqlConn{conn: timed, remaining: maxSQLResponse}
	if err := c.login(plan.user, plan.password); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	timed.end = time.Now().Add(queryTimeout)
	rows := 0
	var role string
	err := c.query(plan.command, func(row sqlRow) error {
		rows++
		if rows > 1 || plan.command != readOnlyCommand {
			return nil
		}
		var err error
		role, err = row.column(1)
		return err
	})
	var serverErr *sqlError
	if err == nil || errors.Is(err, errNoResult) || errors.As(err, &serverErr) {
		c.quit()
	}
	switch {
	case errors.Is(err, errResponseTooLarge) && rows > 0:
		return nil // the server works; the size of the result is irrelevant
	case err != nil:
		return fmt.Errorf("run the command: %w", err)
	case plan.command != readOnlyCommand:
	case rows == 0:
		return errNoRow
	case role == "ON":
		return errReadOnly
	}
	return nil
}

// checkCommand rejects the commands that Nacos's JDBC driver refuses to run as a query.
func checkCommand(command string) error {
	if strings.TrimSpace(command) == "" {
		return errNoCommand
	}
	switch strings.ToUpper(firstWord(command)) {
	case "INSERT", "UPDATE", "DELETE", "DROP", "CREATE", "ALTER", "TRUNCATE", "RENAME":
		return errWriteCommand
	}
	return nil
}

// firstWord returns the first word of a statement, skipping whitespace and comments.
func firstWord(s string) string {
	for {
		s = strings.TrimLeft(s, " \t\r\n(")
		end := ""
		switch {
		case strings.HasPrefix(s, "/*!"): // a version comment, which MySQL executes
			s = strings.TrimLeft(s[3:], "0123456789")
			continue
		case strings.HasPrefix(s, "/*"):
			end = "*/"
		case strings.HasPrefix(s, "-- "), strings.HasPrefix(s, "#"):
			end = "\n"
		default:
			word := strings.IndexFunc(s, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
			if word < 0 {
				return s
			}
			return s[:word]
		}
		_, s, _ = strings.Cut(s, end)
	}
}

// timedConn limits each read and write to responseTimeout, with an overall deadline of end.
type timedConn struct {
	net.Conn
	end time.Time
}

func (c *timedConn) deadline() time.Time {
	if d := time.Now().Add(responseTimeout); d.Before(c.end) {
		return d
	}
	return c.end
}

// Read implements net.Conn.
func (c *timedConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(c.deadline()); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write implements net.Conn.
func (c *timedConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(c.deadline()); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// opportunisticTLS is used if the server offers TLS. As in Nacos the certificate is not verified,
// and old ciphers are accepted as better than plaintext.
var opportunisticTLS = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, CipherSuites: allCiphers()}

func allCiphers() (ids []uint16) {
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		ids = append(ids, s.ID)
	}
	return ids
}
