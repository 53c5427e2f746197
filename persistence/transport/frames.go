package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"nactor/persistence/entries"
	"nactor/persistence/file"
)

// Requests between members, other than raft's own messages, use a connection that begins with 'F'.
// Requests and responses alternate on it, each framed as
//
//	length      4 bytes big endian, of the body
//	CRC-32C     4 bytes big endian, of the body
//	body
const (
	frameHeader        = 8
	maxRequest         = entries.MaxSize + 4096
	MaxResponse        = 4096
	forwardIdleTimeout = time.Minute
)

// Forwarder sends requests to another member, where [quorum.Store.Serve] handles them. A request
// may be delivered more than once.
type Forwarder interface {
	// Call sends a request to the member with the given id and address ("host:port"), and returns
	// its response.
	Call(ctx context.Context, id, address string, request []byte) ([]byte, error)
}

func writeFrame(w io.Writer, body []byte) error {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, frameHeader+len(body)), uint32(len(body)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(body, file.Castagnoli))
	_, err := w.Write(append(b, body...))
	return err
}

// readFrame reads a body of at most limit bytes. It allocates as data arrives, not from the
// announced length.
func readFrame(r io.Reader, limit int) ([]byte, error) {
	var head [frameHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n < 2 || int64(n) > int64(limit) {
		return nil, fmt.Errorf("invalid frame length %d, the limit is %d", n, limit)
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(n)))
	switch {
	case err != nil:
		return nil, err
	case len(body) < int(n):
		return nil, io.ErrUnexpectedEOF
	case crc32.Checksum(body, file.Castagnoli) != binary.BigEndian.Uint32(head[4:]):
		return nil, errors.New("frame has a wrong checksum")
	}
	return body, nil
}

// streamForwarder is a [Forwarder] over raft's stream layer. It keeps up to maxPool connections to
// one member open, because writes and pings overlap, and a handshake takes long on busy nodes.
type streamForwarder struct {
	m *mux

	mu   sync.Mutex
	idle []net.Conn
	to   string
}

// Call implements [Forwarder].
func (s *streamForwarder) Call(ctx context.Context, _, address string, body []byte) ([]byte, error) {
	for {
		c, reused, err := s.connect(ctx, address)
		if err != nil {
			return nil, fmt.Errorf("connect to %s: %w", address, err)
		}
		out, err := s.exchange(ctx, c, address, body)
		if err == nil {
			return out, nil
		}
		// Retry if a reused connection failed: the peer may have closed it as idle, or restarted.
		if !reused || ctx.Err() != nil {
			return nil, fmt.Errorf("request to %s: %w", address, err)
		}
	}
}

// exchange sends a request and reads the response. It keeps the connection for reuse, or closes it
// on an error.
func (s *streamForwarder) exchange(ctx context.Context, c net.Conn, address string, body []byte) (out []byte, err error) {
	stop := context.AfterFunc(ctx, func() { abort(c) })
	if deadline, ok := ctx.Deadline(); ok {
		_ = c.SetDeadline(deadline) // AfterFunc aborts the connection anyway
	}
	if err = writeFrame(c, body); err == nil {
		out, err = readFrame(c, MaxResponse)
	}
	if !stop() || err != nil {
		abort(c)
		return out, err
	}
	s.keep(c, address)
	return out, nil
}

// abort closes a connection and discards its unsent data. Otherwise the kernel would keep an
// abandoned request during a network partition and deliver it afterwards, undoing later changes.
func abort(c net.Conn) {
	socket := innermost(c)
	if tcp, ok := socket.(interface{ SetLinger(sec int) error }); ok {
		_ = tcp.SetLinger(0)
	}
	socket.Close() // first, or TLS would wait up to 5 s for room to send its alert
	c.Close()
}

func innermost(c net.Conn) net.Conn {
	for {
		switch wrapper := c.(type) {
		case *muxConn:
			c = wrapper.Conn
		case interface{ NetConn() net.Conn }:
			c = wrapper.NetConn()
		default:
			return c
		}
	}
}

func (s *streamForwarder) connect(ctx context.Context, address string) (c net.Conn, reused bool, err error) {
	if c := s.take(address); c != nil {
		return c, true, nil
	}
	timeout := 5 * time.Second
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Millisecond)
	}
	c, err = s.m.dial(raft.ServerAddress(address), timeout, kindForward)
	return c, false, err
}

// take returns the idle connection to an address that was used last, or nil. It closes those to another.
func (s *streamForwarder) take(address string) (c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.to != address {
		for _, other := range s.idle {
			other.Close()
		}
		s.idle, s.to = nil, address
	}
	if last := len(s.idle) - 1; last >= 0 {
		c, s.idle = s.idle[last], s.idle[:last]
	}
	return c
}

func (s *streamForwarder) keep(c net.Conn, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.to != address || len(s.idle) == maxPool || s.m.isClosed() {
		c.Close()
		return
	}
	s.idle = append(s.idle, c)
}

// serveForward serves the requests of one connection.
func (m *mux) serveForward(c net.Conn) {
	for {
		_ = c.SetDeadline(time.Now().Add(forwardIdleTimeout)) // Close also ends it
		body, err := readFrame(c, maxRequest)
		if err != nil {
			return // the peer is gone, or the framing is broken
		}
		if err := writeFrame(c, m.serve(body)); err != nil {
			return
		}
	}
}
