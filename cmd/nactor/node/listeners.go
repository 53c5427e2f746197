package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/docs/api"
	"nactor/http"
	"nactor/internal/budget"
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

	listener        net.Listener
	front           *http.Server
	clientsListener net.Listener                // nil: a node of 1.X
	clientFront     atomic.Pointer[grpc.Server] // likewise
	clientRequests  *prometheus.SummaryVec
	limitRule       *limitRule
	memory          *budget.Budget // for large requests
}

// open binds the ports.
func (l *listeners) open(context.Context) (err error) {
	if l.listener, err = l.listen("HTTP", l.cfg.Port, l.cfg.HTTP); err != nil {
		return err
	}
	return l.listenForClients()
}

func (l *listeners) start(context.Context) error {
	l.front = http.New(l.httpConfig())
	l.front.NoteFigures()
	l.tasks.Go(func() { l.every(http.FiguresEvery, l.front.NoteFigures) })
	l.tasks.Go(func() {
		if err := l.front.Serve(l.listener); err != nil {
			l.end(err)
		}
	})
	l.serveClients()
	return nil
}

// stop ends the HTTP server. dismissClients has ended the gRPC server before.
func (l *listeners) stop(ctx context.Context) (err error) {
	if l.front != nil {
		err = l.front.Shutdown(ctx)
	}
	if l.listener != nil {
		_ = l.listener.Close() // Shutdown closes it only if Serve has begun
	}
	l.tasks.stop()
	return err
}

func (l *listeners) httpConfig() http.Config {
	r, p, mg := l.registry, l.platform, l.migration
	c := http.Config{
		Logger: l.logs.Main, SetLogLevel: l.logs.SetLevel, Metrics: l.metrics(), OpenAPI: api.OpenAPI,
		Version: l.cfg.AsVersion, Functions: l.cfg.Functions, Standalone: l.cfg.Mode == settings.Standalone,
		Limits: http.Limits{Connections: l.cfg.HTTPMaxConns, ConnectionsByIP: l.cfg.HTTPMaxPerIP}, Memory: l.memory,
		TrustedCIDRs: l.cfg.PushTrusted, Identity: http.Identity(l.cfg.Access.Identity), Access: p.access,

		Registry: r.services.Router, Reader: r.views, Subscriptions: r.views,
		Structures: r.services.Asker, Audience: r.services.Asker, Pushes: l.pushes, Checks: r.checks,
		Configs: p.configs, Listeners: p.configListeners(), SyncConfigs: p.sync,
		Settings: p.data.Settings(mg.upgradeSettings()),
		Database: l.storage.store.Writable, SyncStore: l.storage.syncStore, Age: l.readiness.age,

		Members: members{l.membership, l.readiness, l.peers}, Owner: l.membership.owner,
		Upgrade: mg, Bridge: mg, By1X: mg.by1X,
		Inspector: &inspector{l.env, l.membership, r, mg.upgrade}, Loader: loader{l},
	}
	if mg.java != nil {
		c.JavaNodes = mg.java
	}
	if p.database != nil {
		c.Database, c.Reread = p.database.Health, p.database.Reread
	}
	return c
}

// listenForClients takes the port of 2.x clients. A node of 1.X has none.
func (l *listeners) listenForClients() (err error) {
	if switchover.Old(l.cfg.AsVersion) {
		return nil
	}
	l.clientsListener, err = l.listen("2.x clients (gRPC)", l.cfg.GRPCPort(), l.cfg.GRPC)
	return err
}

// listen takes a port of clients. The error names the setting that is at fault.
func (l *listeners) listen(what string, port int, t settings.TLS) (net.Listener, error) {
	var encrypted *tls.Config
	if t.Enabled {
		var err error
		if encrypted, err = tlsport.Load(t.Files, l.logs.Main); err != nil {
			return nil, &SettingsError{fmt.Errorf("TLS for %s: %w", what, err)}
		}
	}
	ln, err := net.Listen("tcp", net.JoinHostPort(l.cfg.BindAddress, strconv.Itoa(port)))
	switch {
	case err == nil && encrypted != nil:
		return &tlsport.Listener{Listener: ln, Config: encrypted, Plain: func(from net.Addr) bool { return t.Plain || t.Local && l.onThisMachine(from) }}, nil
	case err == nil:
		return ln, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s on port %d: %w; stop what uses it, or set another server.port", what, port, err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen for %s on port %d: %w; set another server.port", what, port, err)
	}
	return nil, fmt.Errorf("listen for %s: %w; set server.address to an address of this machine, or leave it out to listen on all", what, err)
}

// onThisMachine reports whether a connection is of this machine. Where the server listens on one
// address only, that is where its own commands come from.
func (l *listeners) onThisMachine(from net.Addr) bool {
	tcp, ok := from.(*net.TCPAddr)
	return ok && (tcp.IP.IsLoopback() || tcp.IP.Equal(net.ParseIP(l.cfg.BindAddress)))
}

// serveClients starts the front for 2.x clients. They are told to try later until the node
// serves.
func (l *listeners) serveClients() {
	if l.clientsListener == nil {
		return
	}
	l.limitRule = newLimitRule(l.cfg, l.logs.Main)
	l.tasks.Go(func() { l.every(ruleEvery, l.limitRule.read) })
	server := grpc.New(grpc.Config{
		Answered: func(kind string, took time.Duration) { l.clientRequests.WithLabelValues(kind).Observe(took.Seconds()) },
		Logger:   l.logs.Main, Registry: l.registry.services.Router, Reader: l.registry.views, Connections: l.registry.clients, Configs: l.platform.configs, Functions: l.cfg.Functions, Switches: l.storage.settings.Switches, Access: l.platform.access,
		Starting: func() bool { return l.readiness.Status().State != "UP" }, By1X: l.migration.by1X, MaxMessage: l.cfg.GRPCMaxMessage,
		PushWindow: l.cfg.PushDelay, Limits: l.limitRule.now, Memory: l.memory,
	})
	l.clientFront.Store(server)
	l.registry.clients.Announce(front{l})
	l.tasks.Go(func() {
		if err := server.Serve(l.clientsListener); err != nil {
			l.end(err)
		}
	})
}

// dismissClients sends 2.x clients to another node, and takes no more.
func (l *listeners) dismissClients(ctx context.Context) {
	if l.registry.clients != nil {
		l.registry.clients.Leave()
	}
	if f := l.clientFront.Load(); f != nil {
		_ = f.Shutdown(ctx)
	} else if l.clientsListener != nil {
		l.clientsListener.Close()
	}
}
