package node

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"nactor/actors/dbnotify"
	driver "nactor/actors/rollout"
	"nactor/cluster/members"
	"nactor/http/backend"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/ldap"
	"nactor/internal/auth/oidc"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/notify"
	"nactor/internal/events"
	"nactor/internal/migrate/bridge"
	"nactor/internal/naming"
	"nactor/internal/rollout"
	"nactor/internal/settings"
	"nactor/internal/webhook"
	"nactor/persistence/database"
	"nactor/persistence/records"
)

// platformData stores everything other than services, in the node's store or in a database.
type platformData struct {
	configs        configs.Store
	accounts       auth.Store
	withNamespaces func(switches naming.Settings) naming.Settings
	reloadAccounts func() error
	reloadAll      func(context.Context) error // nil without a database
}

// openEvents opens the timeline, once the store has locked the data directory.
func (n *Node) openEvents(context.Context) error {
	n.events = events.Open(events.Options{
		Logger:   n.logs.Main,
		Node:     n.directory.Addr,
		Dir:      filepath.Join(n.cfg.DataDir(), "events"),
		MaxBytes: n.cfg.EventsMaxSize,
		MaxAge:   n.cfg.EventsMaxAge,
		MinFree:  n.cfg.StoreMinFree,
	})
	n.cleanup(n.events.Close)
	n.run(n.events.Run)
	n.witness = &members.Witness{Events: n.events, ID: n.directory.ID, Addr: n.directory.Addr}
	n.witness.Started(n.opts.Version)
	n.state.OnSet = n.witness.StateChanged
	return nil
}

// openPlatform opens the configs, accounts and namespaces.
func (n *Node) openPlatform(ctx context.Context) (err error) {
	if n.cfg.Storage == settings.External {
		n.data, err = n.openDatabase(ctx)
	} else {
		n.data, err = n.openEmbedded()
	}
	if err != nil {
		return err
	}
	n.openAccess()
	c := center.Config{
		Logger:           n.logs.Main,
		Events:           n.events,
		Store:            n.data.configs,
		SharedStore:      n.database != nil,
		HistoryRetention: n.cfg.HistoryRetention,
		Unlimited:        !n.cfg.LimitConfigs,
		MaxContent:       n.cfg.MaxContent,
		EncryptAES:       n.cfg.EncryptAES,
	}
	if n.clustered {
		c.PrunesHistory = n.raft.IsLeader
		n.visibility = n.newVisibility()
		c.AwaitPeers = n.visibility.Await
	}
	if n.configs, err = center.New(c); err != nil {
		return err
	}
	n.run(n.configs.Run)
	return nil
}

func (n *Node) openEmbedded() (platformData, error) {
	accounts, err := records.OpenAccounts(n.store)
	return platformData{
		configs:        n.java.GuardConfigs(n.store.Configurations()),
		accounts:       accounts,
		withNamespaces: func(switches naming.Settings) naming.Settings { return switches },
		reloadAccounts: accounts.Reload,
	}, err
}

func (n *Node) openDatabase(ctx context.Context) (_ platformData, err error) {
	o := databaseOptions(n.cfg.Database)
	o.CopyDir, o.Logger, o.Fatal = DatabaseCopyDir(n.cfg), n.logs.Main, n.diskFailed
	o.NeedsAccounts = n.cfg.Access.Required
	o.OnStatus = n.databaseStatusChanged
	if n.database, err = database.Open(ctx, o); err != nil {
		return platformData{}, err
	}
	n.onStop(func(context.Context) error { return n.database.Close() })
	toJava := notify.New(notify.Config{
		Logger:      n.logs.Main,
		Nodes:       n.java.Addresses,
		Header:      n.java.ServerHeader(),
		ContextPath: n.cfg.ContextPath,
	})
	// In a rollback, Nacos is back on this database. It is no member, so it gets no server identity.
	toRemote := notify.New(notify.Config{Logger: n.logs.Main, Nodes: func() []string { return bridge.HandOverNodes(n.store) }})
	toNactor := dbnotify.Notifier{Peers: n.directory.LivePeers, Send: n.send}
	n.run(n.database.Run, toJava.Run, toRemote.Run) // a stopping node still serves reads and writes
	shared := database.Shared{
		Store:           n.database,
		AccountsChanged: toNactor.AccountsChanged,
		AllChanged:      toNactor.AllChanged,
		ConfigsChanged: func(names []configs.Name) {
			toJava.Changed(names...)
			toRemote.Changed(names...)
			toNactor.ConfigsChanged(names)
		},
	}
	return platformData{
		configs:        shared.Configurations(),
		accounts:       shared.Accounts(),
		withNamespaces: shared.Settings,
		reloadAccounts: func() error { return nil }, // a config sync reads them too
		reloadAll:      shared.Reload,
	}, nil
}

