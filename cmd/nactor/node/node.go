package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/actors/replica"
	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/docs/api"
	"nactor/http"
	"nactor/internal/auth/access"
	"nactor/internal/budget"
	"nactor/internal/configs/notify"
	"nactor/internal/configs/service"
	"nactor/internal/document"
	"nactor/internal/grpc"
	"nactor/internal/healthcheck"
	"nactor/internal/logging"
	"nactor/internal/migrate/bridge"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/settings"
	"nactor/internal/wake"
	"nactor/persistence/database"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/voters"
)

// Options are what a node is made from.
type Options struct {
	Config *settings.Config
	Logs   *logging.Logs
	// Serving is called once, when HTTP is answered, if only to say what the node waits for. An
	// error ends the start. nil: nobody wants to know.
	Serving func(addr string) error
	// Version and Commit are those of this program, for its metrics.
	Version, Commit string
}

// Node is a running node.
type Node struct {
	cfg             *settings.Config
	logs            *logging.Logs
	release         prometheus.Labels // of this program
	listener        net.Listener
	store           store
	raft            *quorum.Store // the same; nil: standalone
	settings        *records.Settings
	platform        platform
	database        *database.Store  // the same; nil: it is in the store
	tellJava        *notify.Notifier // of changes in the database; nil: there is none
	configs         *service.Service
	views           *replica.Views
	clock           *clock.Steady
	services        *actors.Services
	upgrade         *upgrade.Upgrade
	cluster         *cluster.Cluster
	push            *push.Push
	clients         *connections.Clients
	clientsListener net.Listener
	clientFront     atomic.Pointer[grpc.Server] // nil: a node of 1.X
	clientRequests  *prometheus.SummaryVec
	prober          *healthcheck.Prober
	front           *http.Server
	access          *access.Control
	memory          *budget.Budget // for large requests
	java            *javaNodes     // nil: standalone
	bridge          *bridge.Bridge

	key          guard.Key
	remote       *guard.Remote   // nil: standalone
	running      context.Context // ends when the services stop
	stopServices context.CancelFunc
	status       atomic.Pointer[http.Status]
	live         atomic.Pointer[actors.Services] // once they are there

	stopClients context.CancelFunc
	removed     document.Watched[*voters.RemovedNodes]
	parting     atomic.Int32 // requests that may remove this node: it responds before it exits
	storeWake   wake.Signal  // the members of the store may have to change
	away        voters.Watch // of members of the store; keepStore's
	started     time.Time
	limitRule   *limitRule
	remembered  chan struct{} // closed when keepInstances has ended
	missed      wake.Signal   // the store had no room for a change
	stepsBack   atomic.Bool   // while another node can do better
	isolated    atomic.Bool   // from the raft leader, while other nodes have one

	wg      sync.WaitGroup
	quit    chan struct{} // closed by Stop: the node's goroutines end
	ended   chan struct{} // closed when the node ended by itself
	endOnce sync.Once
	err     error // valid once ended is closed
}

