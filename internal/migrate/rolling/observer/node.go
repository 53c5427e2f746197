package observer

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/backup/server"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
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

// Node runs the observer of the Java nodes on one node of a cluster, and copies their switches,
// configs and users while they lead.
type Node struct {
	*mixed.View
	*Observer
	Downgrade *javanodes.Downgrade
	local     *server.Server
	paused    sync.Map // address of a Java node to bool; see checkPauses

	// The version of the lead under which the last copy was made; 0 if it failed.
	configsCopied, accountsCopied atomic.Uint64
}

// NewNode reads from the store which side leads. It completes cfg with what follows from the view
// and the settings: the state, the member list, the clients, the local data and the failback check.
func NewNode(view *mixed.View, sockets network.Network, local *server.Server, cfg Config) (*Node, error) {
	view.Resolve()
	s := view.Settings
	cfg.State, cfg.Members, cfg.CheckFailback = &view.Observed, view.MemberAddresses, view.CheckFailback
	cfg.HTTP = &http.Client{Transport: &http.Transport{DialContext: sockets.DialFunc(), MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute}}
	cfg.Client = &distro.Client{
		HTTP:          cfg.HTTP,
		ContextPath:   s.ContextPath,
		IdentityKey:   s.Access.Identity.Header,
		IdentityValue: s.Access.Identity.Value,
	}
	cfg.SharesAccounts = s.Access.Required
	if view.EmbeddedStorage() {
		cfg.Embedded = &reconcile.Local{Server: local}
	}
	o, err := New(cfg)
	downgrade := &javanodes.Downgrade{
		View:       view,
		Logger:     cfg.Logger,
		Self:       cfg.Self,
		Client:     cfg.Client,
		Witness:    o.Witness,
		Failback:   o.failback,
		Guard:      o.guard,
		Reader:     cfg.Reader,
		Switches:   cfg.Switches,
		HasConfigs: func() bool { return len(local.Configs.Names()) > 0 },
	}
	return &Node{View: view, Observer: o, Downgrade: downgrade, local: local}, err
}

// Run watches the Java nodes and mirrors their services until ctx is done.
func (n *Node) Run(ctx context.Context) {
	n.SetWitness(n.Witness.Take)
	n.Observer.Run(ctx)
}

// Sync copies their other data at intervals until ctx is done.
func (n *Node) Sync(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { n.Downgrade.Cancel(ctx) })
	wg.Go(func() { distro.CleanStaging(ctx, n.Settings.Home) })
	wg.Go(func() { wake.Every(ctx, resolveInterval, n.Resolve) })
	wg.Go(func() { wake.Every(ctx, accountsInterval, func() { n.copyAccounts(ctx) }) })
	wg.Go(func() { wake.Every(ctx, configsInterval, func() { n.copyConfigs(ctx) }) })
	wg.Go(func() { wake.Every(ctx, switchesInterval, func() { n.copySwitches(ctx) }) })
	wg.Go(func() { wake.Every(ctx, switchesInterval, func() { n.checkPauses(ctx) }) })
}

// copyAccounts copies the users from the Java nodes' embedded storage. Only the raft leader does.
func (n *Node) copyAccounts(ctx context.Context) {
	if !n.StoreAccounts() || !n.IsLeader() {
		return
	}
	copyCtx, cancel := context.WithTimeout(ctx, accountsInterval)
	defer cancel()
	lead := n.Observed.Lead().Version
	if err := n.CopyAccounts(copyCtx, n.local.Access); err == nil {
		n.accountsCopied.Store(lead)
	} else if ctx.Err() == nil {
		n.accountsCopied.Store(0)
		n.View.Logger.Warn("cannot sync the users from the Java nodes; will retry", "err", err)
	}
}

// copyConfigs is like copyAccounts, for configs and namespaces.
func (n *Node) copyConfigs(ctx context.Context) {
	if !n.StoreConfigs() || !n.IsLeader() {
		return
	}
	copyCtx, cancel := context.WithTimeout(ctx, configsTimeout)
	defer cancel()
	if err := n.CopyConfigs(copyCtx); err == nil {
		n.configsCopied.Store(n.ConfigsLead())
	} else if ctx.Err() == nil && n.Lead() {
		n.configsCopied.Store(0)
		n.View.Logger.Warn("cannot sync the configs from the Java nodes; will retry", "err", err)
	}
}

func (n *Node) copySwitches(ctx context.Context) {
	if err := n.CopySwitches(ctx, n.local.Settings); err != nil && ctx.Err() == nil {
		n.Observer.Logger.Warn("cannot sync the switches from the Java nodes; will retry", "err", err)
	}
}

// Store returns this node's progress in creating the cluster's store.
func (n *Node) Store() string { return string(n.StoreState()) }

// CatchUp makes this node's services match those of the Java nodes, if they lead, and reports its tasks.
func (n *Node) CatchUp(ctx context.Context, report func(task string)) error {
	err := n.Reconcile(progress.Watch(ctx, func(s progress.Status) { report(s.String()) }))
	if err == nil && n.StoreAccounts() && !n.local.Access.Accounts().HasAdmin() {
		err = n.CopyAccounts(ctx, n.local.Access)
	}
	return err
}
