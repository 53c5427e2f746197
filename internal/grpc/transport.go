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

	"google.golang.org/grpc/mem"
	grpcpeer "google.golang.org/grpc/peer"

	"nactor/internal/admission"
	"nactor/internal/sys/socket"
	"nactor/internal/sys/wake"
)

// transport is one TCP connection. Its ID, "<unix ms>_<ip>_<port>", also identifies the client
// registered on it, because a client sends all its requests over one connection.
type transport struct {
	net.Conn
	listener *trackingListener
	inbound  inboundTracker
	id       string
	remote   netip.AddrPort
	remoteIP string
	holding  *admission.Holding
	turn     admission.Conn

	once       sync.Once
	registered chan struct{} // closed when a client has registered
	client     atomic.Pointer[client]
	lastActive atomic.Int64   // when the client last sent a message, in Unix ns
	waiting    atomic.Int32   // its requests that wait for admission
	admitted   wake.Broadcast // one of them no longer does
}

func (t *transport) touch() { t.lastActive.Store(time.Now().UnixNano()) }

func (t *transport) idle(now time.Time) time.Duration {
	return now.Sub(time.Unix(0, t.lastActive.Load()))
}

var errNoMemory = errors.New("message exceeds the memory available for large requests")

// Read implements [net.Conn].
func (t *transport) Read(b []byte) (int, error) {
	t.awaitRoom()
	n, err := t.Conn.Read(b)
	if !t.inbound.scan(b[:n]) {
		return 0, errNoMemory
	}
	return n, err
}

// ReadOnReady is an optional method that gRPC prefers to Read. With it, an idle connection from
// [socket.Direct] holds no read buffer.
func (t *transport) ReadOnReady(size int, pool mem.BufferPool) (*[]byte, int, error) {
	t.awaitRoom()
	b, n, err := socket.ReadPooled(t.Conn, size, pool)
	if n > 0 && !t.inbound.scan((*b)[:n]) {
		return b, 0, errNoMemory
	}
	return b, n, err
}

// Close implements [net.Conn].
func (t *transport) Close() error {
	t.listener.open.CompareAndDelete(t.id, t)
	t.inbound.close()
	t.holding.Close()
	return t.Conn.Close()
}

// transportAddr is a remote address that leads back to its connection, which gRPC does not expose
// to handlers. A stats handler could provide that too, but makes every call slower.
type transportAddr struct {
	net.Addr
	transport *transport
}

// RemoteAddr implements [net.Conn].
func (t *transport) RemoteAddr() net.Addr { return transportAddr{t.Conn.RemoteAddr(), t} }

// transportOf returns the connection of a call.
func transportOf(ctx context.Context) *transport {
	p, _ := grpcpeer.FromContext(ctx)
	return p.Addr.(transportAddr).transport
}

// trackingListener accepts transports, and keeps the set of open ones.
type trackingListener struct {
	net.Listener
	memory     *admission.Controller
	limits     func() *Limits
	maxMessage int      // in bytes
	open       sync.Map // of *transport, by ID
	accepted   int
}

// acceptBatch is how many connections are accepted before the rest of the node gets its turn. Accepting is far
// cheaper than the handshake that follows.
const acceptBatch = 16

// Accept implements [net.Listener].
func (l *trackingListener) Accept() (net.Conn, error) {
	for {
		if l.accepted++; l.accepted%acceptBatch == 0 {
			l.memory.Queue(context.Background(), admission.Read, netip.Addr{})()
		}
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		remote, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
		remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
		if holding, err := l.memory.ConnectClient(remote.Addr(), !l.limits().ByMemory); err == nil {
			return l.track(conn, remote, holding), nil
		}
		conn.Close() // a handshake would cost the memory that is lacking; SDKs try another node, with backoff
	}
}

func (l *trackingListener) track(conn net.Conn, remote netip.AddrPort, holding *admission.Holding) *transport {
	t := &transport{
		Conn: socket.Direct(conn), listener: l, inbound: inboundTracker{memory: l.memory, maxMessage: l.maxMessage},
		remote: remote, remoteIP: remote.Addr().String(), registered: make(chan struct{}), holding: holding,
	}
	t.touch()
	// A client can connect to two of this node's addresses at once from the same port.
	for ms := time.Now().UnixMilli(); ; ms++ {
		t.id = fmt.Sprintf("%d_%s_%d", ms, remote.Addr(), remote.Port())
		if _, taken := l.open.LoadOrStore(t.id, t); !taken {
			return t
		}
	}
}

// closeStalled closes connections whose incomplete messages are making no progress.
func (l *trackingListener) closeStalled(now time.Time) {
	for _, value := range l.open.Range {
		if t := value.(*transport); t.inbound.stalled(now) {
			t.Close()
		}
	}
}
