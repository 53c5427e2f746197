package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/network"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Config configures this node's part in the cluster.
type Config struct {
	Logger *slog.Logger
	Kinds  []*pacluster.Kind // their Props must not need a cluster identity in the context, or run the actor on the sender's goroutine
	Hosts  []Host            // kinds that keep their own directory of grains

	// The remaining fields are not used in standalone mode.

	Gossip  Gossip
	Network network.Network
	// ActorPortOptions say which peers may connect, and which messages are accepted.
	ActorPortOptions []remote.ConfigOption
	// Arriving reports whether a message from an actor address is arriving slowly.
	Arriving func(addr string) bool
	// StartActorPort, if set, replaces Proto.Actor's remote in a simulation.
	StartActorPort func(*actor.ActorSystem)
	// Inboxes are the handlers for messages from other nodes, by inbox name. Each runs on its own
	// goroutine, one message at a time, and must not block. from is the sender's node id.
	Inboxes map[string]func(from string, message proto.Message)
}

// Host activates the grains of one kind and keeps their directory. The IdentityLookup delegates to
// it. Package actors/service implements it.
type Host interface {
	Kind() *pacluster.Kind
	// Lookup returns the PID of a grain, activating it if necessary. It returns nil if another node
	// owns the grain.
	Lookup(identity string) *actor.PID
}

// Cluster is this node's membership and its part in the placement of grains.
type Cluster struct {
	pa         *pacluster.Cluster
	lookup     *lookup
	membership atomic.Pointer[Membership] // nil in standalone mode, and before joining
	started    chan struct{}              // closed when Proto.Actor's StartMember has returned
	self       string
	arriving   func(addr string) bool
	onLost     atomic.Pointer[func(string)]
}

// A grain that fails more than maxRestarts times within restartWindow is stopped.
const (
	maxRestarts   = 10
	restartWindow = 10 * time.Second
)

// New returns a Cluster that has not been started.
func New() *Cluster { return &Cluster{started: make(chan struct{})} }

// StartStandalone starts a single-node cluster.
//
// Proto.Actor always starts its remote. In this mode it listens on a random loopback port and
// rejects every call, because one stray call to an unguarded remote crashes the process.
func (c *Cluster) StartStandalone(cfg Config) error {
	reject := []grpc.ServerOption{
		grpc.UnaryInterceptor(func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
			return nil, errStandalone
		}),
		grpc.StreamInterceptor(func(any, grpc.ServerStream, *grpc.StreamServerInfo, grpc.StreamHandler) error {
			return errStandalone
		}),
	}
	ownsAll := func(string) bool { return true }
	return c.start(cfg, remote.Configure("127.0.0.1", 0, remote.WithServerOptions(reject...)), ownsAll)
}

var errStandalone = status.Error(codes.PermissionDenied, "this node is standalone: it has no peers")

// Start starts this node's actor system and joins the cluster. The node starts as [Joining] and
// owns nothing until [Membership.Announce] makes it [Ready]. The actor port must be free.
func (c *Cluster) Start(cfg Config) (err error) {
	self := cfg.Gossip.Self
	bind := cmp.Or(cfg.Gossip.Bind, "0.0.0.0")
	if strings.Contains(bind, ":") {
		bind = "[" + bind + "]" // Proto.Actor appends ":port" without adding brackets
	}
	rc := remote.Configure(bind, self.ActorPort, append([]remote.ConfigOption{
		remote.WithAdvertisedHost(self.ActorAddr()),
		// The writer's queue is preallocated for each peer. Keep it small: our senders wait for
		// acknowledgments long before it fills. A batch must fit the 64 MiB that nodes accept, and
		// a message with a publication can be as large as a client's request, 10 MiB.
		remote.WithEndpointWriterQueueSize(1024), remote.WithEndpointWriterBatchSize(6),
	}, cfg.ActorPortOptions...)...)
	rc.MaxRetryCount = 1 // the writer sleeps between attempts, which blocks its mailbox
	c.self = self.ID
	c.arriving = cfg.Arriving
	owned := func(identity string) bool {
		m := c.Membership()
		return m != nil && m.Members().Ring().Owner(naming.PartitionOf(identity)) == self.ID
	}
	if err := c.start(cfg, rc, owned); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.stopActors())
			c.pa = nil
		}
	}()
	for name, receive := range cfg.Inboxes {
		if err := c.openInbox(name, receive); err != nil {
			return err
		}
	}
	// A closed connection is the first sign that a process has died.
	c.System().EventStream.Subscribe(func(event any) {
		if e, ok := event.(*remote.EndpointTerminatedEvent); ok {
			c.connectionLost(e.Address)
		}
	})
	if cfg.Gossip.Refused == nil {
		cfg.Gossip.Refused = func(m *Member) bool { return refusesConnections(cfg.Network, m) }
	}
	m, err := Join(cfg.Gossip)
	if err != nil {
		return err
	}
	c.membership.Store(m)
	return nil
}

