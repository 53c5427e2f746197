package tlsport

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// Listener is a [net.Listener] that accepts TLS, and plaintext from the addresses that AllowPlain
// approves.
type Listener struct {
	net.Listener
	Config     *tls.Config                // if nil, the port has no TLS, and serves only those addresses
	AllowPlain func(remote net.Addr) bool // must not block
}

// Accept implements [net.Listener]. It does not wait for the client's first byte.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, listener: l}, nil
}

// recordTypeHandshake is the first byte that a TLS client sends (RFC 8446, 5.1).
const recordTypeHandshake = 0x16

// ErrPlaintext means that a client did not use TLS on a port that requires it.
var ErrPlaintext = errors.New("plaintext connection to a TLS port")

// conn detects TLS on first use. In all supported protocols the client sends first, so Write can
// wait for that too.
type conn struct {
	net.Conn // the raw connection, which provides deadlines and addresses
	listener *Listener
	once     sync.Once
	inner    atomic.Pointer[net.Conn] // nil until detected
	err      error
}

func (c *conn) detect() (net.Conn, error) {
	c.once.Do(func() {
		first := make([]byte, 1)
		_, c.err = c.Conn.Read(first)
		if c.err != nil {
			return
		}
		var inner net.Conn = &peekedConn{Conn: c.Conn, first: first}
		switch {
		case first[0] == recordTypeHandshake && c.listener.Config != nil:
			inner = tls.Server(inner, c.listener.Config)
		case !c.listener.AllowPlain(c.RemoteAddr()):
			// Explain the failure to HTTP/1 clients. They need the length, because closing with an
			// unread request resets the connection.
			const reason = "This port requires TLS: use https://\n"
			_, _ = fmt.Fprintf(c.Conn, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s",
				len(reason), reason)
			c.err = ErrPlaintext
			return
		}
		c.inner.Store(&inner)
	})
	if inner := c.inner.Load(); inner != nil {
		return *inner, nil
	}
	return nil, c.err
}

// Read implements [net.Conn].
func (c *conn) Read(b []byte) (int, error) {
	inner, err := c.detect()
	if err != nil {
		return 0, err
	}
	return inner.Read(b)
}

// Write implements [net.Conn].
func (c *conn) Write(b []byte) (int, error) {
	inner, err := c.detect()
	if err != nil {
		return 0, err
	}
	return inner.Write(b)
}

// Close implements [net.Conn].
func (c *conn) Close() error {
	if inner := c.inner.Load(); inner != nil {
		return (*inner).Close()
	}
	return c.Conn.Close()
}

// NetConn returns the underlying connection, like [tls.Conn.NetConn].
func (c *conn) NetConn() net.Conn { return c.Conn }

// peekedConn replays the first byte, which has already been read.
type peekedConn struct {
	net.Conn
	first []byte
}

func (b *peekedConn) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}