func databaseOptions(d settings.Database) database.Options {
	return database.Options{
		Platform: database.Platform(d.Platform), Servers: d.Servers, InitSQL: d.InitSQL, Repair: d.Repair, PublicOnly: d.PublicOnly,
		MaxOpen: d.MaxOpen, MaxIdle: d.MaxIdle, ConnectTimeout: d.ConnectTimeout, IdleTime: d.IdleTime, LifeTime: d.LifeTime,
	}
}

// replicationWait is how long a committed write may take to reach this node.
const replicationWait = 300 * time.Millisecond

// openAccess sets up authentication and authorization.
func (n *Node) openAccess() {
	a := n.cfg.Access
	c := access.Config{
		Required:      a.Required,
		Management:    a.Management,
		Events:        n.events,
		Trusted:       a.Trusted,
		TTL:           a.TokenTTL,
		NacosTables:   n.cfg.Storage == settings.External,
		Store:         n.data.accounts,
		Secret:        access.SharedSecret(n.store),
		ClusterKey:    n.key.TokenKey(),
		Audit:         n.logs.Audit,
		AuditFailures: n.logs.AuditFailures,
	}
	if a.Protected {
		c.Protected = &access.ProtectedMode{Logger: n.logs.Main}
		c.Protected.Perimeter.Admitted = func() []netip.Prefix { return slices.Concat(a.Allowed, a.Trusted, n.ownNetworks()) }
	}
	if a.Secret != nil {
		c.Secret = func() (auth.Secret, error) { return a.Secret, nil }
		c.Readings = a.Readings
		c.SigningReading = n.javaKeyReading
	}
	if a.JavaSecret != nil {
		c.JavaKey = n.javaTokenKey
		c.JavaReadings = a.JavaReadings
	}
	if a.LDAP != nil {
		c.Directory = ldap.New(*a.LDAP, n.logs.Main)
	}
	if a.OIDC != nil {
		n.oidc = oidc.New(*a.OIDC, n.logs.Main)
		n.cleanup(n.oidc.Close)
		c.Provider = n.oidc
	}
	if n.clustered {
		c.ReplicationWait = replicationWait
	}
	n.access = access.New(c)
	n.cleanup(n.access.Audit().Flush)
	if n.database != nil {
		n.background(func(context.Context) { // bcrypt is slow
			if n.access.HasDefaultPassword() {
				n.logs.Main.Warn("the administrator nacos in the database still has the Nacos default password; see nactor doctor")
			}
		})
	}
}

// startRollouts starts the actor that drives config rollouts, on whichever node owns it.
func (n *Node) startRollouts(context.Context) error {
	nodes := backend.RolloutCluster{
		Configs: n.configs, Querier: n.services.Querier, Directory: n.directory, AddrOf: n.directory.AddrOf,
		Process: n.services.Table.Process, Barrier: n.barrier,
	}
	c := rollout.Config{
		Logger:      n.logs.Main,
		Events:      n.events,
		Documents:   n.store,
		Configs:     n.configs,
		Registry:    n.views,
		Cluster:     nodes,
		CheckHealth: n.prober.CheckURL,
		Prometheus:  rollout.Prometheus{URL: n.cfg.PrometheusURL, AllowWriters: n.cfg.PrometheusForWriters},
	}
	if n.access.ProtectsManagement() {
		c.Accounts = n.access.Accounts
		c.OpenServices = !n.access.Required()
	}
	n.driver = &driver.Host{
		Logger: n.logs.Main, System: n.cluster.System(), Rollouts: rollout.New(c), Self: n.directory.ID, Owner: nodes.Driver,
	}
	n.services.Querier.HandleSingleton(driver.Identity, n.driver.Activation)
	n.run(n.driver.Run)
	return nil
}

// startWebhooks precedes the servers, so that a stop flushes what their last requests have caused.
func (n *Node) startWebhooks(context.Context) error {
	if len(n.cfg.Webhooks) == 0 {
		return nil
	}
	n.webhooks = webhook.New(webhook.Config{
		Logger:  n.logs.Main,
		Targets: n.cfg.Webhooks,
		Delay:   n.cfg.WebhookDelay,
		Record:  n.events.Record,
		ID:      n.directory.ID,
		Addr:    n.directory.Addr,
		Ready:   func() bool { return n.state.Up() && !n.views.Stale() },
		View:    n.views.View,
		Outage:  n.outages.Facts,
		Peers:   n.directory.LivePeers,
		Pass:    n.services.Querier.PassWebhookEvents,

		ConsoleURL:      n.cfg.WebhookConsoleURL,
		Namespaces:      n.contents.Settings.Namespaces,
		NamespacesInUse: func() []string { return slices.Concat(n.views.Namespaces(), n.configs.Namespaces()) },
	})
	n.services.Querier.HandleWebhookEvents(n.webhooks.Receive)
	n.cleanup(n.events.Subscribe(n.webhooks.Observe))
	n.outages.OnChange(n.webhooks.Changed)
	n.run(n.webhooks.Run)
	n.cleanup(n.events.Flush)
	return nil
}
