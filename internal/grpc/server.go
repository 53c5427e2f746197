package grpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"

	"nactor/internal/admission"
	"nactor/internal/auth/access"
	"nactor/internal/configs/center"
	"nactor/internal/events"
	"nactor/internal/logging"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/outage"
)

// Config holds the dependencies and settings of a [Server].
type Config struct {
	Logger      *slog.Logger
	Registry    naming.Registry
	Reader      naming.Reader
	Connections naming.Connections
	Configs     *center.Service
	MCP         *mcp.Registry
	Functions   string // "naming" or "config" to serve only that; empty for both
	Standalone  bool   // there is no other node for its clients
	Switches    func() *naming.Switches
	Access      *access.Control
	Events      *events.Recorder // may be nil
	Outages     *outage.Tracker  // may be nil

	Readiness func() Readiness
	// Stale reports whether Reader is out of date, and must not be pushed. It may be nil.
	Stale func() bool
	// In1XMode reports whether the cluster is in 1.X mode, in which naming requests are rejected.
	In1XMode func() bool
	// Rejections counts those requests. It may be nil.
	Rejections *Rejections

	// Announce, if not nil, sends a message to [Server.ReceiveRevocations] of the other nodes. It must not block.
	Announce func([]byte)

	// OnRequest, if not nil, is called with the type and latency of each request. kind is empty for
	// an unknown type.
	OnRequest func(kind string, took time.Duration)

	Admission  *admission.Controller // nil admits everything
	MaxMessage int                   // in bytes; default 10 MiB, as in Nacos
	Compress   bool                  // send large lists with gzip to clients that accept it
	PushWindow time.Duration         // longest time to coalesce changes after a push; default 500 ms, as in Nacos
	Limits     func() *Limits        // returns a new pointer after a change; default [DefaultLimits]

	ConfigWatches, ServiceWatches WatchLimits
}

const (
	// shutdownGrace is how long clients have to finish requests and reconnect elsewhere when the server stops.
	shutdownGrace = time.Second
	// revokeGrace precedes it while a client reads the notifications that come before its redirect.
	revokeGrace = 2 * time.Second

	// readBuffer is the size of a connection's read buffer. Where [socket.Direct] is not available,
	// an idle connection holds one, and gRPC's default is 32 KiB. Larger reads bypass the buffer.
	readBuffer = 4 << 10
	// flowWindow is the HTTP/2 flow control window. Setting it disables gRPC's dynamic window
	// sizing, which costs a ping round trip for nearly every request.
	flowWindow = 256 << 10

	defaultMaxMessage = 10 << 20

	// Per-connection limits. An SDK has one stream plus one request in flight per application
	// thread; requests over the limit queue in the client.
	maxStreams = 256
	maxHeaders = 64 << 10
	// handshakeTimeout bounds the HTTP/2 handshake. maxConnectionIdle is how long a connection
	// without any open RPC is kept; a registered client always has its stream open.
	handshakeTimeout  = 5 * time.Second
	maxConnectionIdle = time.Minute
)

// Server is the gRPC server for 2.x clients. Create it with [New].
type Server struct {
	redirects redirects // by an unready node
	moved     redirects // by [Server.rebalance]
	cfg       Config
	grpc      *grpc.Server
	conns     *trackingListener

	mu           sync.Mutex
	clients      map[string]*client // by connection ID
	clientsPerIP map[string]int
	closing      bool

	watches     watchIndex
	revocations revocationQueue

	lastRequestID atomic.Uint64 // of server-to-client requests
	stats         pushStats
	shed          atomic.Int64
	shedLog       logging.Limiter
	refused       logging.Once
	stopped       context.Context // ends when Shutdown closes the connections
	stop          context.CancelFunc
	wg            sync.WaitGroup
}

