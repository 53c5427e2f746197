package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The first byte of a connection between members identifies its kind.
const (
	kindRaft    = 'A' // with acknowledgements; see acks.go
	kindForward = 'F'
	kindRelay   = 'V' // see relay.go
	KindGossip  = 'G' // see [Node.Gossip]
)

// Limits on what unauthenticated peers can hold open.
const (
	maxPending       = 128 // connections that have sent nothing; the oldest is evicted
	maxRaft          = 256 // raft connections, each with a 256 KiB buffer; the least recently used is evicted
	maxForward       = 64
	handshakeTimeout = 5 * time.Second
)

// mux shares one listener between raft and forwarded requests. It tracks every connection so that
// it can close them. It implements [raft.StreamLayer] for raft.
type mux struct {
	raft.StreamLayer
	serve  func(request []byte) []byte
	gossip func(net.Conn) // may be nil
	router *router        // may be nil
	log    func(string, ...any)

	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
	closeErr error
	done     sync.WaitGroup

	mu      sync.Mutex
	pending []*muxConn
	open    map[byte]map[*muxConn]bool // by kind; 0 for outbound connections
}

// muxConn is a connection that unregisters from the mux when it is closed.
type muxConn struct {
	net.Conn
	m        *mux
	kind     byte
	peeked   []byte       // consumed by route, returned by the next Read
	lastRead atomic.Int64 // Unix nanoseconds

	to          raft.ServerAddress // of an outbound connection
	requestedAt atomic.Int64       // when the last request began, in Unix nanoseconds
	idle        atomic.Bool        // nothing was written since the last read
	retired     atomic.Bool        // it takes an old route, and is closed instead of being reused
}

func newMux(stream raft.StreamLayer, serve func([]byte) []byte, log func(string, ...any)) *mux {
	return &mux{
		StreamLayer: stream, serve: serve, log: log, accepted: make(chan net.Conn), closed: make(chan struct{}),
		open: map[byte]map[*muxConn]bool{0: {}, kindRaft: {}, kindForward: {}, kindRelay: {}, KindGossip: {}},
	}
}

// start accepts connections until Close.
func (m *mux) start() { m.done.Go(m.listen) }

func (m *mux) listen() {
	backoff := time.Duration(0)
	for {
		c, err := m.StreamLayer.Accept()
		if err == nil {
			backoff = 0
			m.handle(c)
			continue
		}
		// The error is probably temporary: too many open files, or a peer that disconnected at
		// once.
		backoff = min(max(2*backoff, 5*time.Millisecond), time.Second)
		timer := time.NewTimer(backoff)
		select {
		case <-m.closed:
			timer.Stop()
			return
		case <-timer.C:
			if errors.Is(err, net.ErrClosed) {
				continue // the listener is closed, and the mux is about to be
			}
			m.log("cannot accept a raft connection", "err", err)
		}
	}
}

// handle routes a new connection in its own goroutine.
func (m *mux) handle(c net.Conn) {
	s := &muxConn{Conn: c, m: m}
	m.mu.Lock()
	if m.isClosed() {
		m.mu.Unlock()
		c.Close()
		return
	}
	if len(m.pending) >= maxPending {
		m.pending[0].Conn.Close()
		m.pending = m.pending[1:]
	}
	m.pending = append(m.pending, s)
	m.mu.Unlock()
	m.done.Go(func() {
		if err := m.route(s); err != nil {
			s.Close()
			if m.isClosed() || errors.Is(err, errProbe) {
				return
			}
			m.log("rejected a raft connection", "from", c.RemoteAddr(), "err", err)
		}
	})
}

// errProbe means that the peer only checked that the port is open, as nactor doctor does.
var errProbe = errors.New("closed without data")

// route passes a connection to raft or serves its forwarded requests. It also waits for the first
// byte of the first message, so that raft allocates a buffer only for a peer that has sent
// something.
func (m *mux) route(s *muxConn) error {
	_ = s.Conn.SetReadDeadline(time.Now().Add(handshakeTimeout)) // if this fails, Close still ends the read
	b := make([]byte, 2)
	n := 0
	for n < len(b) {
		k, err := s.Conn.Read(b[n:])
		n += k
		if n == len(b) {
			break
		}
		if n == 0 && errors.Is(err, io.EOF) {
			return errProbe
		}
		if err != nil {
			return fmt.Errorf("no data received: %w", err)
		}
	}
	_ = s.Conn.SetReadDeadline(time.Time{})
	s.touch()
	s.kind, s.peeked = b[0], b[1:]
	if err := m.admit(s); err != nil {
		return err
	}
	switch {
	case s.kind == kindForward:
		m.serveForward(s)
		s.Close()
		return nil
	case s.kind == kindRelay && m.router == nil:
		return errors.New("this node does not relay")
	case s.kind == kindRelay:
		return m.router.serveRelay(s)
	case s.kind == KindGossip && m.gossip == nil:
		return errors.New("this node does not gossip")
	case s.kind == KindGossip:
		m.gossip(s)
		return nil
	}
	select {
	case m.accepted <- &receiverConn{Conn: s}:
		return nil
	case <-m.closed:
		return s.Close()
	}
}

