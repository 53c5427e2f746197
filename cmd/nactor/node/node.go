package node

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/internal/wake"
)

// Options configure a node.
type Options struct {
	Config *settings.Config
	Logs   *logging.Logs
	// Replace is set for --replace-node: after a [Replaceable] error, the caller archives the data
	// and calls Start again with the same value.
	Replace *Replacement
	// Serving, if set, is called once when the HTTP server is up, which may be before the node is
	// ready. An error aborts the start.
	Serving func(addr string) error
	// Version and Commit identify this binary in metrics.
	Version, Commit string
}

// Node is a running node. It wires its components together, and starts and stops them in order.
type Node struct {
	*env
	beginStop context.CancelFunc // cancels env.stopping

	storage    storage
	peers      raftPeers
	platform   platform
	membership membership
	registry   registry
	migration  migration
	readiness  readiness
	listeners  listeners
	snapshot   snapshot
}

// Start starts a node and returns when it is ready. On error nothing is left running, except after
// a [DiskError].
func Start(ctx context.Context, o Options) (*Node, error) {
	key, err := clusterKey(o.Config)
	if err != nil {
		return nil, err
	}
	n := newNode(o, key)
	if err := n.start(ctx, o.Serving); err != nil {
		if disk, failed := errors.AsType[*DiskError](n.Err()); failed {
			return nil, disk
		}
		return nil, errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
	}
	return n, nil
}

func (n *Node) start(ctx context.Context, serving func(addr string) error) error {
	for _, step := range []func(context.Context) error{
		n.listeners.open, // first: the cheapest way to detect another running server
		n.membership.locate,
		n.storage.start,
		n.platform.start,
		n.registry.open,
		n.migration.open,
		n.registry.start,
		n.membership.start,
		n.migration.start,
		n.peers.start,
		n.registry.startClients,
		n.snapshot.start,
		n.readiness.start,
		n.listeners.start,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if serving != nil {
		if err := serving(n.Addr()); err != nil {
			return err
		}
	}
	if clustered(n.cfg) {
		err := n.readiness.becomeReady(ctx)
		if err == nil && n.replace != nil {
			n.markReplaceUsed()
		}
		return err
	}
	n.registry.tasks.run(n.registry.services.Resume)
	return nil
}

// Stop shuts the node down gracefully: it finishes accepted requests and flushes pending writes. It
// returns when that is complete or ctx is done.
func (n *Node) Stop(ctx context.Context) (err error) {
	if n.Err() == nil && n.readiness.Status().State == "UP" { // only complete data
		n.migration.prepareDowngrade(ctx)
	}
	n.beginStop()
	n.listeners.drainGRPC(ctx)
	if n.Err() == nil {
		n.readiness.leaveCluster(ctx)
		n.peers.stopVoting(ctx)
	}
	// The reverse order of start. After a failed start, some components have nothing to stop.
	for _, stop := range []func(context.Context) error{
		n.listeners.stop,
		n.readiness.stop,
		n.snapshot.stop,
		n.peers.stop,
		n.migration.stop,
		n.registry.stop,
		n.membership.stop, // out of order: the registry's actors need the actor system to the end
		n.platform.stop,
		n.storage.stop,
	} {
		err = errors.Join(err, stop(ctx))
	}
	return err
}

// Addr returns the address of the HTTP server.
func (n *Node) Addr() string { return n.listeners.httpListener.Addr().String() }

// Done returns a channel that is closed when the node has failed; Err then returns the cause. The
// caller must still call Stop.
func (n *Node) Done() <-chan struct{} { return n.failed }

// newNode wires the components to each other without starting them.
func newNode(o Options, key guard.Key) *Node {
	stopping, beginStop := context.WithCancel(context.Background())
	e := &env{
		cfg: o.Config, logs: o.Logs, key: key, replace: o.Replace, stopping: stopping, failed: make(chan struct{}),
		release: prometheus.Labels{"version": o.Version, "commit": o.Commit},
	}
	n := &Node{env: e, beginStop: beginStop}
	n.storage = storage{
		env: e, missed: wake.New(),
		peers: &n.peers, membership: &n.membership, registry: &n.registry,
	}
	n.peers = raftPeers{
		env: e, tasks: newTasks(), wake: wake.New(), started: time.Now(),
		storage: &n.storage, membership: &n.membership, migration: &n.migration,
	}
	n.platform = platform{
		env: e, tasks: newTasks(),
		storage: &n.storage, membership: &n.membership, registry: &n.registry, migration: &n.migration,
		readiness: &n.readiness,
	}
	n.membership = membership{
		env: e, tasks: newTasks(), cluster: cluster.New(),
		storage: &n.storage, peers: &n.peers, platform: &n.platform, registry: &n.registry,
		migration: &n.migration, listeners: &n.listeners,
	}
	n.registry = registry{
		env: e, tasks: newTasks(),
		storage: &n.storage, membership: &n.membership, migration: &n.migration, readiness: &n.readiness,
	}
	n.migration = migration{
		env: e, tasks: newTasks(), upgrade: upgrade.New(),
		storage: &n.storage, platform: &n.platform, membership: &n.membership, registry: &n.registry,
		readiness: &n.readiness,
	}
	n.readiness = readiness{
		env: e, tasks: newTasks(),
		storage: &n.storage, platform: &n.platform, membership: &n.membership, registry: &n.registry,
		migration: &n.migration, listeners: &n.listeners,
	}
	n.listeners = listeners{
		env: e, tasks: newTasks(), memory: memoryForRequests(),
		storage: &n.storage, peers: &n.peers, platform: &n.platform, membership: &n.membership,
		registry: &n.registry, migration: &n.migration, readiness: &n.readiness,
	}
	n.snapshot = snapshot{
		env:     e,
		storage: &n.storage, registry: &n.registry,
	}
	return n
}
