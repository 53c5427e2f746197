package bench

import "syscall"

// killWithParent makes the kernel kill a child when this process dies.
func killWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// setPaused stops or continues a process.
func setPaused(pid int, paused bool) error {
	if paused {
		return syscall.Kill(pid, syscall.SIGSTOP)
	}
	return syscall.Kill(pid, syscall.SIGCONT)
}
