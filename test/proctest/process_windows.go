package proctest

import (
	"errors"
	"os/exec"
	"syscall"
)

// Windows cannot pause a process by a signal: sending these fails.
const (
	SIGSTOP = syscall.Signal(-1)
	SIGCONT = syscall.Signal(-2)
)

var errNeedsUnix = errors.New("this test needs Linux or macOS")

// Signal fails on Windows.
func Signal(int, syscall.Signal) error { return errNeedsUnix }

// RunAs makes a command fail on Windows.
func RunAs(cmd *exec.Cmd, _ uint32) { cmd.Err = errNeedsUnix }
