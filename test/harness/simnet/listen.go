package simnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

const (
	backlog = 256
	// A SYN is sent again after synTimeout, which doubles up to lastSynTimeout.
	synTimeout, lastSynTimeout = time.Second, 32 * time.Second
)

type listener struct {
	host   *Host
	port   Port
	queue  chan *conn
	closed chan struct{}
}

// Listen opens a TCP port.
func (h *Host) Listen(addr string) (net.Listener, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	port, err := bind(h, h.listeners, addr)
	if err != nil {
		return nil, err
	}
	h.listeners[port] = &listener{h, port, make(chan *conn, backlog), make(chan struct{})}
	return h.listeners[port], nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: net.ErrClosed}
	}
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.host.addr(l.port)) }

func (l *listener) Close() error {
	l.host.net.mu.Lock()
	defer l.host.net.mu.Unlock()
	l.close()
	return nil
}

// close is called with the lock held.
func (l *listener) close() {
	if l.host.listeners[l.port] != l {
		return
	}
	delete(l.host.listeners, l.port)
	close(l.closed)
	for {
		select {
		case c := <-l.queue:
			c.close(true)
		default:
			return
		}
	}
}

// DialContext connects to a TCP port. An address that no host has refuses connections.
func (h *Host) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	h.net.mu.Lock()
	target := h.name
	if host := h.net.hostAt(to.Addr()); host != nil {
		target = host.name
	}
	wait := 2 * h.net.latency(h.name, target)
	h.net.mu.Unlock()
	for retry := synTimeout; err == nil; wait, retry = retry, 2*retry {
		select {
		case <-time.After(wait):
			var c *conn
			if c, err = h.connect(to); c != nil {
				return c, nil
			}
		case <-ctx.Done():
			err = os.ErrDeadlineExceeded
		}
		if err == nil && retry > lastSynTimeout {
			err = syscall.ETIMEDOUT
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
}

// connect sends one SYN. It returns nil twice if there is no response.
func (h *Host) connect(addr netip.AddrPort) (*conn, error) {
	n, port := h.net, Port(addr.Port())
	n.mu.Lock()
	defer n.mu.Unlock()
	to := n.hostAt(addr.Addr())
	switch {
	case h.dead:
		return nil, net.ErrClosed
	case to == nil:
		return nil, syscall.ECONNREFUSED
	}
	l, action := to.listeners[port], n.action(h.name, to.name, port)
	switch {
	case n.shouldDrop(h.name, to.name), !n.reachable(to.name, h.name), action == Discard:
		return nil, nil
	case l == nil, action == Refuse:
		return nil, syscall.ECONNREFUSED
	case len(l.queue) == backlog:
		return nil, nil
	}
	n.stats.Streams++
	near, far := newConn(h, h.ephemeralPort()), newConn(to, port)
	near.peer, far.peer = far, near
	l.queue <- far
	return near, nil
}
