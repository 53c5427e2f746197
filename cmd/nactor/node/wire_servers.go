package node

import (
	"context"
	"time"

	"nactor/actors/connections"
	"nactor/actors/query"
	"nactor/docs/api"
	"nactor/http"
	"nactor/http/backend"
	"nactor/internal/debuginfo"
	"nactor/internal/grpc"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/socket"
)

func (n *Node) openPorts(context.Context) (err error) {
	n.cleanup(n.ports.close)
	if err := n.bindClientPorts(); err != nil {
		return err
	}
	if n.opts.Listening != nil {
		n.opts.Listening(n.ports.httpPort())
	}
	n.ports.http, err = n.withTLS(forHTTP, n.ports.http, n.cfg.HTTP)
	if err != nil {
		return err
	}
	if port := n.cfg.ConsolePort; port != 0 {
		n.ports.console, err = n.listen("the v3 console API", "nactor.http.console-port", port, n.cfg.HTTP)
		if err != nil {
			return err
		}
	}
	if n.ports.grpc != nil {
		n.ports.grpc, err = n.withTLS(forGRPC, n.ports.grpc, n.cfg.GRPC)
	}
	if err == nil && n.cfg.ProbePort != 0 {
		n.openProbePort()
	}
	return err
}

// serveGRPC starts the server for 2.x clients. It tells them to retry until the node is ready.
func (n *Node) serveGRPC(context.Context) error {
	n.grpcRequests = newGRPCRequests()
	if n.ports.grpc == nil {
		return nil
	}
	base := grpc.Limits{Total: n.cfg.GRPCMaxClients, PerAddress: n.cfg.GRPCMaxPerIP, ByMemory: !n.cfg.GRPCMaxSet}
	limits := grpc.LoadLimitFile(n.cfg.DataDir(), base, n.logs.Main)
	n.grpc = grpc.New(grpc.Config{
		Logger:         n.logs.Main,
		Events:         n.events,
		Registry:       n.adopter.GRPC(n.takeover.GRPC(n.bridge.Registry())),
		Reader:         n.views,
		Outages:        n.outages,
		Stale:          n.views.Stale,
		Connections:    n.adopter.Connections(n.takeover.Connections(n.clients)),
		Configs:        n.configs,
		MCP:            n.mcp(),
		Access:         n.access,
		Switches:       n.switches.Switches,
		Readiness:      func() grpc.Readiness { return grpc.ReadinessOf(n.state.Status()) },
		In1XMode:       n.upgrading.In1XMode,
		Rejections:     &n.rejections,
		Functions:      n.cfg.Functions,
		Standalone:     !n.clustered,
		Announce:       n.announceRevocations,
		MaxMessage:     n.cfg.GRPCMaxMessage,
		Compress:       n.cfg.GRPCCompression,
		PushWindow:     n.cfg.PushDelay,
		Limits:         limits.Limits,
		Admission:      n.admission,
		ConfigWatches:  grpc.WatchLimits{Patterns: n.cfg.ConfigWatchPatterns, Matches: n.cfg.ConfigWatchMatches},
		ServiceWatches: grpc.WatchLimits{Patterns: n.cfg.ServiceWatchPatterns, Matches: n.cfg.ServiceWatchMatches},
		OnRequest:      func(kind string, took time.Duration) { n.grpcRequests.WithLabelValues(kind).Observe(took.Seconds()) },
	})
	n.services.Querier.HandleRevocations(n.grpc.ReceiveRevocations)
	n.views.OnPresence(n.grpc.ServicePresenceChanged)
	n.configs.OnPresence(n.grpc.ConfigPresenceChanged)
	local := backend.LocalClients{Server: n.grpc, Limits: limits, Release: n.opts.Version, DataDir: n.cfg.DataDir()}
	n.clients.SetServer(connections.Server{Load: local.Load, Shrink: local.Shrink})
	port := &socket.ClientListener{Listener: n.ports.grpc, Logger: n.logs.Main}
	n.background(limits.Watch, func(context.Context) { n.failOn(n.grpc.Serve(port)) }) // Stop shuts it down first
	return nil
}

// mcp returns an MCP registry. It has no state that the two APIs would have to share.
func (n *Node) mcp() *mcp.Registry {
	return &mcp.Registry{
		Configs:  n.configs,
		Services: n.views,
		Locks:    mcp.NewLocks(n.store),
		ReadOnly: func() bool { return n.database != nil && n.database.ManagesMCP() },
	}
}

func (n *Node) serveHTTP(context.Context) error {
	querier := n.services.Querier
	changes := backend.Changes{Audit: n.access.Audit(), Querier: querier, Directory: n.directory}
	n.http = http.New(n.httpConfig(changes))
	querier.HandleDiagnostics(query.Diagnostics{
		Checks: n.prober.Failures, Changes: changes.Local, Events: n.events.Answer, Samples: n.http.Samples,
		Outages: n.outages.Answer, Silence: n.services.Host.Silence,
	})
	n.http.RecordSample()
	n.background(every(http.SampleInterval, n.http.RecordSample))
	n.run(func(context.Context) { n.failOn(n.http.Serve(n.httpClients(n.ports.http))) })
	if n.ports.console != nil {
		n.run(func(context.Context) { n.failOn(n.http.ServeConsolePort(n.httpClients(n.ports.console))) })
	}
	n.cleanup(n.ports.close) // Shutdown closes a listener only if Serve has started
	n.onStop(n.http.Shutdown)
	return nil
}

