package proctest

import (
	"errors"
	"os"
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

// HasMode compares only the owner's write permission, because Windows has no other bit.
func HasMode(info os.FileInfo, mode os.FileMode) bool { return info.Mode()&0o200 == mode&0o200 }
