package node

import (
	"context"
	"time"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/actors/replica"
	driver "nactor/actors/rollout"
	"nactor/actors/upgrade"
	"nactor/actors/visibility"
	"nactor/cluster"
	"nactor/cluster/gossipport"
	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/cluster/readiness"
	"nactor/http"
	"nactor/internal/admission"
	"nactor/internal/auth/access"
	"nactor/internal/auth/oidc"
	"nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/dns"
	"nactor/internal/events"
	"nactor/internal/grpc"
	"nactor/internal/healthcheck"
	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/rolling/observer"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/outage"
	"nactor/internal/sys/wake"
	"nactor/internal/webhook"
	"nactor/persistence"
	"nactor/persistence/database"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
)

// parts are the parts of a node, in the order in which they are built. Each refers only to earlier
// ones. What must travel the other way is a callback; hooks.go has those that are needed before
// their receiver exists.
type parts struct {
	state    *nodestate.Tracker
	list     *members.List
	cluster  *cluster.Cluster // gossip and the actor system
	gossip   *gossipport.Port // nil if standalone
	removals *members.Removals
	decision *upgrade.Decision
	java     *mixed.View

	store     store
	raft      *quorum.Store // same as store; nil if standalone
	switches  *records.Settings
	directory *members.Directory
	events    *events.Recorder
	witness   *members.Witness

	database *database.Store // nil with embedded storage
	oidc     *oidc.Provider  // nil if none is configured
	access   *access.Control
	configs  *center.Service

	visibility *visibility.Barrier // nil if standalone
	adoptions  *visibility.Barrier // likewise

	clock    *clock.Steady
	views    *replica.Views
	outages  *outage.Tracker
	prober   *healthcheck.Prober
	services *actors.Services

	contents  *server.Server // configs, namespaces and accounts, as a whole
	bridge    *bridge.Bridge
	mirror    *observer.Node     // nil if standalone
	peers     *raftpeers.Manager // likewise
	upgrade   *upgrade.Upgrade
	upgrading *upgrade.Node
	readiness *readiness.Controller

	rejections grpc.Rejections // of 2.x clients in 1.x mode

	actorPort *guard.ActorPort // nil if standalone
	push      *push.Push
	clients   *connections.Clients
	adopter   *copies.Adopter   // nil unless Nacos 2.x was just replaced
	takeover  *copies.Adopter   // of the bridge
	driver    *driver.Host      // of the rollouts
	webhooks  *webhook.Notifier // nil if none are configured
	admission *admission.Controller
	dns       *dns.Server  // nil unless it is turned on
	grpc      *grpc.Server // nil when running as 1.x
	http      *http.Server
}

// store is what the standalone store and the raft store have in common.
type store interface {
	persistence.Store
	records.Documents
	Configurations() configs.Store
	Settings(onChange ...func(*naming.Switches)) (*records.Settings, error)
}

// start builds the parts and starts them. Each step registers what undoes it, so they stop in
// reverse order.
func (n *Node) start(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		n.openPorts, // first: the cheapest way to detect another running server
		n.serveDNS,
		n.checkHome,
		n.findMembers,
		n.openStore,
		n.openEvents,
		n.openPlatform,
		n.buildRegistry,
		n.buildMigration,
		n.buildReadiness,
		n.startRegistry,
		n.joinCluster,
		n.startAdmission,
		n.startClientActors,
		n.restoreStandalone,
		n.watchHealth,
		n.trackOutages,
		n.startWebhooks,
		n.startRollouts,
		n.attachDNS,
		n.serveGRPC,
		n.serveHTTP,
		n.checkContents,
		n.becomeReady,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) becomeReady(ctx context.Context) error {
	if n.env.OnBuilt != nil {
		n.env.OnBuilt(Parts{n.state, n.directory, n.switches, n.configs, n.views, n.services, n.upgrade, n.clients})
	}
	if n.opts.Serving != nil {
		if err := n.opts.Serving(n.Addr()); err != nil {
			return err
		}
	}
	if err := n.awaitAccounts(ctx); err != nil {
		return err
	}
	if !n.clustered {
		n.upgrading.ReportHidden(n.logs.Naming)
		n.background(n.services.Resume)
		return nil
	}
	if err := n.readiness.Join(ctx); err != nil {
		return err
	}
	n.run(n.readiness.Run)
	n.peers.MarkReplaceUsed()
	return nil
}

// every returns a task that calls f at an interval.
func every(interval time.Duration, f func()) func(context.Context) {
	return func(ctx context.Context) { wake.Every(ctx, interval, f) }
}

// causedBy returns a task whose changes to services and configs have a cause.
func causedBy(cause events.Cause, task func(context.Context)) func(context.Context) {
	return func(ctx context.Context) { task(events.WithCause(ctx, cause)) }
}