func (n *Node) httpConfig(changes backend.Changes) http.Config {
	querier := n.services.Querier
	nodes := &backend.Members{
		Directory: n.directory, State: n.state, Peers: n.peers, Version: n.cfg.AsVersion, Release: n.opts.Version,
		RoundTrip: n.services.Mesh.RoundTrip,
	}
	var switches naming.Settings = n.switches
	if n.clustered {
		switches = n.upgrade.WithDoubleWriteSwitch(switches, n.barrier)
	}
	c := http.Config{
		Logger:         n.logs.Main,
		SetLogLevel:    n.logs.SetLevel,
		Metrics:        n.metrics(),
		OpenAPI:        api.OpenAPI,
		Network:        n.env.Network,
		Home:           n.cfg.Home,
		Version:        n.cfg.AsVersion,
		Functions:      n.cfg.Functions,
		Standalone:     !n.clustered,
		ContextPath:    n.cfg.ContextPath,
		NoConsole:      !n.cfg.Console,
		HTTPS:          n.cfg.HTTP.Enabled,
		GRPCTLS:        n.cfg.GRPC.Enabled,
		NoMetrics:      !n.cfg.Metrics,
		TrustedCIDRs:   n.cfg.PushTrusted,
		Identity:       http.Identity(n.cfg.Access.Identity),
		AdminAPIAuth:   n.cfg.Access.AdminAPI,
		ConsoleAPIAuth: n.cfg.Access.ConsoleAPI,
		OpenSDKAdmin:   n.cfg.Access.LegacyAdminAPI,
		OpenSDKConsole: n.cfg.Access.LegacyConsoleAPI,
		CompressLists:  n.cfg.HTTPCompression,
		TrustedHosts:   n.cfg.Access.TrustedHosts,
		TrustAllUsers:  n.cfg.Access.TrustAllUsers || n.env.Network.Simulated != nil, // a simulated machine has no users
		SameUser:       socket.SameUser,
		Admission:      n.admission,
		Limits: http.Limits{
			Header: n.cfg.HTTPMaxHeader, Body: n.cfg.HTTPMaxBody, Content: n.cfg.MaxContent,
			Connections: n.cfg.HTTPMaxConns, ConnectionsByIP: n.cfg.HTTPMaxPerIP, Explicit: n.cfg.HTTPMaxSet,
		},

		ChecksThisHost: n.cfg.CheckThisHost,

		Registry:      n.adopter.HTTP(n.takeover.HTTP(n.bridge.Registry())),
		Reader:        n.views,
		Partition:     n.views.Partition,
		ServicesOf:    n.views.ServicesOf,
		Irregular:     n.views.Irregular,
		Subscriptions: n.views,
		DataModels:    querier,
		Audience:      querier,
		Outages:       n.outages,
		FailedChecks:  querier.Checks,
		Silence:       querier.Silence,
		PeerSamples:   querier.Samples,
		Checks:        func() http.CheckStats { return backend.CheckStats(n.prober.Stats()) },
		Pushes:        func() http.PushStats { return backend.PushStats(n.push.Stats(), n.grpcPushes()) },
		Owner:         func(key naming.Key) string { return nodes.Address(n.services.Owner(key)) },

		EachUDPSubscription: n.views.EachUDPSubscription,

		Access:      n.access,
		OIDC:        n.oidc,
		Configs:     n.configs,
		Rollouts:    n.driver.Rollouts,
		MCP:         n.mcp(),
		Listeners:   backend.ConfigListeners(n.configs, querier),
		Settings:    n.data.withNamespaces(switches),
		SyncStore:   n.syncStore,
		SyncConfigs: n.syncConfigs,
		Database:    n.store.Writable,
		Paused:      n.services.Paused,
		Age:         n.readiness.Age,
		Changes:     changes.All,
		Timeline:    backend.Timeline(n.events, querier, n.directory),

		Webhooks:    n.webhooks,
		DebugReport: n.debugReport,
		Unsupported: n.unsupported,

		Members:     nodes,
		BrokenLinks: func() []string { return n.directory.BrokenLinks(n.services.Mesh) },
		Upgrade:     n.upgrading,
		In1XMode:    n.upgrading.In1XMode,
		Bridge:      backend.Bridge{Bridge: n.bridge, Directory: n.directory},
		Inspector:   &backend.Inspector{Directory: n.directory, Querier: querier, Clients: n.clients, Upgrade: n.upgrade, Driver: n.driver},
		Loader:      backend.Loader{Server: n.grpc, Port: settings.GRPCPortOf(n.ports.httpPort()), Connections: n.clients, Directory: n.directory},
	}
	c.ConsoleProbesOnly = n.cfg.ProbePort != 0
	if n.clustered {
		c.JavaNodes = n.mirror
	}
	if n.database != nil {
		c.Database, c.ReloadConfigs = n.database.Health, n.database.Reread
		c.RefreshConfig, c.ReloadDatabase = n.database.Refresh, n.reloadDatabase
	}
	return c
}

func (n *Node) debugReport() debuginfo.Report {
	text, secrets := n.cfg.Raw.Describe()
	return debuginfo.Collect(n.cfg.Home, text, debuginfo.NewRedactor(secrets))
}
