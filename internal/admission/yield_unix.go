//go:build !windows

package admission

import (
	"fmt"
	"os"
	"syscall"
)

// poller waits in the runtime's network poller. A goroutine that only yields would run again before the
// sockets are polled, and the backlog would build up in the kernel, where nothing is fair.
type poller struct {
	r, w *os.File
	raw  syscall.RawConn
}

func newPoller() (*poller, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for admission control: %w", err)
	}
	raw, err := r.SyscallConn()
	return &poller{r, w, raw}, err
}

// yield returns once the sockets that were readable before have been handed to the scheduler, which polls
// them when it has run out of goroutines.
func (p *poller) yield() {
	var b [1]byte
	written := false
	_ = p.raw.Read(func(fd uintptr) (done bool) { // it fails only after close
		if written {
			_, err := syscall.Read(int(fd), b[:])
			return err != syscall.EAGAIN
		}
		written = true
		_, err := p.w.Write(b[:])
		return err != nil
	})
}

func (p *poller) close() {
	p.r.Close()
	p.w.Close()
}