func (m *mux) admit(s *muxConn) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removePending(s)
	open, ok := m.open[s.kind]
	ok = ok && s.kind != 0
	limit := maxRaft
	if s.kind == kindForward {
		limit = maxForward
	}
	switch {
	case m.isClosed():
		return net.ErrClosed
	case !ok:
		return fmt.Errorf("unknown connection kind %d", s.kind)
	}
	if len(open) >= limit { // members send ten messages a second, so their connections are not evicted
		idlest := s
		for c := range open {
			if c.lastRead.Load() < idlest.lastRead.Load() {
				idlest = c
			}
		}
		idlest.Conn.Close() // its reader gets an error and cleans up
		delete(open, idlest)
	}
	open[s] = true
	return nil
}

// removePending removes a connection from the pending list.
func (m *mux) removePending(s *muxConn) {
	for i, other := range m.pending {
		if other == s {
			m.pending = append(m.pending[:i:i], m.pending[i+1:]...)
			return
		}
	}
}

// touch records that data has arrived.
func (c *muxConn) touch() { c.lastRead.Store(time.Now().UnixNano()) }

// Read implements [net.Conn].
func (c *muxConn) Read(p []byte) (int, error) {
	if len(c.peeked) > 0 && len(p) > 0 {
		n := copy(p, c.peeked)
		c.peeked = c.peeked[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.touch()
		c.idle.Store(true)
	}
	if c.to != "" && errors.Is(err, os.ErrDeadlineExceeded) {
		c.m.closeIdle(c.to, time.Unix(0, c.requestedAt.Load()))
	}
	return n, err
}

// Write implements [net.Conn].
func (c *muxConn) Write(p []byte) (int, error) {
	if c.idle.Load() {
		if c.retired.Load() {
			return 0, net.ErrClosed
		}
		c.requestedAt.Store(time.Now().UnixNano())
		c.idle.Store(false)
	}
	return c.Conn.Write(p)
}

// Close implements [net.Conn].
func (c *muxConn) Close() error {
	c.m.mu.Lock()
	c.m.removePending(c)
	delete(c.m.open[c.kind], c)
	c.m.mu.Unlock()
	return c.Conn.Close()
}

func (m *mux) isClosed() bool {
	select {
	case <-m.closed:
		return true
	default:
		return false
	}
}

// Accept implements [net.Listener] for raft.
func (m *mux) Accept() (net.Conn, error) {
	select {
	case c := <-m.accepted:
		return c, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

// Dial implements [raft.StreamLayer] for raft.
func (m *mux) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return m.dial(to, timeout, kindRaft)
}

func (m *mux) dial(to raft.ServerAddress, timeout time.Duration, kind byte) (net.Conn, error) {
	c, err := m.connect(to, timeout, kind)
	if err != nil {
		return nil, err
	}
	s := &muxConn{Conn: c, m: m, to: to}
	s.touch() // by the handshake
	s.idle.Store(true)
	if kind == kindRaft {
		s.Conn = &senderConn{Conn: c, onAck: s.touch}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isClosed() {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	m.open[0][s] = true
	return s, nil
}

func (m *mux) connect(to raft.ServerAddress, timeout time.Duration, kind byte) (net.Conn, error) {
	if m.router != nil {
		return m.router.dial(string(to), timeout, kind)
	}
	c, err := m.StreamLayer.Dial(to, timeout)
	if err != nil {
		return nil, err
	}
	return c, writeKind(c, kind)
}

// writeKind begins a connection, and closes it if that fails.
func writeKind(c net.Conn, kind byte) error {
	_ = c.SetWriteDeadline(time.Now().Add(handshakeTimeout)) // the write reports any error
	if _, err := c.Write([]byte{kind}); err != nil {
		return errors.Join(err, c.Close())
	}
	_ = c.SetWriteDeadline(time.Time{})
	return nil
}

// Close closes the listener and every connection, and waits for the handlers of inbound ones.
func (m *mux) Close() error {
	m.once.Do(func() {
		close(m.closed)
		if m.router != nil {
			m.router.stop()
			defer m.router.running.Wait()
		}
		m.closeErr = m.StreamLayer.Close()
		m.mu.Lock()
		for _, s := range m.pending {
			s.Conn.Close()
		}
		for _, open := range m.open {
			for s := range open {
				s.Conn.Close()
			}
		}
		m.mu.Unlock()
		m.done.Wait()
	})
	return m.closeErr
}

// ignoreClosed drops the error of closing twice.
func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
