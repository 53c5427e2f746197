package actors

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/clock"
	"nactor/actors/forward"
	"nactor/actors/partitions"
	"nactor/actors/query"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Peers is how the actors of a node reach those of other nodes. Package cluster implements it.
type Peers interface {
	// Send sends a message to an inbox of another node. It returns at once; the message may
	// be lost.
	Send(to, inbox string, message proto.Message)
	// Protocol returns the version in which nodes speak to each other now. A message that a later one brought must not
	// be sent; package nactor/cluster/protocol has the steps.
	Protocol() int
}

// Log is the store of a cluster. Package quorum implements it.
type Log interface {
	forward.Log
	// Revisions returns all records of kind [naming.RecordRevision].
	Revisions() ([]naming.Record, error)
}

// Config is what services need of their node.
type Config struct {
	Logger *slog.Logger // naming-server.log
	Clock  clock.Clock
	Wall   time.Time // what the wall clock shows; zero: it is read
	Store  service.Committer
	Views  *replica.Views
	Rules  *naming.Rules
	Health service.Health // nil: nothing is checked
	Self   string         // id of this node

	// Begin is what services go by until Relayout says otherwise.
	Begin naming.Layout
	// Saved returns what the store holds of a service.
	Saved func(naming.Key) (naming.Saved, bool)

	// The rest is for a node that is not alone.

	Peers   Peers // nil: standalone
	MinAcks int   // other nodes that must have a change before it is acknowledged
	Log     Log
	// Members returns the ids of all nodes that belong to the cluster, reachable or not. nil: those
	// that are here.
	Members func() []string
	// Silent is told when a node stops answering, and when it does so again. It must return at
	// once. nil: nobody wants to know.
	Silent func(id string, silent bool)
	// Stood is told when this node has stood still, see [clock.Steady], for so long that others
	// may have taken over from it. It reports whether the node gives up what it owns, by a
	// change of the membership that is soon followed, and joins anew. It must return at once.
	// nil: never.
	Stood func(time.Duration) bool
}

// Services are all services, wherever they live: this is where the parts of a node that have to do
// with them are put together.
type Services struct {
	Host   *service.Host     // has the services that live on this node
	Router *forward.Router   // takes commands to the owner of a service
	Asker  *query.Asker      // asks the other nodes about services and actors
	Table  *partitions.Table // tells who owns what

	cfg        Config
	time       *clock.Cluster
	replicator *replication.Replicator

	storing sync.Mutex // one at a time brings the store's data into the replica
	stale   staleKeys
	steady  *clock.Steady // nil: this node's clock is another
	rejoins bool          // after it stood still; Run's
}

// NewServices returns services that wait to be placed.
func NewServices(cfg Config) *Services {
	if cfg.Wall.IsZero() {
		cfg.Wall = time.Now()
	}
	s := &Services{cfg: cfg}
	s.stale.wake = wake.New()
	s.steady, _ = cfg.Clock.(*clock.Steady)
	alone := cfg.Peers == nil
	send := func(string, string, proto.Message) {}
	if !alone {
		send = cfg.Peers.Send
	}
	s.time = clock.NewCluster(cfg.Self+cfg.Wall.String(), cfg.Wall)

	s.Host = service.NewHost()
	s.Table = partitions.NewTable(cfg.Self, s.Host)
	s.replicator = replication.New(replication.Config{
		Logger: cfg.Logger, Clock: cfg.Clock, Time: s.time, Views: cfg.Views, MinAcks: cfg.MinAcks, Send: send, Owner: s.Table.Owner, Self: cfg.Self,
		Changed: s.Host.Changed, Silent: cfg.Silent,
	}, s.Table.Tell)
	s.Host.Configure(service.Config{
		Logger: cfg.Logger, Clock: cfg.Clock, Time: s.time, Store: cfg.Store, Views: cfg.Views, Rules: cfg.Rules, Replicas: s.replicator, Judges: s.judges,
		Health: cfg.Health, Owns: s.owns, Present: s.Table.Present, Forward: s.forward, Alone: alone,
	})
	s.Host.Relayout(cfg.Begin)
	s.Router = forward.NewRouter(forward.Config{
		Self: cfg.Self, Clock: cfg.Clock, Time: s.time, Views: cfg.Views, Services: s.Host, Owners: s.Table, Send: send,
		Log: cfg.Log, Awaiting: s.replicator.Awaiting, Stood: s.stood,
	})
	s.Asker = query.New(query.Config{Self: cfg.Self, Services: s.Host, Views: cfg.Views, Registry: s.Router, Nodes: s.nodes, Owner: s.Owner, Send: send})
	if alone {
		s.Table.Alone()
	}
	return s
}

func (s *Services) owns(partition int) bool { return s.Table.Owner(partition) == s.cfg.Self }

// judges reports whether this node may judge the silence of a service's instances. Services leave one after the
// other: some are still here when their heartbeats go to another node already.
func (s *Services) judges(key naming.Key) bool {
	return s.Owner(key) == s.cfg.Self && s.replicator.Settled() && !s.stood()
}

// forward takes heartbeats to the next owner of a service that leaves this node. Those that were
// received before this node stood still are worth nothing any more.
func (s *Services) forward(key naming.Key, heard []service.Heard) {
	if !s.stood() {
		s.Router.Forward(key, heard)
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

// Owner returns the id of the node that owns a service, "" when there is none.
func (s *Services) Owner(key naming.Key) string { return s.Table.Owner(key.Partition()) }

// Census counts what the structures hold.
func (s *Services) Census() service.Census {
	return s.Host.Census(func(key naming.Key) bool { return s.Owner(key) == s.cfg.Self })
}

// Stats are counters since the start, for metrics.
type Stats struct {
	service.Stats
	Alone        uint64 // changes acknowledged with fewer copies than asked for
	BeatsDropped uint64 // heartbeats for other nodes, at full queues
}

// Stats returns the present counters.
func (s *Services) Stats() Stats {
	return Stats{Stats: s.Host.Stats(), Alone: s.replicator.Alone(), BeatsDropped: s.Router.Dropped()}
}

// Load shows what the store holds, at start. No service is activated: that is for its owner to do once that is
// known, or for [Services.Resume].
func (s *Services) Load(ctx context.Context, saved iter.Seq2[naming.Saved, error]) error {
	s.storing.Lock()
	defer s.storing.Unlock()
	if err := s.loadRevisions(); err != nil { // first: the store keeps changing, and views may only be newer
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
// call it once the server accepts heartbeats. With a million services it takes seconds; one that
// gets a command meanwhile is activated by it.
func (s *Services) Resume(ctx context.Context) {
	for p := 0; p < naming.Partitions && ctx.Err() == nil; p++ {
		s.Host.Adopt(p)
	}
}

// Applied takes over what the store has written, in the order of its log, before anybody is told that
// the write has succeeded. unasked: nobody on this node waits for it. It does not wait for anything.
func (s *Services) Applied(records []naming.Record, unasked bool) {
	s.storing.Lock()
	s.cfg.Views.Apply(records)
	s.storing.Unlock()
	if unasked {
		for _, r := range records {
			if r.Kind != naming.RecordRevision {
				s.stale.add(r.Key)
			}
		}
	}
}

// Restored takes over services that the store holds anew, in whatever way they have changed.
func (s *Services) Restored(keys []naming.Key) {
	s.storing.Lock()
	defer s.storing.Unlock()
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

// staleKeys are services whose grains have to take over what the store has written. They are not told
// on the store's goroutine: it must not do their work.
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

func (k *staleKeys) take() map[naming.Key]bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	keys := k.keys
	k.keys = nil
	return keys
}
