package transport

import (
	"io"
	"net"
	"time"
)

// Raft gives each request a fixed time, which a large one exceeds on a thin link. Its sender cannot
// see that it makes progress, because the buffers of kernels, relays and proxies hold megabytes. So on
// a connection of kindRaft, the receiver sends acks while a request is arriving. Each is one byte,
// and all precede the response.
const (
	ackByte     = 0xc1 // begins no MessagePack value, and so no response
	ackInterval = 250 * time.Millisecond
	// maxRequestSilence ends a request that has stopped arriving. Raft's main loop reads a snapshot, and
	// votes in no election meanwhile.
	maxRequestSilence = 2 * rpcTimeout
)

// receiverConn is an inbound raft connection. Reads and writes alternate on it.
type receiverConn struct {
	net.Conn
	ackDue time.Time // zero between requests
}

// Read implements [net.Conn].
func (c *receiverConn) Read(p []byte) (int, error) {
	if !c.ackDue.IsZero() {
		_ = c.SetReadDeadline(time.Now().Add(maxRequestSilence)) // the read reports any error
	}
	n, err := c.Conn.Read(p)
	if err != nil {
		abort(c.Conn) // raft would go on reading the rest of a snapshot
		return n, err
	}
	now := time.Now()
	if now.Before(c.ackDue) {
		return n, nil
	}
	if !c.ackDue.IsZero() {
		_, _ = c.Conn.Write([]byte{ackByte}) // the next read reports any error
	}
	c.ackDue = now.Add(ackInterval)
	return n, nil
}

// Write implements [net.Conn].
func (c *receiverConn) Write(p []byte) (int, error) {
	c.ackDue = time.Time{}
	_ = c.SetReadDeadline(time.Time{}) // the write reports any error
	return c.Conn.Write(p)
}

// senderConn is an outbound connection of kindRaft. Each ack restarts the timeout of the request.
type senderConn struct {
	net.Conn
	onAck    func()
	timeout  time.Duration
	response chan firstByte // nil between requests
}

// firstByte is the beginning of a response.
type firstByte struct {
	value byte
	err   error
}

// SetDeadline implements [net.Conn]. Raft calls it before each request.
func (c *senderConn) SetDeadline(t time.Time) error {
	c.timeout = time.Until(t)
	return c.Conn.SetDeadline(t)
}

// Write implements [net.Conn]. It blocks while the buffers are full, so another goroutine reads the
// acks. That one ends with the request or the connection.
func (c *senderConn) Write(p []byte) (int, error) {
	if c.response == nil {
		response, timeout := make(chan firstByte, 1), c.timeout
		c.response = response
		go func() { response <- c.readAcks(timeout) }()
	}
	return c.Conn.Write(p)
}

func (c *senderConn) readAcks(timeout time.Duration) firstByte {
	b := make([]byte, 1)
	for {
		if _, err := io.ReadFull(c.Conn, b); err != nil || b[0] != ackByte {
			return firstByte{b[0], err}
		}
		c.onAck()
		_ = c.Conn.SetDeadline(time.Now().Add(timeout)) // the next read reports any error
	}
}

// Read implements [net.Conn].
func (c *senderConn) Read(p []byte) (int, error) {
	if c.response == nil || len(p) == 0 {
		return c.Conn.Read(p)
	}
	first := <-c.response
	c.response = nil
	if first.err != nil {
		return 0, first.err
	}
	p[0] = first.value
	return 1, nil
}

// NetConn returns the underlying connection, for [abort].
func (c *senderConn) NetConn() net.Conn { return c.Conn }