// New returns a server. Call [Server.Serve] to start it.
func New(cfg Config) *Server {
	if cfg.MaxMessage == 0 {
		cfg.MaxMessage = defaultMaxMessage
	}
	if cfg.Limits == nil {
		cfg.Limits = func() *Limits { return DefaultLimits }
	}
	if cfg.Rejections == nil {
		cfg.Rejections = &Rejections{}
	}
	if cfg.PushWindow == 0 {
		cfg.PushWindow = defaultPushWindow
	}
	s := &Server{
		cfg: cfg, clients: map[string]*client{}, clientsPerIP: map[string]int{},
		conns: &trackingListener{memory: cfg.Admission, limits: cfg.Limits, maxMessage: cfg.MaxMessage},
	}
	s.stopped, s.stop = context.WithCancel(context.Background())
	s.grpc = grpc.NewServer(
		grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(proto.Name)}),
		grpc.MaxRecvMsgSize(cfg.MaxMessage),
		grpc.ReadBufferSize(readBuffer),
		grpc.InitialWindowSize(flowWindow),
		grpc.InitialConnWindowSize(flowWindow),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.MaxHeaderListSize(maxHeaders),
		grpc.ConnectionTimeout(handshakeTimeout),
		// SDKs ping at least once a minute. A peer that disappears without closing its connection
		// is detected within 40 s.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: maxConnectionIdle, Time: 30 * time.Second, Timeout: 10 * time.Second}),
	)
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "Request", HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{{MethodName: "request", Handler: s.unary}},
	}, s)
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "BiRequestStream", HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{StreamName: "requestBiStream", Handler: s.stream, ServerStreams: true, ClientStreams: true}},
	}, s)
	return s
}

// Serve accepts connections on l until Shutdown. It returns an error if it stops for any other
// reason.
func (s *Server) Serve(l net.Listener) error {
	s.conns.Listener = l
	s.mu.Lock()
	if !s.closing { // otherwise Shutdown may already be waiting on wg
		s.wg.Go(s.monitor)
	}
	s.mu.Unlock()
	if err := s.grpc.Serve(s.conns); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		return fmt.Errorf("serve gRPC on %s: %w", l.Addr(), err)
	}
	return nil
}

// Shutdown closes all connections after a brief wait. In a cluster, it first redirects their clients.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	already := s.closing
	s.closing = true
	s.mu.Unlock()
	if already {
		return nil
	}
	for _, c := range s.allClients() {
		if s.cfg.Standalone {
			c.sendControl(c.revokeConfirmations()...)
		} else {
			c.reset("", "")
		}
	}
	awaitCondition(ctx, revokeGrace, func() bool { return !slices.ContainsFunc(s.allClients(), (*client).readsRevocations) })
	awaitCondition(ctx, shutdownGrace, func() bool { return s.Len() == 0 })
	s.stop()
	s.grpc.Stop()
	for _, c := range s.allClients() {
		s.removeClient(c)
	}
	s.wg.Wait()
	s.announceRevocations()
	return nil
}

// awaitCondition waits until done returns true, for at most limit.
func awaitCondition(ctx context.Context, limit time.Duration, done func() bool) {
	grace := time.NewTimer(limit)
	defer grace.Stop()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for !done() {
		select {
		case <-poll.C:
		case <-grace.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) stopping() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}

// Len returns the number of connected clients.
func (s *Server) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients)
}

func (s *Server) allClients() []*client {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]*client, 0, len(s.clients))
	for _, c := range s.clients {
		out = append(out, c)
	}
	return out
}

// addClient registers a client on a transport. It fails if the server is stopping or a connection
// limit is reached.
func (s *Server) addClient(t *transport, id identity) (*client, error) {
	ip := t.remoteIP
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return nil, errors.New("the server is stopping")
	}
	if err := s.cfg.Limits().admit(len(s.clients), s.clientsPerIP[ip], ip, id.app); err != nil {
		return nil, err
	}
	c := newClient(s, t, id)
	c.cameBack = s.moved.has(c.application())
	s.clients[t.id] = c
	s.clientsPerIP[ip]++
	t.client.Store(c)
	t.once.Do(func() { close(t.registered) })
	return c, nil
}

// removeClient unregisters and closes a client. It is idempotent.
func (s *Server) removeClient(c *client) {
	ip := c.transport.remoteIP
	s.mu.Lock()
	found := s.clients[c.transport.id] == c // a new stream may have replaced it
	if found {
		delete(s.clients, c.transport.id)
		s.wg.Add(1) // Shutdown waits until the client's instances are removed
		defer s.wg.Done()
		if s.clientsPerIP[ip]--; s.clientsPerIP[ip] == 0 {
			delete(s.clientsPerIP, ip)
		}
	}
	s.mu.Unlock()
	if found {
		c.transport.client.CompareAndSwap(c, nil)
		c.close()
	}
}
