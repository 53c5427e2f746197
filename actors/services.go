package actors

import (
	"context"
	"iter"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/clock"
	"nactor/actors/forward"
	"nactor/actors/mesh"
	"nactor/actors/partitions"
	"nactor/actors/query"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/actors/service"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Peers is the transport to the actors of other nodes. Package cluster implements it.
type Peers interface {
	// Send sends a message to an inbox of another node. It does not block, and the message may be
	// lost.
	Send(to, inbox string, message proto.Message)
}

// Log is the replicated store of a cluster. Package quorum implements it.
type Log interface {
	forward.Log
	// Revisions returns all records of kind [naming.RecordRevision].
	Revisions() ([]naming.Record, error)
}

// Config holds the dependencies of [Services].
type Config struct {
	Logger  *slog.Logger // naming-server.log
	Clock   clock.Clock
	Wall    time.Time // wall-clock time at startup; time.Now() if zero
	Store   service.Committer
	Views   *replica.Views
	Rules   *naming.Rules
	Health  service.Health   // nil disables active health checks
	Events  *events.Recorder // may be nil
	Self    string           // id of this node
	MaxIdle int              // see [service.Config]

	// InitialLayout applies until SetLayout is called.
	InitialLayout naming.Layout
	// Saved returns the stored records of a service.
	Saved func(naming.Key) (naming.Saved, bool)

	// The remaining fields are for cluster mode.

	Peers Peers // nil if standalone
	// Arriving reports whether a message from a node is arriving slowly. It may be nil.
	Arriving func(from string) bool
	MinAcks  int // other nodes that must have a change before it is acknowledged
	Log      Log
	// Members returns the ids of all cluster members, reachable or not. If it is nil, the current
	// peers are taken to be all.
	Members func() []string
	// OnUnresponsive is called when a node stops responding, and when it responds again. It must
	// not block, and may be nil.
	OnUnresponsive func(id string, unresponsive bool)
	// OnPause is called when this node was paused (see [clock.Steady]) for so long that others may
	// have taken over. It returns true if the node will release its partitions, through a prompt
	// membership change, and rejoin. It must not block, and may be nil.
	OnPause func(time.Duration) bool
}

// Services wires together a node's components for service discovery. It gives access to all
// services, whichever node owns them.
type Services struct {
	Host    *service.Host     // hosts the services that this node owns
	Router  *forward.Router   // routes commands to the owner of a service
	Querier *query.Querier    // queries other nodes about services and actors
	Table   *partitions.Table // maps partitions to owners
	Mesh    *mesh.Mesh        // routes messages to other nodes

	cfg        Config
	time       *clock.Cluster
	replicator *replication.Replicator

	storeMu   sync.Mutex // serializes updates of the replica from the store
	stale     staleKeys
	steady    *clock.Steady  // nil if cfg.Clock is of another type
	resumedAt naming.Instant // when the pause in hand was noticed, or 0; used only by Run
	rejoining bool           // after a pause; used only by Run
	cutOff    atomic.Bool
	restart   restart
}

// NewServices wires up the components. Call [service.Host.SetSystem] before using them.
func NewServices(cfg Config) *Services {
	if cfg.Wall.IsZero() {
		cfg.Wall = time.Now()
	}
	s := &Services{cfg: cfg}
	s.stale.wake = wake.New()
	s.steady, _ = cfg.Clock.(*clock.Steady)
	standalone := cfg.Peers == nil
	send := func(string, string, proto.Message) {}
	if !standalone {
		send = cfg.Peers.Send
	}
	s.Mesh = mesh.New(send, cfg.Arriving, cfg.Clock.Now)
	send = s.Mesh.Send
	s.time = clock.NewCluster(cfg.Self+cfg.Wall.String(), cfg.Wall)

	s.Host = service.NewHost()
	s.Table = partitions.NewTable(cfg.Self, s.Host)
	s.replicator = replication.New(replication.Config{
		Logger: cfg.Logger, Clock: cfg.Clock, Time: s.time, Views: cfg.Views, MinAcks: cfg.MinAcks, Send: send,
		Owner: s.Table.Owner, Self: cfg.Self,
		Changed: s.Host.Changed, OnUnresponsive: cfg.OnUnresponsive, Paused: s.Paused, Arriving: s.Mesh.Arriving,
	}, s.Table.Notify)
	s.Host.Configure(service.Config{
		Logger: cfg.Logger, Clock: cfg.Clock, Time: s.time, Store: cfg.Store, Views: cfg.Views, Rules: cfg.Rules,
		Replicas: s.replicator, CanCheckHealth: s.canCheckHealth, HasMajority: s.hasMajority,
		Health: cfg.Health, Events: cfg.Events, Owns: s.owns, Forward: s.forward, Standalone: standalone, MaxIdle: cfg.MaxIdle,
	})
	s.Host.SetLayout(cfg.InitialLayout)
	s.Router = forward.NewRouter(forward.Config{
		Self: cfg.Self, Clock: cfg.Clock, Time: s.time, Views: cfg.Views, Services: s.Host, Owners: s.Table, Send: send,
		Log: cfg.Log, Awaiting: s.replicator.Awaiting, Transferring: s.replicator.Transferring, Paused: s.Paused,
	})
	s.Querier = query.New(query.Config{
		Self: cfg.Self, Services: s.Host, Views: cfg.Views, Registry: s.Router, Nodes: s.nodes, Owner: s.Owner, Send: send,
	})
	if standalone {
		process := cfg.Self + "-" + strconv.FormatInt(cfg.Wall.UnixNano(), 36) // a snapshot has connections of earlier runs
		s.Table.SetStandalone(process)
		cfg.Views.SetProcesses(map[string]bool{process: true})
	}
	return s
}

// Send implements [Peers], with routes around broken links.
func (s *Services) Send(to, inbox string, message proto.Message) { s.Mesh.Send(to, inbox, message) }

// NewVersion returns a version later than any that this node has seen.
func (s *Services) NewVersion() naming.Version { return s.time.Next() }

func (s *Services) owns(partition int) bool { return s.Table.Owner(partition) == s.cfg.Self }

// canCheckHealth reports whether this node may time out a service's instances. Services are handed
// over one by one, so some are still hosted here when their heartbeats already go to another node.
func (s *Services) canCheckHealth(key naming.Key) bool {
	return s.Owner(key) == s.cfg.Self && s.replicator.Synced() && !s.Paused()
}

// forward sends heartbeats to the next owner of a service that leaves this node. Heartbeats
// received before a pause are stale, and are dropped.
func (s *Services) forward(key naming.Key, beats []service.Heartbeat) {
	if !s.Paused() {
		s.Router.Forward(key, beats)
	}
}

// nodes returns the ids of the other nodes.
func (s *Services) nodes() []string {
	var out []string
	for _, p := range s.Table.Topology().Peers {
		out = append(out, p.ID)
	}
	return out
}

// Owner returns the id of the node that owns a service, or "" if there is none.
func (s *Services) Owner(key naming.Key) string { return s.Table.Owner(key.Partition()) }

// Census counts the contents of both data models; see [service.Host.Census].
func (s *Services) Census(repaired map[naming.Key]*naming.View) service.Census {
	return s.Host.Census(repaired, func(key naming.Key) bool { return s.Owner(key) == s.cfg.Self })
}

// Stats holds counters since startup, for metrics.
type Stats struct {
	service.Stats
	UnderReplicated uint64 // changes acknowledged with fewer copies than configured
	BeatsDropped    uint64 // heartbeats not forwarded because the queue was full
}

// Stats returns the current counters.
func (s *Services) Stats() Stats {
	return Stats{Stats: s.Host.Stats(), UnderReplicated: s.replicator.UnderReplicated(), BeatsDropped: s.Router.Dropped()}
}

// Load loads the stored services into the replica at startup. It activates no service: the owner
// does that once it is known, or [Services.Resume].
func (s *Services) Load(ctx context.Context, saved iter.Seq2[naming.Saved, error]) error {
	s.storeMu.Lock()
	defer s.storeMu.Unlock()
	if err := s.loadRevisions(); err != nil { // first, because the store keeps changing and a view must not be older than its revision
		return err
	}
	for sv, err := range saved {
		if err != nil {
			return err
		}
		s.cfg.Views.Load(sv)
	}
	return ctx.Err()
}

// Resume adopts the services of a standalone server. The timeouts of their instances start then, so
// call it once the server accepts heartbeats. With a million services it takes seconds; a command
// that arrives meanwhile activates its service as usual.
func (s *Services) Resume(ctx context.Context) {
	s.cfg.Views.HoldLeases(false)
	s.restart.pending.Store(false)
	for p := 0; p < naming.Partitions && ctx.Err() == nil; p++ {
		s.Host.Adopt(p)
	}
}

// Applied applies committed records to the replica. The store calls it in log order, before it
// acknowledges the write. external means that no caller on this node waits for the write. Applied
// does not block.
func (s *Services) Applied(records []naming.Record, external bool) {
	for _, r := range records {
		s.time.Observe(r.Revision.Version().Time) // a record can set a health time
	}
	s.storeMu.Lock()
	s.cfg.Views.Apply(records)
	s.storeMu.Unlock()
	if external {
		for _, r := range records {
			if r.Kind != naming.RecordRevision {
				s.stale.add(r.Key)
			}
		}
	}
}

// Restored reloads services whose stored records were replaced wholesale.
func (s *Services) Restored(keys []naming.Key) {
	s.storeMu.Lock()
	defer s.storeMu.Unlock()
	for _, key := range keys {
		saved, ok := s.cfg.Saved(key)
		if !ok {
			saved = naming.Saved{Key: key}
		}
		s.cfg.Views.Load(saved)
		s.stale.add(key)
	}
	if err := s.loadRevisions(); err != nil {
		s.cfg.Logger.Error("persistent services cannot be written through this node", "err", err)
	}
}

func (s *Services) loadRevisions() error {
	if s.cfg.Log == nil {
		return nil
	}
	all, err := s.cfg.Log.Revisions()
	s.cfg.Views.Apply(all)
	return err
}

// staleKeys is the set of services whose grains must reload after a change to the replica. Run
// notifies them, because a grain runs on the goroutine of the sender, and that must not be the
// store's or the membership's.
type staleKeys struct {
	mu   sync.Mutex
	keys map[naming.Key]bool
	wake wake.Signal
}

func (k *staleKeys) add(key naming.Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keys == nil {
		k.keys = map[naming.Key]bool{}
	}
	k.keys[key] = true
	k.wake.Send()
}

func (k *staleKeys) addAll(keys []naming.Key) {
	for _, key := range keys {
		k.add(key)
	}
}

func (k *staleKeys) take() map[naming.Key]bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	keys := k.keys
	k.keys = nil
	return keys
}
