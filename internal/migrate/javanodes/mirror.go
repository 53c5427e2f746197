// Package javanodes runs the observer on a node of a cluster.
package javanodes

import (
	"context"
	"net/http"
	"sync"
	"time"

	"nactor/internal/backup/server"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/observer"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
	"nactor/internal/progress"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// How often each kind of data is synced.
const (
	accountsInterval = 10 * time.Second // Java nodes reload theirs every 15 s
	configsInterval  = time.Second
	switchesInterval = 2 * time.Second // an operator who sets one through this node expects to read it back soon
	resolveInterval  = 30 * time.Second

	configsTimeout = 10 * time.Minute // for copying all configs
)

// Mirror runs the observer of the Java nodes on one node of a cluster, and copies their switches,
// configs and users while they lead.
type Mirror struct {
	*mixed.View
	*observer.Observer
	local *server.Server
}

// NewMirror reads from the store which side leads. It completes cfg with what follows from the view
// and the settings: the state, the member list, the clients, the local data and the handover check.
func NewMirror(view *mixed.View, sockets network.Network, local *server.Server, cfg observer.Config) (*Mirror, error) {
	view.Resolve()
	s := view.Settings
	cfg.State, cfg.Members, cfg.CheckHandover = &view.Observed, view.MemberAddresses, view.CheckHandover
	cfg.HTTP = &http.Client{Transport: &http.Transport{DialContext: sockets.DialFunc(), MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute}}
	cfg.Client = &distro.Client{
		HTTP:          cfg.HTTP,
		ContextPath:   s.ContextPath,
		IdentityKey:   s.Access.Identity.Header,
		IdentityValue: s.Access.Identity.Value,
	}
	cfg.SharesAccounts = s.Access.Required
	if view.EmbeddedStorage() {
		cfg.Embedded = reconcile.Local{Server: local}
	}
	o, err := observer.New(cfg)
	return &Mirror{View: view, Observer: o, local: local}, err
}

// Run watches the Java nodes and mirrors their services until ctx is done.
func (m *Mirror) Run(ctx context.Context) {
	m.SetWitness(m.Witness.Take)
	m.Observer.Run(ctx)
}

// Sync copies their other data at intervals until ctx is done.
func (m *Mirror) Sync(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.cancelDowngrade(ctx) })
	wg.Go(func() { distro.CleanStaging(ctx, m.Settings.Home) })
	wg.Go(func() { wake.Every(ctx, resolveInterval, m.Resolve) })
	wg.Go(func() { wake.Every(ctx, accountsInterval, func() { m.copyAccounts(ctx) }) })
	wg.Go(func() { wake.Every(ctx, configsInterval, func() { m.copyConfigs(ctx) }) })
	wg.Go(func() { wake.Every(ctx, switchesInterval, func() { m.copySwitches(ctx) }) })
}

// copyAccounts copies the users from the Java nodes' embedded storage. Only the raft leader does.
func (m *Mirror) copyAccounts(ctx context.Context) {
	if !m.StoreAccounts() || !m.IsLeader() {
		return
	}
	copyCtx, cancel := context.WithTimeout(ctx, accountsInterval)
	defer cancel()
	if err := m.CopyAccounts(copyCtx, m.local.Access); err != nil && ctx.Err() == nil {
		m.View.Logger.Warn("cannot sync the users from the Java nodes; will retry", "err", err)
	}
}

// copyConfigs is like copyAccounts, for configs and namespaces.
func (m *Mirror) copyConfigs(ctx context.Context) {
	if !m.StoreConfigs() || !m.IsLeader() {
		return
	}
	copyCtx, cancel := context.WithTimeout(ctx, configsTimeout)
	defer cancel()
	if err := m.CopyConfigs(copyCtx); err != nil && ctx.Err() == nil && m.Lead() {
		m.View.Logger.Warn("cannot sync the configs from the Java nodes; will retry", "err", err)
	}
}

func (m *Mirror) copySwitches(ctx context.Context) {
	if err := m.CopySwitches(ctx, m.local.Settings); err != nil && ctx.Err() == nil {
		m.Observer.Logger.Warn("cannot sync the switches from the Java nodes; will retry", "err", err)
	}
}

// Store returns this node's progress in creating the cluster's store.
func (m *Mirror) Store() string { return string(m.StoreState()) }

// CatchUp makes this node's services match those of the Java nodes, if they lead, and reports its tasks.
func (m *Mirror) CatchUp(ctx context.Context, report func(task string)) error {
	err := m.Reconcile(progress.Watch(ctx, func(s progress.Status) { report(s.String()) }))
	if err == nil && m.StoreAccounts() && !m.local.Access.Accounts().HasAdmin() {
		err = m.CopyAccounts(ctx, m.local.Access)
	}
	return err
}
