package tlsport

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// Listener is a [net.Listener] for TLS, and for plain connections that Plain lets in.
type Listener struct {
	net.Listener
	Config *tls.Config
	Plain  func(remote net.Addr) bool // must not block
}

// Accept implements [net.Listener]. It does not wait for what the client sends first.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, of: l}, nil
}

// handshake is how a client of TLS begins (RFC 8446, 5.1).
const handshake = 0x16

// ErrPlain says that a client does not speak TLS where it has to.
var ErrPlain = errors.New("a plain connection to a port for TLS")

// conn is a connection that finds out what it is when it is first used. In all protocols here the
// client speaks first, so a writer can wait for that.
type conn struct {
	net.Conn // raw: deadlines and addresses are its own
	of       *Listener
	once     sync.Once
	inner    atomic.Pointer[net.Conn] // nil: not known yet
	err      error
}

func (c *conn) open() (net.Conn, error) {
	c.once.Do(func() {
		first := make([]byte, 1)
		if _, c.err = c.Conn.Read(first); c.err != nil {
			return
		}
		var inner net.Conn = &begun{Conn: c.Conn, first: first}
		switch {
		case first[0] == handshake:
			inner = tls.Server(inner, c.of.Config)
		case !c.of.Plain(c.RemoteAddr()):
			// Who speaks HTTP/1 can read this.
			_, _ = c.Conn.Write([]byte("HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nThis port is for TLS: ask https://\n"))
			c.err = ErrPlain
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
	inner, err := c.open()
	if err != nil {
		return 0, err
	}
	return inner.Read(b)
}

// Write implements [net.Conn].
func (c *conn) Write(b []byte) (int, error) {
	inner, err := c.open()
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

// NetConn returns the connection below, as that of [tls.Conn] does.
func (c *conn) NetConn() net.Conn { return c.Conn }

// begun is a connection whose first byte has been read.
type begun struct {
	net.Conn
	first []byte
}

func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}
