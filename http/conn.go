package http

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"nactor/internal/admission"
	"nactor/internal/events"
	"nactor/internal/sys/socket"

	"github.com/valyala/fasthttp"
)

// clientConn is an accepted connection. Only its own goroutine reads from it.
type clientConn struct {
	pacedConn
	set *connSet
	ip  netip.Addr

	turn     admission.Conn
	holding  *admission.Holding
	listened int // the most configs in one of its long polls

	sameUser *bool // caches [request.fromServerUser]

	idle, retired atomic.Bool // see [clientConn.retire]

	// origin is the context of the last write. Heartbeats share it, which saves them an allocation.
	origin *events.OriginContext

	// buffered mirrors fasthttp's read buffer, and replay is what the next reads return first. See
	// [clientConn.serveAgain].
	buffered, replay []byte
	bufferSize       int  // of the server that is reading
	bufferedServed   bool // buffered starts with a request that has been served: the current one is pipelined

	// chunked is the reservation of the chunked body that is being read, if any, and chunkedRead is
	// how much of it has arrived.
	chunked     *reservation
	chunkedRead int
	noMemory    bool // a read failed because the memory budget is exhausted
}

func (s *Server) newConn(raw net.Conn) *clientConn {
	c := &clientConn{set: &s.conns, bufferSize: readBufferSize, pacedConn: pacedConn{
		Conn: socket.Direct(raw), stages: &s.stages,
		reads: slidingDeadline{timeout: s.cfg.ReadTimeout}, writes: slidingDeadline{timeout: s.cfg.WriteTimeout},
	}}
	if remote, ok := raw.RemoteAddr().(*net.TCPAddr); ok {
		c.ip = remote.AddrPort().Addr().Unmap()
	}
	return c
}

func connOf(ctx *fasthttp.RequestCtx) *clientConn { return ctx.Conn().(*clientConn) }

// Read implements [net.Conn].
func (c *clientConn) Read(b []byte) (n int, err error) {
	if c.chunked != nil {
		// fasthttp allocates each chunk in full before it reads it, so b counts too.
		if size := c.chunkedRead + len(b); size > largeBody+readBufferSize && !c.chunked.growTo(int64(size)*bodyCost) {
			c.noMemory = true
			return 0, errNoMemory
		}
	}
	// b is the free part of fasthttp's buffer, so the rest of that holds the bytes read last.
	switch keep := min(c.bufferSize-len(b), len(c.buffered)); {
	case keep > 0:
		c.buffered = slices.Delete(c.buffered, 0, len(c.buffered)-keep)
	case cap(c.buffered) > maxIdleMirror:
		c.buffered = nil
	default:
		c.buffered = c.buffered[:0]
	}
	c.bufferedServed = false
	if len(c.replay) > 0 {
		n = copy(b, c.replay)
		c.replay = c.replay[n:]
	} else {
		n, err = c.pacedConn.Read(b)
	}
	c.chunkedRead += n
	if len(b) <= c.bufferSize {
		c.buffered = append(c.buffered, b[:n]...)
	}
	return n, err
}

// maxIdleMirror is how much memory an idle connection keeps for [clientConn.buffered].
const maxIdleMirror = 2 << 10

// enter records fasthttp's state of the connection.
func (c *clientConn) enter(state fasthttp.ConnState) {
	c.idle.Store(state == fasthttp.StateIdle)
	if state == fasthttp.StateIdle {
		c.bufferedServed = true
		if c.retired.Load() {
			c.retire()
		}
	}
}

// retire closes the connection once it has no request. Any goroutine may call it.
func (c *clientConn) retire() {
	c.retired.Store(true)
	if c.idle.Load() {
		c.pacedConn.Close() // its read fails, and fasthttp does the rest
	}
}

// Close implements [net.Conn].
func (c *clientConn) Close() error {
	c.set.remove(c)
	c.holding.Close()
	return c.pacedConn.Close()
}

// connSet tracks the open connections, and enforces the limits on their number.
type connSet struct {
	mu    sync.Mutex
	open  map[*clientConn]struct{}
	perIP map[netip.Addr]int
}

// add adds a connection. If that would exceed a limit, it returns the status and the reason with
// which to reject the connection.
func (s *connSet) add(c *clientConn, limits Limits) (status int, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c.ip.IsValid() && s.perIP[c.ip] >= limits.ConnectionsByIP:
		return fasthttp.StatusTooManyRequests, "too many connections from one IP address: the limit is nactor.http.max-connections-per-ip"
	case len(s.open) >= limits.Connections:
		return fasthttp.StatusServiceUnavailable, "too many connections: the limit is nactor.http.max-connections"
	case s.open == nil:
		s.open, s.perIP = map[*clientConn]struct{}{}, map[netip.Addr]int{}
	}
	s.open[c] = struct{}{}
	s.perIP[c.ip]++
	return 0, ""
}

func (s *connSet) remove(c *clientConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, open := s.open[c]; !open {
		return
	}
	delete(s.open, c)
	if s.perIP[c.ip]--; s.perIP[c.ip] == 0 {
		delete(s.perIP, c.ip)
	}
}

func (s *connSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open)
}

func (s *connSet) all() []*clientConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.open))
}

// closeAll closes all connections and returns their number.
func (s *connSet) closeAll() int {
	all := s.all()
	for _, c := range all {
		c.Close()
	}
	return len(all)
}
