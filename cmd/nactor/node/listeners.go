package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/actors/query"
	"nactor/docs/api"
	"nactor/http"
	"nactor/internal/budget"
	"nactor/internal/errno"
	"nactor/internal/grpc"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/internal/tlsport"
)

// listeners are the HTTP and gRPC servers.
type listeners struct {
	*env
	storage    *storage
	peers      *raftPeers
	platform   *platform
	membership *membership
	registry   *registry
	migration  *migration
	readiness  *readiness
	tasks      *tasks

	httpListener    net.Listener
	consoleListener net.Listener // nil without a console port
	httpServer      *http.Server
	grpcListener    net.Listener                // nil when running as 1.x
	grpcServer      atomic.Pointer[grpc.Server] // nil when running as 1.x
	grpcRequests    *prometheus.SummaryVec
	limitRule       *limitRule
	memory          *budget.Budget // for large requests
}

// open binds the ports.
func (l *listeners) open(context.Context) (err error) {
	if l.httpListener, err = l.listen("HTTP", "server.port", l.cfg.Port, l.cfg.HTTP); err != nil {
		return err
	}
	if port := l.cfg.ConsolePort; port != 0 {
		if l.consoleListener, err = l.listen("the v3 console API", "nactor.http.console-port", port, l.cfg.HTTP); err != nil {
			return err
		}
	}
	return l.listenGRPC()
}

func (l *listeners) start(context.Context) error {
	l.registry.services.Querier.HandleDiagnostics(query.Diagnostics{Checks: l.registry.prober.Failures, Changes: l.localChanges})
	l.httpServer = http.New(l.httpConfig())
	l.httpServer.RecordSample()
	l.tasks.Go(func() { l.every(http.SampleInterval, l.httpServer.RecordSample) })
	l.tasks.Go(func() {
		if err := l.httpServer.Serve(l.httpListener); err != nil {
			l.fail(err)
		}
	})
	if l.consoleListener != nil {
		l.tasks.Go(func() {
			if err := l.httpServer.ServeConsolePort(l.consoleListener); err != nil {
				l.fail(err)
			}
		})
	}
	l.serveGRPC()
	return nil
}

// stop shuts down the HTTP server. drainGRPC has already shut down the gRPC server.
func (l *listeners) stop(ctx context.Context) (err error) {
	if l.httpServer != nil {
		err = l.httpServer.Shutdown(ctx)
	}
	for _, ln := range []net.Listener{l.httpListener, l.consoleListener} {
		if ln != nil {
			_ = ln.Close() // Shutdown closes it only if Serve has started
		}
	}
	l.tasks.stop()
	return err
}

func (l *listeners) httpConfig() http.Config {
	r, p, mg := l.registry, l.platform, l.migration
	c := http.Config{
		Logger: l.logs.Main, SetLogLevel: l.logs.SetLevel, Metrics: l.metrics(), OpenAPI: api.OpenAPI,
		Version: l.cfg.AsVersion, Functions: l.cfg.Functions, Standalone: l.cfg.Mode == settings.Standalone,
		ContextPath: l.cfg.ContextPath, NoConsole: !l.cfg.Console, NoMetrics: !l.cfg.Metrics,
		Limits: http.Limits{Header: l.cfg.HTTPMaxHeader, Body: l.cfg.HTTPMaxBody, Content: l.cfg.MaxContent, Connections: l.cfg.HTTPMaxConns, ConnectionsByIP: l.cfg.HTTPMaxPerIP}, Memory: l.memory,
		TrustedCIDRs: l.cfg.PushTrusted, Identity: http.Identity(l.cfg.Access.Identity), Access: p.access, OIDC: p.oidc,
		AdminAPIAuth: l.cfg.Access.AdminAPI, ConsoleAPIAuth: l.cfg.Access.ConsoleAPI,

		Registry: mg.bridge.Registry(), Reader: r.views, Subscriptions: r.views,
		DataModels: r.services.Querier, Audience: r.services.Querier, Pushes: l.pushStats, Checks: r.checkStats,
		Configs: p.configs, Listeners: p.configListeners(), SyncConfigs: p.sync,
		Settings: p.data.Settings(mg.upgradeSettings()),
		Database: l.storage.store.Writable, SyncStore: l.storage.syncStore, Age: l.readiness.age,

		Members: members{l.membership, l.readiness, l.peers}, Owner: l.membership.owner, BrokenLinks: l.membership.brokenLinks,
		Upgrade: mg, Bridge: mg, In1XMode: mg.in1XMode,
		Inspector: &inspector{l.env, l.membership, r, mg.upgrade}, Loader: loader{l},
		FailedChecks: r.services.Querier.Checks, Changes: l.changes, Home: l.cfg.Home,
	}
	if mg.java != nil {
		c.JavaNodes = mg.java
	}
	if p.database != nil {
		c.Database, c.ReloadConfigs = p.database.Health, p.database.Reread
	}
	return c
}

