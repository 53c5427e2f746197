//go:build !windows

package machine

import (
	"io/fs"
	"syscall"
)

// The signals that suspend a process, and let it continue.
const (
	Suspend  = syscall.SIGSTOP
	Continue = syscall.SIGCONT
)

// ProbeClients makes a Nactor server send a request to each gRPC client.
const ProbeClients = syscall.SIGUSR1

func ownerOf(info fs.FileInfo) (uid int) { return int(info.Sys().(*syscall.Stat_t).Uid) }

func groupOf(info fs.FileInfo) (gid int) { return int(info.Sys().(*syscall.Stat_t).Gid) }

func writable(path string) bool {
	const wOK = 2
	return syscall.Access(path, wOK) == nil
}

// detached lets a process outlive the terminal.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
