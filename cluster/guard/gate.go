package guard

import (
	"container/list"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"nactor/internal/sys/errno"
)

const (
	// handshakeTimeout is how long a connection has to authenticate.
	handshakeTimeout = 5 * time.Second
	// maxPending limits the connections that have not authenticated yet.
	maxPending = 256
)

// Reasons for rejecting a connection. They are keys of the map that Rejected returns.
const (
	ReasonResources = "shortage" // accept failed for lack of resources, such as file descriptors
	ReasonAddress   = "address"  // the source address is not a member's
	ReasonEvicted   = "crowded"  // the oldest of too many unauthenticated connections
	ReasonClosed    = "closed"   // closed before the handshake, as by a port probe
	ReasonTimeout   = "slow"     // did not finish the handshake in time
	ReasonPlaintext = "plain"    // does not use TLS, so it has no key
	ReasonKey       = "key"      // has a different key, or none
	ReasonHandshake = "broken"   // any other handshake failure
)

// gate tracks connections until they have authenticated, and limits their number. When it is full,
// it evicts the oldest: a real peer needs only milliseconds, so the oldest is the least likely to
// be one.
type gate struct {
	key        Key
	allowed    func(netip.Addr) bool // nil allows all addresses
	rejections *rejections

	mu      sync.Mutex
	pending list.List // of *pendingConn, oldest first
}

// pendingConn is a connection that has not authenticated yet.
type pendingConn struct {
	conn    net.Conn
	elem    *list.Element
	evicted chan struct{} // closed on eviction
}

// enter starts tracking a connection. If its address is not allowed, enter closes it and returns
// nil. It does not block.
func (d *gate) enter(c net.Conn) *pendingConn {
	addr := peerIP(c)
	switch {
	case d.key.IsZero() && !addr.IsLoopback():
		d.rejections.record(ReasonAddress, addr.String(), ErrNoKey)
		c.Close()
		return nil
	case d.allowed != nil && !d.allowed(addr):
		d.rejections.record(ReasonAddress, addr.String(), "not the address of a member")
		c.Close()
		return nil
	}
	v := &pendingConn{conn: c, evicted: make(chan struct{})}
	d.mu.Lock()
	var oldest *pendingConn
	if d.pending.Len() >= maxPending {
		oldest = d.pending.Remove(d.pending.Front()).(*pendingConn)
		oldest.elem = nil
	}
	v.elem = d.pending.PushBack(v)
	d.mu.Unlock()
	if oldest != nil {
		close(oldest.evicted)
		oldest.conn.Close()
		d.rejections.record(ReasonEvicted, peerIP(oldest.conn).String(), "too many pending handshakes")
	}
	return v
}

// leave stops tracking a connection, whatever the outcome of its handshake. It returns false if the
// connection was evicted.
func (d *gate) leave(v *pendingConn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if v.elem == nil {
		return false
	}
	d.pending.Remove(v.elem)
	v.elem = nil
	return true
}

// failed records a failed handshake.
func (d *gate) failed(v *pendingConn, err error) {
	select {
	case <-v.evicted:
		return // already counted on eviction
	default:
	}
	reason := handshakeReason(err)
	if reason == ReasonClosed {
		d.rejections.count(reason)
		return
	}
	var detail any = err
	switch reason {
	case ReasonPlaintext:
		detail = "the peer does not use TLS: set " + Property + " on that node too"
	case ReasonKey:
		detail = ErrKeyMismatch
	}
	d.rejections.record(reason, peerIP(v.conn).String(), detail)
}

// closeAll closes all pending connections.
func (d *gate) closeAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for e := d.pending.Front(); e != nil; e = e.Next() {
		e.Value.(*pendingConn).conn.Close()
	}
}

// handshakeReason classifies a handshake error.
func handshakeReason(err error) string {
	var record tls.RecordHeaderError
	var op *net.OpError
	switch {
	case errors.Is(err, ErrKeyMismatch):
		return ReasonKey
	case errors.As(err, &record):
		return ReasonPlaintext
	case errors.As(err, &op) && op.Op == "remote error": // the peer sent a TLS alert
		return ReasonKey
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ReasonTimeout
	case errors.Is(err, io.EOF), errno.Is(err, syscall.ECONNRESET, syscall.EPIPE):
		return ReasonClosed
	case err != nil && err.Error() == "tls: client didn't provide a certificate":
		return ReasonKey
	}
	return ReasonHandshake
}

// peerIP returns the peer's IP address, or the zero Addr if it has none.
func peerIP(c net.Conn) netip.Addr {
	if a, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}
