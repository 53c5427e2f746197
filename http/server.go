package http

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fasthttp/router"
	"github.com/valyala/fasthttp"

	backup "nactor/internal/backup/server"
	"nactor/internal/logging"
	"nactor/internal/naming"
	"nactor/internal/sys/stage"
	"nactor/internal/sys/wake"
)

// Server is the HTTP server of a node.
type Server struct {
	sharedLists   sharedLists
	backupCursors backup.Cursors

	cfg          Config
	fast         *fasthttp.Server
	largeHeaders *fasthttp.Server // see serveLargeHeader
	consolePort  *fasthttp.Server
	conns        connSet
	stages       stage.Stages
	metrics      *metrics
	pushes       pushBaseline
	ownedCounts  cached[ownedCounts]
	clientCounts cached[clientCounts]
	unhealthy    cached[[]serviceHealth]
	unchecked    cached[map[naming.Key]int]
	offline      cached[[]offlineInstance]
	hosted       cached[map[string][]naming.Key]
	metadata     metadataCache
	samples      sampleHistory

	contentSearch chan struct{} // semaphore: searches use one core at most

	refused     logging.Once
	methods     map[string]string   // allowed methods by path, for 405
	largeBodies map[string][]*route // by path; see largeBodyRoute
	longPolls   atomic.Int64        // number of waiting long polls
	leaving     atomic.Bool         // see FailReadiness
	emulates142 bool                // responds as Nacos 1.4.2

	released atomic.Pointer[longPolls]
	stopping context.Context // ends with Shutdown
	stop     context.CancelFunc

	upstream *fasthttp.Client // to Java nodes
}

// New returns a server. Call [Server.Serve] to start it.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg.withDefaults(), methods: map[string]string{}, largeBodies: map[string][]*route{}}
	s.emulates142 = strings.HasPrefix(s.cfg.Version, "1.")
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.ReleaseLongPolls()
	s.metrics = newMetrics(s)
	s.contentSearch = make(chan struct{}, 1)
	s.upstream = &fasthttp.Client{
		MaxConnsPerHost: s.cfg.Limits.Connections, MaxResponseBodySize: s.cfg.Limits.maxContentsBody(), NoDefaultUserAgentHeader: true,
		Dial: func(address string) (net.Conn, error) {
			return cfg.Network.Dial(context.Background(), address, forwardTimeout)
		},
		// Do not retry on the same node: some writes are not idempotent.
		RetryIfErr: func(*fasthttp.Request, int, error) (bool, bool) { return false, false },
	}
	r := router.New()
	// Paths must match exactly, so that each has only one interpretation. There are no redirects.
	r.RedirectTrailingSlash, r.RedirectFixedPath = false, false
	r.HandleMethodNotAllowed, r.HandleOPTIONS = false, false
	for _, rt := range routes() {
		if !s.serves(rt) {
			continue
		}
		path := contextPath + rt.path
		h := s.handler(rt)
		if alias := aliasOf(rt.path); alias != "" {
			r.Handle(rt.method, contextPath+alias, h)
		}
		r.Handle(rt.method, path, h)
		if rt.method == fasthttp.MethodGet && !isNamingPath(path) {
			// Spring accepts HEAD wherever it accepts GET; the naming API's route check does not.
			r.Handle(fasthttp.MethodHead, path, h)
		}
		if rt.is(contentBody|backupBody|peerBody) && rt.method != fasthttp.MethodGet {
			s.largeBodies[path] = append(s.largeBodies[path], &rt)
		}
		s.methods[path] = strings.TrimPrefix(s.methods[path]+", "+rt.method, ", ")
	}
	unknownIn := func(a area) fasthttp.RequestHandler {
		return s.handler(route{row{"", "other", op(a, public, func(r *request) error { s.notFound(r); return nil })}, v1API})
	}
	unknown, unknownNaming := unknownIn(coreArea), unknownIn(namingArea)
	r.NotFound = func(ctx *fasthttp.RequestCtx) {
		// Nacos accepts a trailing slash on any path, but the router cannot register both forms.
		if path, ok := strings.CutSuffix(string(ctx.URI().PathOriginal()), "/"); ok {
			if h, _ := r.Lookup(string(ctx.Method()), path, ctx); h != nil {
				h(ctx)
				return
			}
		}
		if isNamingPath(string(ctx.URI().PathOriginal())) { // Nacos's gate comes before its routing
			unknownNaming(ctx)
			return
		}
		unknown(ctx)
	}
	handler := r.Handler
	s.fast, s.largeHeaders = s.newFastServer(handler), s.newFastServer(handler)
	s.consolePort = s.newConsolePort(handler)
	s.fast.ErrorHandler = s.onReadError
	s.largeHeaders.ReadBufferSize, s.largeHeaders.DisableKeepalive = s.cfg.Limits.Header, true
	for _, server := range []*fasthttp.Server{s.fast, s.largeHeaders, s.consolePort} {
		s.enableRepairs(server)
	}
	return s
}

