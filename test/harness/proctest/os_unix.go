//go:build unix

package proctest

import (
	"os"
	"os/exec"
	"syscall"
)

// The signals that pause and resume a process.
const (
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
)

// Signal sends a signal to a process.
func Signal(pid int, s syscall.Signal) error { return syscall.Kill(pid, s) }

// RunAs makes a command run with id as its user and its group.
func RunAs(cmd *exec.Cmd, id uint32) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
}

// HasMode reports whether a file has exactly these permissions.
func HasMode(info os.FileInfo, mode os.FileMode) bool { return info.Mode().Perm() == mode }
