// Package exit has the exit codes of nactor, and maps errors to them.
package exit

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"nactor/internal/sys/errno"
)

// The exit codes are a public interface: scripts and docs/operations.md rely on them.
const (
	OK       = 0
	Failure  = 1
	Usage    = 2
	Bind     = 3
	Data     = 4
	Storage  = 5
	Partial  = 6
	NotFound = 7
	Conflict = 8

	NotRolledOut = 9
	StillOpen    = 10
)

// ServerHelp lists the codes of a server for --help.
const ServerHelp = `Exit codes:
  0  success
  1  failure; for a server, see logs/nacos.log
  2  invalid flag or setting
  3  cannot listen: the port is in use, or the address is not local
  4  cannot use the data directory: in use, corrupt, copied, or wrong mode or version
  5  a disk write failed`

// Help lists all codes.
const Help = ServerHelp + `
  6  import, backup, restore, config apply or a drain did only part of its work, or a comparison found differences
  7  the namespace, config, change, service, instance, user or bridge does not exist
  8  nothing was written, because of a newer change or a safety check
  9  a rollout or proposal ended without reaching everyone
  10 --wait timed out; the rollout goes on`

// codedError is an error with an explicit exit code.
type codedError struct {
	code int
	err  error
}

// With gives err an exit code.
func With(code int, err error) error { return &codedError{code, err} }

func (e *codedError) Error() string { return e.err.Error() }
func (e *codedError) Unwrap() error { return e.err }

// ErrSilent fails a command that has already printed its own explanation.
var ErrSilent = errors.New("")

// Code returns the process exit code for err.
func Code(err error) int {
	var c *codedError
	switch {
	case err == nil:
		return OK
	case errors.As(err, &c):
		return c.code
	case isBindError(err):
		return Bind
	case IsDataError(err):
		return Data
	case errors.As(err, new(*DiskError)):
		return Storage
	}
	return Failure
}

func isBindError(err error) bool {
	var op *net.OpError
	return errno.Is(err, syscall.EADDRINUSE, syscall.EADDRNOTAVAIL) ||
		errors.As(err, &op) && op.Op == "listen"
}

// NotFoundf formats an error with the code [NotFound].
func NotFoundf(format string, args ...any) error {
	return With(NotFound, fmt.Errorf(format, args...))
}

// Conflictf formats an error with the code [Conflict].
func Conflictf(format string, args ...any) error {
	return With(Conflict, fmt.Errorf(format, args...))
}