// Start boots a node and returns when it serves. The error says what an operator can do;
// nothing is left running then, except after a [DiskError].
func Start(ctx context.Context, o Options) (_ *Node, err error) {
	n := &Node{cfg: o.Config, logs: o.Logs, release: prometheus.Labels{"version": o.Version, "commit": o.Commit}, upgrade: upgrade.New(), cluster: cluster.New(), quit: make(chan struct{}), ended: make(chan struct{}), memory: memoryForRequests(),
		storeWake: wake.New(), missed: wake.New(), started: time.Now()}
	defer func() {
		if disk, failed := errors.AsType[*DiskError](n.Err()); failed && err != nil {
			err = disk
		} else if err != nil {
			err = errors.Join(err, n.shutdown(context.WithoutCancel(ctx)))
		}
	}()
	if n.key, err = clusterKey(n.cfg); err != nil {
		return nil, err
	}
	// The port first: it is the cheapest way to find out that another server is there.
	n.listener, err = n.listen("HTTP", n.cfg.Port, n.cfg.HTTP)
	if err != nil {
		return nil, err
	}
	if err := n.listenForClients(); err != nil {
		return nil, err
	}
	if err := n.openStore(); err != nil {
		return nil, err
	}
	n.settings, err = n.store.Settings(func(sw *naming.Switches) {
		if s := n.live.Load(); s != nil {
			s.Host.SetRules(n.rules(sw))
			n.prober.Retune()
		}
	})
	if err != nil {
		return nil, err
	}
	if err := n.openPlatform(ctx); err != nil {
		return nil, err
	}
	n.openAccess()
	if err := n.openConfigs(); err != nil {
		return nil, err
	}
	n.clock = clock.NewSteady(nil)
	n.wg.Go(func() { n.every(clock.ObserveEvery, n.clock.Observe) })
	n.views = replica.New(n.clock.Now, func(notice replica.Notice) {
		if n.push != nil {
			n.push.Notify(notice)
		}
		if n.clients != nil && notice.New == nil {
			n.clients.Notify(notice.Key)
		}
	})
	rules := n.rules(n.settings.Switches())
	n.prober = healthcheck.New(healthcheck.Config{
		Logger: n.logs.Naming, Switches: n.checkSwitches, ThisHost: n.cfg.CheckThisHost,
		Report: func(ctx context.Context, key naming.Key, cmd naming.SetHealth) error {
			_, err := n.services.Router.Do(ctx, key, cmd)
			return err
		},
	})
	services := actors.Config{
		Logger: n.logs.Naming, Clock: n.clock, Store: n.store, Views: n.views, Rules: &rules,
		Self: n.store.NodeID(), Health: n.prober, Begin: n.beginning(), Saved: n.store.Saved,
	}
	if configured(n.cfg) {
		services.Log, services.Members = n.raft, n.voterIDs
		services.Peers, services.MinAcks, services.Silent = n.cluster, n.cfg.MinAcks, n.cluster.Doubt
		services.Stood = n.stoodStill
	}
	n.services = actors.NewServices(services)
	if configured(n.cfg) {
		if err := n.openJavaNodes(); err != nil {
			return nil, err
		}
	}
	n.live.Store(n.services)
	n.services.Host.SetRules(n.rules(n.settings.Switches())) // they may have changed meanwhile
	if configured(n.cfg) {
		// What the store held is shown before anybody asks for it.
		if err := n.services.Load(ctx, n.store.Services()); err != nil {
			return nil, fmt.Errorf("load the persistent services: %w", err)
		}
	}
	n.openBridge()
	if err := n.startActors(); err != nil {
		return nil, err
	}
	n.push, err = push.Start(n.cluster.System(), push.Config{
		Logger: n.logs.Push, Views: n.views, Subscribers: n.views, Switches: n.settings.Switches,
		Delay: n.cfg.PushDelay, Bind: n.cfg.BindAddress, Packet: packet,
	})
	if err != nil {
		return nil, err
	}
	n.clients = connections.New(connections.Config{
		Self: n.store.NodeID(), System: n.cluster.System(), Registry: n.services.Router, Views: n.views, Clock: n.clock, Asker: n.services.Asker,
		Process: n.services.Table.Process, Present: n.services.Table.Present,
	})
	served, stop := context.WithCancel(context.Background())
	n.stopClients = stop
	n.wg.Go(func() { n.clients.Run(served) })
	if configured(n.cfg) {
		if err := n.serve(o.Serving); err != nil {
			return nil, err
		}
		return n, n.becomeReady(ctx)
	}
	if err := n.services.Load(ctx, n.store.Services()); err != nil {
		return nil, fmt.Errorf("load the persistent services: %w", err)
	}
	n.recall()
	n.remembered = make(chan struct{})
	n.wg.Go(n.keepInstances)
	n.appointAdmin(ctx)
	n.setStatus("UP", "")
	if err := n.serve(o.Serving); err != nil {
		return n, err
	}
	n.wg.Go(func() { n.services.Resume(n.running) })
	return n, nil
}

// startActors starts the actors, alone or among others.
func (n *Node) startActors() (err error) {
	running, stop := context.WithCancel(context.Background())
	n.stopServices, n.running = stop, running
	n.wg.Go(func() { n.services.Run(running) })
	n.wg.Go(func() { n.bridge.Run(running) })
	if configured(n.cfg) {
		if err := n.joinCluster(); err != nil {
			return err
		}
		n.configureUpgrade()
		n.wg.Go(func() { n.upgrade.Run(running) })
		n.runJavaNodes(running)
		n.wg.Go(func() { n.keepStore(running) })
		return nil
	}
	err = n.cluster.StartStandalone(cluster.Config{Logger: n.logs.Main})
	if err != nil {
		return err
	}
	n.services.Host.Place(n.cluster.System())
	return nil
}

