package http

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/logging"
	"nactor/internal/sys/errno"
)

// listener accepts connections within the limits, and wraps them in [clientConn].
type listener struct {
	net.Listener
	s        *Server
	logLimit logging.Limiter // of rejections
	closed   sync.Once
}

// Close implements [net.Listener]. Both Accept and fasthttp may call it.
func (l *listener) Close() (err error) {
	l.closed.Do(func() { err = l.Listener.Close() })
	return err
}

// Accept implements [net.Listener].
func (l *listener) Accept() (net.Conn, error) {
	if l.s.stopping.Err() != nil { // fasthttp forgets a shutdown that precedes Serve
		l.Close()
		return nil, net.ErrClosed
	}
	for {
		raw, err := l.accept()
		if err != nil {
			return nil, err
		}
		c := l.s.newConn(raw)
		if c.holding, err = l.s.cfg.Admission.ConnectHTTP(c.ip, l.s.cfg.Limits.Explicit); err != nil {
			l.reject(raw, fasthttp.StatusServiceUnavailable, err.Error())
			continue
		}
		status, reason := c.set.add(c, l.s.cfg.Limits)
		if status == 0 {
			return c, nil
		}
		c.holding.Close()
		l.reject(raw, status, reason)
	}
}

// reject responds in plaintext and closes the connection. It must not block, so it cannot wait for a
// TLS handshake.
func (l *listener) reject(c net.Conn, status int, reason string) {
	if l.logLimit.Allow(time.Now(), time.Minute) {
		l.s.cfg.Logger.Warn("rejected an HTTP connection", "from", c.RemoteAddr(), "reason", reason)
	}
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = wrapper.NetConn()
	}
	_, _ = fmt.Fprintf(c, "HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", status, fasthttp.StatusMessage(status), len(reason), reason)
	c.Close()
}

// accept survives resource exhaustion. fasthttp stops on any Accept error but a timeout, after
// which it waits a second and retries.
func (l *listener) accept() (net.Conn, error) {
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
	return c, err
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
