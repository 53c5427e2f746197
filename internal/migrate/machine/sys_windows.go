package machine

import (
	"io/fs"
	"syscall"
)

// Windows has no command that replaces a node. These stubs let the tests and the simulator build there.

// Only simulated processes get these signals. They have the numbers of Linux.
const (
	Suspend      = syscall.Signal(19)
	Continue     = syscall.Signal(18)
	ProbeClients = syscall.Signal(10)
)

func ownerOf(fs.FileInfo) (uid int) { return -1 } // like os.Getuid

func groupOf(fs.FileInfo) (gid int) { return -1 }

func writable(string) bool { return true }

func detached() *syscall.SysProcAttr { return nil }
