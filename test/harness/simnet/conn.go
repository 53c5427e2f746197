package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"
)

// retransmitTimeout is the delay of a segment that was lost. It doubles with each further loss.
const retransmitTimeout = 200 * time.Millisecond

// maxSegment splits a large write, so that it arrives gradually over a thin link.
const maxSegment = 32 << 10

// conn is one end of a TCP connection. Its window is unlimited, so Write never blocks: a writer may
// hold a mutex, and virtual time stands still while another goroutine waits for that.
type conn struct {
	host *Host
	port Port
	peer *conn
	wake *time.Timer // fires when Read may have something to return

	// The rest is guarded by the network's lock.
	incoming []segment
	deadline time.Time // of Read
	closed   bool
	abort    bool // see SetLinger
}

// segment is data in flight, or the end of the connection.
type segment struct {
	data []byte
	end  error
	due  time.Time
}

// newConn is called with the lock held.
func newConn(h *Host, port Port) *conn {
	c := &conn{host: h, port: port, wake: time.NewTimer(time.Hour)}
	h.conns[c] = true
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	n := c.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		switch now := time.Now(); {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case !c.deadline.IsZero() && !now.Before(c.deadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.arriving() && !now.Before(c.incoming[0].due):
			return c.take(b)
		}
		c.rearm()
		n.mu.Unlock()
		<-c.wake.C
		n.mu.Lock()
	}
}

// take reads from the first segment.
func (c *conn) take(b []byte) (int, error) {
	s := &c.incoming[0]
	if s.end != nil {
		return 0, s.end
	}
	size := copy(b, s.data)
	if s.data = s.data[size:]; len(s.data) == 0 {
		c.incoming = slices.Delete(c.incoming, 0, 1)
	}
	return size, nil
}

// arriving reports whether a segment is on its way, and no fault holds it up.
func (c *conn) arriving() bool {
	n, from, to := c.host.net, c.peer.host.name, c.host.name
	return len(c.incoming) > 0 && n.reachable(from, to) && n.action(from, to, c.port) == accept
}

// rearm sets the timer for which Read waits. The caller holds the lock.
func (c *conn) rearm() {
	next := c.deadline
	if c.closed {
		next = time.Now()
	} else if c.arriving() && (next.IsZero() || c.incoming[0].due.Before(next)) {
		next = c.incoming[0].due
	}
	if next.IsZero() {
		c.wake.Stop()
	} else {
		c.wake.Reset(time.Until(next))
	}
}

func (c *conn) Write(b []byte) (int, error) {
	n, from, to := c.host.net, c.host.name, c.peer.host.name
	n.mu.Lock()
	defer n.mu.Unlock()
	switch action := n.action(from, to, c.peer.port); {
	case c.closed:
		return 0, c.opError("write", net.ErrClosed)
	case action == Refuse, !n.bufferCuts && (action == Discard || n.cut[route{from, to}]):
		c.reset()
		c.peer.reset()
	default:
		n.stats.Bytes += len(b)
		for data := range slices.Chunk(bytes.Clone(b), maxSegment) {
			c.send(segment{data: data})
		}
	}
	return len(b), nil
}

// send queues a segment for the peer. The caller holds the lock.
func (c *conn) send(s segment) {
	if !c.peer.closed {
		c.host.net.transmit(c.host.name, c.peer.host.name, c.peer, len(s.data), func() { c.peer.post(s) })
	}
}

// post puts a segment on its way to c. The caller holds the lock.
func (c *conn) post(s segment) {
	n := c.host.net
	if c.closed {
		return
	}
	s.due = time.Now().Add(n.latency(c.peer.host.name, c.host.name))
	for wait := retransmitTimeout; wait < time.Minute && n.loses(c.peer.host.name, c.host.name); wait *= 2 {
		s.due = s.due.Add(wait)
	}
	if c.incoming = append(c.incoming, s); len(c.incoming) == 1 {
		c.rearm()
	}
}

// reset discards what is on its way to c, and sends it a reset. The caller holds the lock.
func (c *conn) reset() {
	c.incoming = nil
	c.host.net.discard(c)
	c.post(segment{end: c.opError("read", syscall.ECONNRESET)})
}

func (c *conn) Close() error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.close(c.abort)
	return nil
}

// close is called with the lock held.
func (c *conn) close(abort bool) {
	if c.closed {
		return
	}
	c.closed, c.incoming = true, nil
	c.host.net.discard(c)
	delete(c.host.conns, c)
	c.rearm()
	if abort {
		c.peer.reset()
	} else {
		c.send(segment{end: io.EOF})
	}
}

// SetLinger with 0 makes Close discard what has not arrived yet, like [net.TCPConn.SetLinger].
func (c *conn) SetLinger(seconds int) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.abort = seconds == 0
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	c.deadline = t
	c.rearm()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.host.addr(c.port)) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
