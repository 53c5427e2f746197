package main

import (
	"errors"
	"net"
	"syscall"

	"nactor/cmd/nactor/node"
)

// What the exit codes mean is part of the outside view: scripts and docs/operations.md
// rely on it.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
	exitBind    = 3
	exitData    = 4
	exitStorage = 5
	exitPartly  = 6
)

const exitCodesHelp = `Exit codes:
  0  success
  1  failure; logs/nacos.log says why
  2  wrong flag or setting
  3  cannot listen: the port is taken, or the address is not one of this machine
  4  cannot use the data directory: it is in use, damaged, copied, or from another mode or version
  5  writing to the disk failed
  6  import, backup, restore: done, but something was left out or left alone; the report says what`

// coded is an error that decides the exit code.
type coded struct {
	code int
	err  error
}

func (e *coded) Error() string { return e.err.Error() }
func (e *coded) Unwrap() error { return e.err }

// errSilent ends a command that has already said what there is to say.
var errSilent = errors.New("")

// exitCode returns the code that err ends the process with.
func exitCode(err error) int {
	var c *coded
	var settings *node.SettingsError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &c):
		return c.code
	case errors.As(err, &settings):
		return exitUsage
	case isBind(err):
		return exitBind
	case isData(err):
		return exitData
	case errors.As(err, new(*node.DiskError)):
		return exitStorage
	}
	return exitFailure
}

// isBind reports whether err is a failure to listen.
func isBind(err error) bool {
	var op *net.OpError
	return errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EADDRNOTAVAIL) ||
		errors.As(err, &op) && op.Op == "listen"
}
