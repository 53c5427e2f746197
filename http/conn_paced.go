package http

import (
	"net"
	"sync/atomic"
	"time"

	"nactor/internal/sys/stage"
)

// pacedConn is a connection whose timeouts apply to progress rather than to the whole transfer:
// each chunk read or written extends the deadline. A large config gets through a slow link, while a
// client that transfers less than a chunk per timeout is disconnected.
type pacedConn struct {
	net.Conn
	stages        *stage.Stages // a stage ends after a read, and before a write
	reads, writes slidingDeadline
	read, written int  // bytes since the last full chunk
	smallBuffer   bool // the kernel's send buffer has been reduced
	writing       atomic.Bool
	peeked        []byte // what awaitHangup has read
}

const (
	// chunkSize is how many bytes must be transferred per timeout. With the default timeouts that
	// is 13 KB/s for requests and half as much for responses.
	chunkSize = 64 << 10
	// maxCredit caps the time that a fast client can bank, as a multiple of the timeout.
	// Rate-limited clients send a burst and then pause.
	maxCredit = 6
	// slack is how late a deadline may fire.
	slack = time.Second
)

// slidingDeadline is a deadline that can be extended. fasthttp sets three deadlines per request, so
// they are applied lazily: only before a read or write, and only if the one in effect is not close
// enough.
type slidingDeadline struct {
	timeout time.Duration
	end     time.Time // zero for no deadline
	armed   time.Time // the deadline set on the underlying connection
}

// arm applies the deadline before a read or write, if needed.
func (p *slidingDeadline) arm(set func(time.Time) error) error {
	late := p.armed.Sub(p.end)
	if p.end.IsZero() && p.armed.IsZero() || !p.end.IsZero() && late >= 0 && late <= slack {
		return nil
	}
	if p.armed = p.end; !p.end.IsZero() {
		p.armed = p.end.Add(slack)
	}
	return set(p.armed)
}

// extend moves the deadline after a chunk was transferred.
func (p *slidingDeadline) extend() {
	if p.end.IsZero() {
		return
	}
	p.end = p.end.Add(p.timeout)
	if latest := time.Now().Add(maxCredit * p.timeout); latest.Before(p.end) {
		p.end = latest
	}
}

// SetReadDeadline implements [net.Conn]. Like the other two setters, it takes effect with the next
// call and does not interrupt a blocked one.
func (c *pacedConn) SetReadDeadline(t time.Time) error {
	c.reads.end = t
	return nil
}

// SetWriteDeadline implements [net.Conn].
func (c *pacedConn) SetWriteDeadline(t time.Time) error {
	c.writes.end, c.written = t, 0
	return nil
}

// SetDeadline implements [net.Conn].
func (c *pacedConn) SetDeadline(t time.Time) error {
	c.reads.end, c.writes.end = t, t
	return nil
}

// Read implements [net.Conn].
func (c *pacedConn) Read(b []byte) (int, error) {
	if n := copy(b, c.peeked); n > 0 {
		c.peeked = c.peeked[n:]
		return n, nil
	}
	if err := c.reads.arm(c.Conn.SetReadDeadline); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	c.stages.End()
	if c.read += n; c.read >= chunkSize {
		c.read = 0
		c.reads.extend()
	}
	return n, err
}

// Write implements [net.Conn].
func (c *pacedConn) Write(b []byte) (written int, err error) {
	if string(b) == continueResponse {
		return len(b), nil
	}
	c.stages.End()
	c.writing.Store(true)
	defer c.writing.Store(false)
	if c.written+len(b) >= chunkSize && !c.smallBuffer {
		c.smallBuffer = true
		shrinkSendBuffer(c.Conn)
	}
	for {
		if err := c.writes.arm(c.Conn.SetWriteDeadline); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(b[:min(len(b), chunkSize)])
		written += n
		if c.written += n; c.written >= chunkSize { // also over the many writes of a streamed body
			c.written -= chunkSize
			c.writes.extend()
		}
		if b = b[n:]; err != nil || len(b) == 0 {
			return written, err
		}
	}
}

// interrupt fails a read or write that is waiting for the client. Unlike the other methods, it may be
// called from any goroutine. A handler that is still running can send its response.
func (c *pacedConn) interrupt() {
	past := time.Unix(1, 0)
	_ = c.Conn.SetReadDeadline(past) // it fails only if the connection is closed
	if c.writing.Load() {
		_ = c.Conn.SetWriteDeadline(past)
	}
}

// shrinkSendBuffer reduces the kernel's send buffer. The kernel accepts more data only after a
// third of the buffer has drained, so a large buffer would hide a slow client's progress for a long
// time.
func shrinkSendBuffer(c net.Conn) {
	for {
		if tcp, ok := c.(interface{ SetWriteBuffer(int) error }); ok {
			_ = tcp.SetWriteBuffer(4 * chunkSize) // on failure, progress is just tracked less precisely
			return
		}
		wrapper, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return
		}
		c = wrapper.NetConn()
	}
}
