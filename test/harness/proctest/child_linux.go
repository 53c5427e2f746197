package proctest

import (
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// children starts processes on a thread that lives as long as this process, because the kernel
// sends Pdeathsig when the thread that started the child exits.
var children = sync.OnceValue(func() chan<- func() {
	c := make(chan func())
	go onOneThread(c)
	return c
})

func onOneThread(c <-chan func()) {
	runtime.LockOSThread()
	for f := range c {
		f()
	}
}

// StartChild starts a process that does not outlive this one, even if this one is killed.
func StartChild(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	err := make(chan error)
	children() <- func() { err <- cmd.Start() }
	return <-err
}
