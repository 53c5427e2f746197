package bench

import "syscall"

// setPaused stops or continues a process.
func setPaused(pid int, paused bool) error {
	if paused {
		return syscall.Kill(pid, syscall.SIGSTOP)
	}
	return syscall.Kill(pid, syscall.SIGCONT)
}
