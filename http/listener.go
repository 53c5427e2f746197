package http

import (
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/errno"
	"nactor/internal/socket"
)

// retryListener is a listener that survives resource exhaustion. fasthttp stops on any Accept error
// but a timeout, after which it waits a second and retries. Accepted connections are wrapped in
// [pacedConn].
type retryListener struct {
	net.Listener
	read, write time.Duration // timeouts
}

// Accept implements [net.Listener].
func (l retryListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	// Retry sooner than fasthttp would: a backlog of closed connections exhausts the descriptors
	// again and again, each time for a moment.
	for i := 0; i < 100 && isTemporary(err); i++ {
		time.Sleep(10 * time.Millisecond)
		c, err = l.Listener.Accept()
	}
	if isTemporary(err) {
		return nil, temporaryError{err}
	}
	if err != nil {
		return nil, err
	}
	return &pacedConn{Conn: socket.Direct(c), reads: slidingDeadline{timeout: l.read}, writes: slidingDeadline{timeout: l.write}}, nil
}

// isTemporary reports whether an Accept error is worth retrying.
func isTemporary(err error) bool {
	return errno.Is(err, syscall.EMFILE, syscall.ENFILE, syscall.ECONNABORTED, syscall.ENOBUFS, syscall.ENOMEM)
}

// temporaryError presents an error as a timeout, so that fasthttp retries.
type temporaryError struct{ error }

func (temporaryError) Timeout() bool   { return true }
func (temporaryError) Temporary() bool { return true }
func (p temporaryError) Unwrap() error { return p.error }

// connSet tracks the open connections.
type connSet struct {
	mu   sync.Mutex
	open map[net.Conn]struct{}
}

// onState is fasthttp's ConnState callback.
func (c *connSet) onState(nc net.Conn, state fasthttp.ConnState) {
	switch state {
	case fasthttp.StateNew:
		c.mu.Lock()
		if c.open == nil {
			c.open = map[net.Conn]struct{}{}
		}
		c.open[nc] = struct{}{}
		c.mu.Unlock()
	case fasthttp.StateClosed, fasthttp.StateHijacked:
		c.mu.Lock()
		delete(c.open, nc)
		c.mu.Unlock()
	}
}

func (c *connSet) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

func (c *connSet) closeAll() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	for nc := range c.open {
		nc.Close()
	}
	return len(c.open)
}

// fastLog adapts slog to fasthttp's logger.
type fastLog struct{ *slog.Logger }

// Printf implements [fasthttp.Logger]. It drops errors of single connections, which clients cause:
// they are of no interest to an operator and could fill a disk.
func (l fastLog) Printf(format string, args ...any) {
	if strings.HasPrefix(format, "error when serving connection") {
		return
	}
	l.Warn("http: "+format, "args", args)
}