// serve starts the front and the housekeeping, and tells serving.
func (n *Node) serve(serving func(addr string) error) error {
	metrics := prometheus.NewRegistry()
	// Live bytes are what a collection found in use: memory in a metric that does not swing.
	live := collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile("^/gc/heap/live:bytes$")})
	metrics.MustRegister(collectors.NewGoCollector(live), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	n.measure(metrics)
	front := http.Config{
		Logger: n.logs.Main, Registry: n.services.Router, Reader: n.views, Structures: n.services.Asker, Subscriptions: n.views, Audience: n.services.Asker, Settings: n.platform.Settings(n.upgradeSettings()),
		Configs: n.configs, Listeners: n.configListeners(), Members: n, Upgrade: n, Bridge: n, Access: n.access, By1X: n.by1X, Owner: n.owner, SetLogLevel: n.logs.SetLevel, Inspector: n, Loader: loader{n}, Pushes: n.pushes, Checks: n.checks, Metrics: metrics, OpenAPI: api.OpenAPI, Version: n.cfg.AsVersion, Functions: n.cfg.Functions, Standalone: n.cfg.Mode == settings.Standalone,
		Database: n.store.Writable, Age: n.age, Memory: n.memory, TrustedCIDRs: n.cfg.PushTrusted, Limits: http.Limits{Connections: n.cfg.HTTPMaxConns, ConnectionsByIP: n.cfg.HTTPMaxPerIP}, Identity: http.Identity(n.cfg.Access.Identity),
	}
	front.SyncStore, front.SyncConfigs = n.syncStore, n.syncPlatform
	if n.java != nil {
		front.JavaNodes = n.java
	}
	if n.database != nil {
		front.Database, front.Reread = n.database.Health, n.database.Reread
	}
	n.front = http.New(front)
	n.front.NoteFigures()
	n.wg.Go(func() { n.every(http.FiguresEvery, n.front.NoteFigures) })
	n.wg.Go(func() {
		if err := n.front.Serve(n.listener); err != nil {
			n.end(err)
		}
	})
	n.serveClients()
	n.wg.Go(n.awaitAdmin)
	n.wg.Go(n.watchStore)
	if n.database != nil {
		n.wg.Go(n.warnOfShippedPassword)
	}
	n.wg.Go(func() {
		n.every(5*time.Second, func() { n.views.ExpireSubscribers(n.settings.Switches().SubscriptionTTL()) })
	})
	if serving == nil {
		return nil
	}
	return serving(n.Addr())
}

// every calls f now and then until the node stops.
func (n *Node) every(pause time.Duration, f func()) {
	t := time.NewTicker(pause)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			f()
		case <-n.quit:
			return
		}
	}
}

// rules joins switches and properties.
func (n *Node) rules(sw *naming.Switches) naming.Rules {
	r := naming.DefaultRules()
	r.HealthCheck = sw.HealthCheckEnabled && !n.java.Lead()
	if n.java != nil {
		r.Since = naming.Instant(n.java.since.Load())
	}
	r.Expire = n.cfg.ExpireInstance
	r.EmptyService = n.cfg.EmptyService
	r.MaxInstances = n.cfg.MaxInstances
	return r
}

// checkSwitches returns the switches that checks of instances go by: where Java nodes lead, those check.
func (n *Node) checkSwitches() *naming.Switches {
	sw := n.settings.Switches()
	if n.live.Load() == nil || !n.java.Lead() { // checks are prepared before it is known who leads
		return sw
	}
	off := *sw
	off.HealthCheckEnabled, off.HealthCheckWhiteList = false, nil
	return &off
}

// packet renders what a subscriber is pushed.
func packet(dst []byte, v *naming.View, clusters string, cacheMillis int64, now time.Time, ref int64) []byte {
	return wire.AppendPush(dst, v, wire.Query{Clusters: clusters, CacheMillis: cacheMillis, Now: now}, ref)
}

// Addr returns the address that the front listens on.
func (n *Node) Addr() string { return n.listener.Addr().String() }

// Done is closed when the node has ended by itself; Err then says why. Stop is still to be
// called.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err returns why the node ended by itself, nil while it has not.
func (n *Node) Err() error {
	select {
	case <-n.ended:
		return n.err
	default:
		return nil
	}
}

// end takes note that the node cannot go on.
func (n *Node) end(err error) {
	n.endOnce.Do(func() {
		n.err = err
		close(n.ended)
	})
}

// Stop ends the node: requests that were accepted are answered, what was promised is
// written. It returns when all is done or ctx ends.
func (n *Node) Stop(ctx context.Context) error { return n.shutdown(ctx) }

// shutdown undoes Start, as far as that came, in reverse.
func (n *Node) shutdown(ctx context.Context) error {
	var errs []error
	note := func(err error) {
		if err != nil {
			errs = append(errs, err)
		}
	}
	close(n.quit)
	if n.clients != nil {
		n.clients.Leave()
	}
	n.dismissClients(ctx)
	if n.Err() == nil {
		n.leaveCluster(ctx)
	}
	if n.front != nil {
		note(n.front.Shutdown(ctx))
	} else if n.listener != nil {
		note(n.listener.Close())
	}
	if n.front != nil && !configured(n.cfg) && n.Err() == nil {
		note(n.remember())
	}
	if n.stopClients != nil {
		n.stopClients()
	}
	if n.stopServices != nil {
		n.stopServices()
	}
	n.wg.Wait()
	if n.prober != nil {
		n.prober.Stop()
	}
	if n.push != nil {
		note(n.push.Stop(ctx))
	}
	note(n.cluster.Stop(ctx))
	if n.database != nil {
		note(n.database.Close())
	}
	if n.store != nil {
		note(n.store.Close())
	}
	return errors.Join(errs...)
}
