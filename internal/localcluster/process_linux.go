package localcluster

import "syscall"

// killWithParent makes the kernel kill a child when this process dies.
func killWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
