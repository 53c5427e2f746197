package guard

import (
	"bufio"
	"net"
	"time"
)

// http2Preface is how a plaintext gRPC connection begins. No connection between nodes does.
const http2Preface = 'P'

// divert passes a plaintext gRPC connection to the filter's handler for its address, if there is one,
// and returns nil. Otherwise it returns the connection to authenticate.
func (l *Listener) divert(v *pendingConn) net.Conn {
	if l.plainGRPC == nil {
		return v.conn
	}
	handle := l.plainGRPC(peerIP(v.conn))
	if handle == nil {
		return v.conn
	}
	conn := &peekedConn{v.conn, bufio.NewReaderSize(v.conn, 16)}
	_ = conn.SetReadDeadline(time.Now().Add(handshakeTimeout)) // if it fails, so does the read
	first, _ := conn.reader.Peek(1)
	_ = conn.SetReadDeadline(time.Time{})
	if len(first) == 0 || first[0] != http2Preface {
		return conn
	}
	if l.gate.leave(v) {
		handle(conn)
	}
	return nil
}

// peekedConn is a connection whose first bytes have been buffered.
type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(b []byte) (int, error) { return c.reader.Read(b) }
