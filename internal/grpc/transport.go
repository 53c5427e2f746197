package grpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/stats"

	"nactor/internal/budget"
)

// transport is one TCP connection. Its ID, "<unix ms>_<ip>_<port>", also identifies the client
// registered on it, because a client sends all its requests over one connection.
type transport struct {
	id     string
	remote netip.AddrPort
	conn   net.Conn // nil if unknown; close is then a no-op

	once       sync.Once
	registered chan struct{} // closed when a client has registered
	client     atomic.Pointer[client]
	lastActive atomic.Int64 // when the client last sent a message, in Unix ns
}

func (t *transport) touch() { t.lastActive.Store(time.Now().UnixNano()) }

func (t *transport) idle(now time.Time) time.Duration {
	return now.Sub(time.Unix(0, t.lastActive.Load()))
}

func (t *transport) close() {
	if t.conn != nil {
		t.conn.Close()
	}
}

type transportKey struct{}

func transportOf(ctx context.Context) *transport {
	t, _ := ctx.Value(transportKey{}).(*transport)
	return t
}

// trackingListener indexes open TCP connections by remote address, because gRPC does not expose
// them.
type trackingListener struct {
	net.Listener
	memory     *budget.Budget
	maxMessage int      // in bytes
	open       sync.Map // remote address to *trackedConn
}

// Accept implements [net.Listener].
func (c *trackingListener) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err != nil {
		return nil, err
	}
	tracked := &trackedConn{Conn: conn, listener: c, key: conn.RemoteAddr().String(), inbound: inboundTracker{memory: c.memory, maxMessage: c.maxMessage}}
	c.open.Store(tracked.key, tracked)
	return tracked, nil
}

type trackedConn struct {
	net.Conn
	listener *trackingListener
	key      string
	inbound  inboundTracker
}

var errNoMemory = errors.New("message exceeds the memory available for large requests")

// Read implements [net.Conn].
func (t *trackedConn) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	if !t.inbound.scan(b[:n]) {
		return 0, errNoMemory
	}
	return n, err
}

// closeStalled closes connections whose incomplete messages are making no progress.
func (c *trackingListener) closeStalled(now time.Time) {
	c.open.Range(func(_, conn any) bool {
		if t := conn.(*trackedConn); t.inbound.stalled(now) {
			t.Close()
		}
		return true
	})
}

// Close implements [net.Conn].
func (t *trackedConn) Close() error {
	t.listener.open.CompareAndDelete(t.key, t)
	t.inbound.close()
	return t.Conn.Close()
}

// TagConn implements [stats.Handler]. It attaches a transport to a new TCP connection.
func (s *Server) TagConn(ctx context.Context, info *stats.ConnTagInfo) context.Context {
	remote, _ := netip.ParseAddrPort(info.RemoteAddr.String())
	remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
	t := &transport{
		id:         fmt.Sprintf("%d_%s_%d", time.Now().UnixMilli(), remote.Addr(), remote.Port()),
		remote:     remote,
		registered: make(chan struct{}),
	}
	if conn, ok := s.conns.open.Load(info.RemoteAddr.String()); ok {
		t.conn = conn.(net.Conn)
	}
	t.touch()
	return context.WithValue(ctx, transportKey{}, t)
}

// HandleConn implements [stats.Handler]. It removes the client when its TCP connection ends.
func (s *Server) HandleConn(ctx context.Context, event stats.ConnStats) {
	if _, ended := event.(*stats.ConnEnd); !ended {
		return
	}
	if t := transportOf(ctx); t != nil {
		if c := t.client.Load(); c != nil {
			s.removeClient(c)
		}
	}
}

// TagRPC implements [stats.Handler].
func (s *Server) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

// HandleRPC implements [stats.Handler].
func (s *Server) HandleRPC(context.Context, stats.RPCStats) {}