// listenGRPC binds the port for 2.x clients. A node running as 1.x has none.
func (l *listeners) listenGRPC() (err error) {
	if switchover.Is1X(l.cfg.AsVersion) {
		return nil
	}
	l.grpcListener, err = l.listen("2.x clients (gRPC)", "server.port", l.cfg.GRPCPort(), l.cfg.GRPC)
	return err
}

// listen binds a client port. Its errors name the setting to change.
func (l *listeners) listen(purpose, setting string, port int, t settings.TLS) (net.Listener, error) {
	var tlsConfig *tls.Config
	if t.Enabled {
		var err error
		if tlsConfig, err = tlsport.Load(t.Files, l.logs.Main); err != nil {
			return nil, &SettingsError{fmt.Errorf("TLS for %s: %w", purpose, err)}
		}
	}
	ln, err := net.Listen("tcp", net.JoinHostPort(l.cfg.BindAddress, strconv.Itoa(port)))
	switch {
	case err == nil && tlsConfig != nil:
		return &tlsport.Listener{Listener: ln, Config: tlsConfig, AllowPlain: func(from net.Addr) bool { return t.AllowPlain || t.AllowLocalPlain && l.isLocal(from) }}, nil
	case err == nil:
		return ln, nil
	case errno.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s on port %d: %w; stop the process that uses it, or set another %s", purpose, port, err, setting)
	case errno.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen for %s on port %d: %w; set another %s", purpose, port, err, setting)
	}
	return nil, fmt.Errorf("listen for %s: %w; set server.address to an address of this machine, or unset it to listen on all addresses", purpose, err)
}

// isLocal reports whether a connection comes from this machine. If the server is bound to one
// address, local CLI commands connect from that address.
func (l *listeners) isLocal(from net.Addr) bool {
	tcp, ok := from.(*net.TCPAddr)
	return ok && (tcp.IP.IsLoopback() || tcp.IP.Equal(net.ParseIP(l.cfg.BindAddress)))
}

// serveGRPC starts the server for 2.x clients. It tells them to retry until the node is ready.
func (l *listeners) serveGRPC() {
	if l.grpcListener == nil {
		return
	}
	l.limitRule = newLimitRule(l.cfg, l.logs.Main)
	l.tasks.Go(func() { l.every(limitRuleInterval, l.limitRule.reload) })
	server := grpc.New(grpc.Config{
		OnRequest: func(kind string, took time.Duration) { l.grpcRequests.WithLabelValues(kind).Observe(took.Seconds()) },
		Logger:    l.logs.Main, Registry: l.migration.bridge.Registry(), Reader: l.registry.views, Connections: l.registry.clients, Configs: l.platform.configs, Functions: l.cfg.Functions, Switches: l.storage.settings.Switches, Access: l.platform.access,
		Readiness: l.grpcReadiness, Stale: l.registry.views.Stale, In1XMode: l.migration.in1XMode, MaxMessage: l.cfg.GRPCMaxMessage,
		PushWindow: l.cfg.PushDelay, Limits: l.limitRule.limits, Memory: l.memory,
		ConfigWatches:  grpc.WatchLimits{Patterns: l.cfg.ConfigWatchPatterns, Matches: l.cfg.ConfigWatchMatches},
		ServiceWatches: grpc.WatchLimits{Patterns: l.cfg.ServiceWatchPatterns, Matches: l.cfg.ServiceWatchMatches},
	})
	l.registry.views.OnPresence(server.ServicePresenceChanged)
	l.platform.configs.OnPresence(server.ConfigPresenceChanged)
	l.grpcServer.Store(server)
	l.registry.clients.SetServer(localConnections{l})
	l.tasks.Go(func() {
		if err := server.Serve(l.grpcListener); err != nil {
			l.fail(err)
		}
	})
}

func (l *listeners) grpcReadiness() grpc.Readiness {
	switch s := l.readiness.Status(); {
	case s.State == "UP":
		return grpc.Ready
	case s.State != "WRITE_ONLY":
		return grpc.Starting
	case s.Isolated:
		return grpc.Isolated
	}
	return grpc.Forwarding
}

// drainGRPC sends 2.x clients to other nodes and stops accepting new ones.
func (l *listeners) drainGRPC(ctx context.Context) {
	if l.registry.clients != nil {
		l.registry.clients.DetachAll()
	}
	if f := l.grpcServer.Load(); f != nil {
		_ = f.Shutdown(ctx)
	} else if l.grpcListener != nil {
		l.grpcListener.Close()
	}
}