// start starts Proto.Actor's actor system and cluster.
func (c *Cluster) start(cfg Config, rc *remote.Config, owned func(string) bool) error {
	log := slog.New(warnHandler{cfg.Logger.Handler()})
	system := actor.NewActorSystemWithConfig(actor.Configure(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return log }),
	))
	strategy := actor.NewOneForOneStrategy(maxRestarts, restartWindow, func(any) actor.Directive { return actor.RestartDirective })
	c.lookup = &lookup{
		spawn: system.Root.Copy().WithGuardian(strategy),
		kinds: map[string]*actor.Props{},
		hosts: map[string]Host{},
		owned: owned,
		pids:  map[grainID]*actor.PID{},
	}
	p := &provider{up: make(chan struct{})}
	var opts []pacluster.ConfigOption
	for _, k := range cfg.Kinds {
		opts = append(opts, pacluster.WithKinds(k))
		c.lookup.kinds[k.Kind] = k.Props
	}
	for _, h := range cfg.Hosts {
		opts = append(opts, pacluster.WithKinds(h.Kind()))
		c.lookup.hosts[h.Kind().Kind] = h
	}
	c.pa = pacluster.New(system, pacluster.Configure("nactor", p, c.lookup, rc, opts...))
	if cfg.StartActorPort != nil {
		cfg.StartActorPort(system)
		c.pa.IdentityLookup = c.lookup // as StartMember does
		return nil
	}
	// StartMember sleeps for a second after everything is up. Wait for the provider's signal
	// instead of its return.
	failed := make(chan error, 1)
	go func() {
		defer close(c.started)
		defer func() {
			if r := recover(); r != nil {
				failed <- fmt.Errorf("start the actor cluster: %v", r)
			}
		}()
		c.pa.StartMember()
	}()
	select {
	case <-p.up:
		return nil
	case err := <-failed:
		c.pa = nil
		return err
	}
}

// System returns the actor system.
func (c *Cluster) System() *actor.ActorSystem { return c.pa.ActorSystem }

// Membership returns the membership, or nil in standalone mode and before this node has joined.
func (c *Cluster) Membership() *Membership { return c.membership.Load() }

// Activate returns the PID of a grain that this node owns, activating the grain if necessary. It
// returns nil if another node owns it.
func (c *Cluster) Activate(kind, identity string) *actor.PID { return c.pa.Get(identity, kind) }

// Retire removes the activation pid from the directory, so that the next Activate creates a new
// one. Call it before the actor stops.
func (c *Cluster) Retire(kind, identity string, pid *actor.PID) {
	c.lookup.forget(grainID{kind, identity}, pid)
}

// Stop leaves the cluster and stops all grains. Grains receive no further messages.
func (c *Cluster) Stop(ctx context.Context) error {
	var err error
	if m := c.Membership(); m != nil {
		err = m.Leave(ctx)
	}
	return errors.Join(err, c.stopActors())
}

func (c *Cluster) stopActors() error {
	if c.pa == nil {
		return nil
	}
	if c.pa.Remote == nil { // see Config.StartActorPort
		c.System().Shutdown()
		return nil
	}
	<-c.started
	// A graceful shutdown would sleep for two seconds to hand off grains that our own handoff has
	// already moved.
	c.pa.Shutdown(false)
	c.pa.Gossip.Shutdown()
	return nil
}
