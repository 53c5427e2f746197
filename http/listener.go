package http

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/socket"
)

// patient is a listener that outlives a shortage: fasthttp takes an error of Accept for
// the end unless it is a time-out, after which it waits a second and accepts again. Its connections are [paced].
type patient struct {
	net.Listener
	read, write time.Duration // the time-outs
}

// Accept implements [net.Listener].
func (l patient) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	// Retry sooner than fasthttp would: a backlog of closed connections exhausts the descriptors
	// again and again, each time for a moment.
	for i := 0; i < 100 && shortage(err); i++ {
		time.Sleep(10 * time.Millisecond)
		c, err = l.Listener.Accept()
	}
	if shortage(err) {
		return nil, passing{err}
	}
	if err != nil {
		return nil, err
	}
	return &paced{Conn: socket.Direct(c), reads: pace{timeout: l.read}, writes: pace{timeout: l.write}}, nil
}

// shortage reports whether Accept may succeed later.
func shortage(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ECONNABORTED) ||
		errors.Is(err, syscall.ENOBUFS) || errors.Is(err, syscall.ENOMEM)
}

// passing is an error that is worth waiting out.
type passing struct{ error }

func (passing) Timeout() bool   { return true }
func (passing) Temporary() bool { return true }
func (p passing) Unwrap() error { return p.error }

// conns are the open connections.
type conns struct {
	mu   sync.Mutex
	open map[net.Conn]struct{}
}

// state is fasthttp's hook.
func (c *conns) state(nc net.Conn, state fasthttp.ConnState) {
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

func (c *conns) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

func (c *conns) closeAll() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	for nc := range c.open {
		nc.Close()
	}
	return len(c.open)
}

// fastLog passes on what fasthttp reports.
type fastLog struct{ *slog.Logger }

// Printf implements [fasthttp.Logger]. What a client did to its own connection is of no
// interest to an operator and could fill a disk.
func (l fastLog) Printf(format string, args ...any) {
	if strings.HasPrefix(format, "error when serving connection") {
		return
	}
	l.Warn("http: "+format, "args", args)
}