func (s *Server) newFastServer(handler fasthttp.RequestHandler) *fasthttp.Server {
	return &fasthttp.Server{
		Handler:               handler,
		ErrorHandler:          s.malformed,
		ExpectHandler:         s.expect,
		HeaderReceived:        s.onHeaders,
		Logger:                fastLog{s.cfg.Logger},
		SecureErrorLogMessage: true,
		NoDefaultServerHeader: true,
		NoDefaultContentType:  true,
		CloseOnShutdown:       true,
		// request.parse reads multipart forms, with a size limit.
		DisablePreParseMultipartForm: true,

		ReadBufferSize:     readBufferSize,
		WriteBufferSize:    8 << 10, // fits a list of twenty instances in one write
		MaxRequestBodySize: s.cfg.Limits.Body,
		Concurrency:        math.MaxInt32, // see [listener]: fasthttp's rejection blocks on a TLS port
		MaxRequestsPerConn: 100_000,
		ReadTimeout:        s.cfg.ReadTimeout,
		WriteTimeout:       s.cfg.WriteTimeout,
		IdleTimeout:        s.cfg.IdleTimeout,
	}
}

// serves reports whether a route is enabled by the Config.
func (s *Server) serves(rt route) bool {
	if s.emulates142 && (rt.api.version >= 3 || rt.is(absentIn142)) {
		return false
	}
	if rt.is(exportsMetrics) {
		return !s.cfg.NoMetrics
	}
	return !(s.cfg.Functions == "naming" && rt.area == configArea || s.cfg.Functions == "config" && rt.area == namingArea)
}

// Serve accepts connections on ln. It returns nil after Shutdown.
func (s *Server) Serve(ln net.Listener) error { return s.serveOn(s.fast, ln) }

func (s *Server) serveOn(server *fasthttp.Server, ln net.Listener) error {
	if err := server.Serve(&listener{Listener: ln, s: s}); err != nil {
		return fmt.Errorf("serve HTTP on %v: %w", ln.Addr(), err)
	}
	return nil
}

// ReleaseLongPolls ends all waiting long polls. Call it when this node may miss config changes.
func (s *Server) ReleaseLongPolls() {
	var next longPolls
	next.ctx, next.release = context.WithCancel(s.stopping)
	if old := s.released.Swap(&next); old != nil {
		old.release()
	}
}

// longPolls is the context of the long polls that wait.
type longPolls struct {
	ctx     context.Context
	release context.CancelFunc
}

// Shutdown stops accepting, completes the requests in flight, and closes connections as they become
// idle. Slow clients get transferGrace. If ctx ends first, it closes the remaining connections.
func (s *Server) Shutdown(ctx context.Context) error {
	defer s.upstream.CloseIdleConnections()
	s.stop()
	var interrupter sync.WaitGroup
	defer interrupter.Wait()
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	interrupter.Go(func() { s.interruptTransfers(waiting) })
	err := errors.Join(s.consolePort.ShutdownWithContext(ctx), s.fast.ShutdownWithContext(ctx))
	if err == nil {
		return nil
	}
	if n := s.conns.closeAll(); n > 0 {
		return fmt.Errorf("shut down HTTP: %d connections closed forcibly: %w", n, err)
	}
	return fmt.Errorf("shut down HTTP: %w", err)
}

// transferGrace is how long a client may still send a request or receive a response during a shutdown.
const transferGrace = 2 * time.Second

// interruptTransfers ends the uploads and downloads that outlast transferGrace, until ctx is done.
func (s *Server) interruptTransfers(ctx context.Context) {
	for pause := transferGrace; wake.Sleep(ctx, pause) == nil; pause = transferGrace / 4 {
		for _, c := range s.conns.all() {
			c.interrupt()
		}
	}
}
