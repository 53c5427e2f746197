package connections

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/query"
	"nactor/actors/replica"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Config holds the dependencies of [Clients].
type Config struct {
	Self     string
	System   *actor.ActorSystem
	Registry naming.Registry
	Views    *replica.Views
	Clock    clock.Clock
	Querier  *query.Querier
	Process  func() string         // identifies the current run of this node
	Version  func() naming.Version // issues a new version
	// Admit, if set, paces the requests for closed connections. It returns the function to call after one.
	Admit func(context.Context, netip.Addr) (done func())
}

// Clients holds this node's connections, with one actor for each. The actors hold the desired
// state. The registered instances are held by the service grains, which may be on any node.
type Clients struct {
	cfg Config

	mu        sync.Mutex
	open      map[string]*connection
	sorted    func() []*connection                  // see [Clients.byID]; nil if outdated
	bySlot    [verifySlots]map[*connection]struct{} // the open connections
	server    *Server
	detached  map[string]deadline // until when each detached connection's instances stay, by id
	opened    int                 // connections since startup
	detaching bool                // set by DetachAll

	swept [naming.Partitions]atomic.Uint64 // [replica.Views.Changes] at the last sweep

	inFlight          chan struct{} // semaphore for the requests in flight, across all clients
	updates, removals backlog       // of open and of closed connections; removals may wait long for [Config.Admit]
	quit              context.Context
	stop              context.CancelFunc
	wg                sync.WaitGroup
}

var _ naming.Connections = (*Clients)(nil)

// connection is the handle through which the gRPC server talks to a client actor.
type connection struct {
	clients  *Clients
	info     naming.ConnectionInfo
	identity *naming.Client
	pid      *actor.PID
	meter    query.Meter
	slot     int // time slot for verification, in [0, verifySlots)

	mu           sync.Mutex
	subs         map[naming.Key]bool
	displacement displacement // the latest
	closed       bool
}

const (
	// verifyEvery is how often a client's desired state is compared with the registry. The clients
	// are spread over verifySlots time slots, so that thousands are not verified at once.
	verifyEvery = 5 * time.Second
	verifySlots = 50
	// sweepEvery is how often, in multiples of verifyEvery, the registry is swept for instances
	// that this node's connections have orphaned. The partitions are spread over time slots too.
	sweepEvery = 2

	maxInFlight = 512             // registry requests, across all clients
	maxRemovals = maxInFlight / 2 // those for closed connections, which must leave room for open ones
)

// inline runs an idle client actor on the sender's goroutine. Its Receive is short and never blocks,
// and a goroutine for each message would cost more than the work. So send without holding a lock.
var inline = actor.NewSynchronizedDispatcher(300)

var errClosed = errdefs.Unavailable("the connection is closed")

// New returns an empty set of connections.
func New(cfg Config) *Clients {
	quit, stop := context.WithCancel(context.Background())
	c := &Clients{
		cfg: cfg, open: map[string]*connection{}, detached: map[string]deadline{},
		inFlight: make(chan struct{}, maxInFlight), quit: quit, stop: stop,
		updates: backlog{maxWorkers: maxInFlight}, removals: backlog{maxWorkers: maxRemovals},
	}
	for i := range c.bySlot {
		c.bySlot[i] = map[*connection]struct{}{}
	}
	query.Handle(cfg.Querier, func(_ context.Context, q *actorpb.ClientsQuery) *actorpb.ClientsAnswer { return c.handleQuery(q) })
	return c
}

// Connect implements [naming.Connections].
func (c *Clients) Connect(info naming.ConnectionInfo) naming.Connection {
	conn := &connection{clients: c, info: info, identity: &naming.Client{ID: info.ID, Node: c.cfg.Process()}, subs: map[naming.Key]bool{}}
	props := conn.meter.Props(func() actor.Actor {
		return &client{Clients: c, connection: conn, pubs: map[naming.Key]*publication{}}
	}, actor.WithDispatcher(inline))
	conn.pid = c.cfg.System.Root.SpawnPrefix(props, ClientKind)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opened++
	conn.slot = c.opened % verifySlots
	c.open[info.ID], c.sorted = conn, nil
	c.bySlot[conn.slot][conn] = struct{}{}
	return conn
}

// Len returns how many connections are open.
func (c *Clients) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// Notify tells the subscribed connections that a service has changed. It does not block.
func (c *Clients) Notify(key naming.Key) {
	ids := c.cfg.Views.SubscribedConns(key)
	for _, id := range ids {
		c.mu.Lock()
		conn := c.open[id]
		c.mu.Unlock()
		if conn != nil {
			conn.info.Changed(key, len(ids))
		}
	}
}

// DetachAll makes connections that close from now on leave their instances registered. This node is
// shutting down, and its clients reconnect to another, which takes the instances over.
func (c *Clients) DetachAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.detaching = true
}

// Run verifies and sweeps the published instances until ctx is done.
func (c *Clients) Run(ctx context.Context) {
	t := wake.NewTicker(verifyEvery / verifySlots)
	defer t.Stop()
	stale := false
	for slot := 0; ; slot = (slot + 1) % (verifySlots * sweepEvery) {
		select {
		case <-t.C:
			wasStale := stale
			stale = c.cfg.Views.Stale()
			if stale {
				continue // it says nothing about the registry
			}
			stamp := 1 + c.cfg.Views.ClusterChanges()
			for p := range naming.Partitions {
				stamp += c.cfg.Views.Changes(p)
			}
			const sweepSlots = verifySlots * sweepEvery
			from, to := slot*naming.Partitions/sweepSlots, (slot+1)*naming.Partitions/sweepSlots
			// Catch up at once after the replica was rebuilt, and end grace periods within half a second.
			if slot%(sweepSlots/20) == 0 && c.endGrace() || wasStale {
				from, to = 0, naming.Partitions
			}
			for _, conn := range c.toVerify(slot%verifySlots, wasStale) {
				c.cfg.System.Root.Send(conn.pid, &verify{stamp})
			}
			c.sweep(ctx, from, to)
		case <-ctx.Done():
			c.stop()
			c.wg.Wait()
			return
		}
	}
}

// toVerify returns the open connections of a time slot, or all of them.
func (c *Clients) toVerify(slot int, all bool) []*connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	if all {
		return slices.Collect(maps.Values(c.open))
	}
	return slices.Collect(maps.Keys(c.bySlot[slot]))
}

// Publish implements [naming.Connection].
func (c *connection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	c.noteDisplacement(key, instances)
	return c.request(ctx, key, instances, nil)
}

func (c *connection) request(ctx context.Context, key naming.Key, instances []*naming.Instance, named *naming.Addr) error {
	done := make(chan error, 1)
	var handoff atomic.Pointer[reconciliation]
	c.clients.cfg.System.Root.Send(c.pid, &publish{key, instances, named, events.OriginOf(ctx), done, &handoff})
	if r := handoff.Swap(tooLate); r != nil {
		c.foreground(r)
	}
	if len(done) > 0 { // the usual case, which needs no timer
		return <-done
	}
	timer := time.NewTimer(timeouts.Request)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return errdefs.Unavailable("service %s did not respond in time; the server keeps retrying while the connection is open", key.Grouped())
	case <-ctx.Done():
		return errdefs.Unavailable("request to service %s canceled: %w", key.Grouped(), ctx.Err())
	}
}

// Withdraw implements [naming.Connection].
func (c *connection) Withdraw(ctx context.Context, key naming.Key, named *naming.Addr) error {
	return c.request(ctx, key, nil, named)
}

// Publishes implements [naming.Connection].
func (c *connection) Publishes(key naming.Key) bool { return c.listed(key) != nil }

// listed returns this connection's publication in the local replica, or nil.
func (c *connection) listed(key naming.Key) *naming.Publication {
	if v := c.clients.cfg.Views.View(key); v != nil {
		return v.Publications.Find(c.identity)
	}
	return nil
}

// Subscribe implements [naming.Connection].
func (c *connection) Subscribe(key naming.Key, clusters string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.subs[key] = true
	c.clients.cfg.Views.SubscribeConn(key, naming.Subscriber{
		Addr: c.info.Addr, Declared: c.info.Declared, Agent: c.info.Agent, App: c.info.App, Clusters: clusters, Connection: c.info.ID,
	})
}

// Unsubscribe implements [naming.Connection].
func (c *connection) Unsubscribe(key naming.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.subs[key] {
		delete(c.subs, key)
		c.clients.cfg.Views.UnsubscribeConn(key, c.info.ID)
	}
}

// Close implements [naming.Connection].
func (c *connection) Close() { c.close(disconnect{}) }

// Eject implements [naming.Connection].
func (c *connection) Eject() { c.close(disconnect{failure: "the client stopped responding"}) }

// Detach implements [naming.Connection].
func (c *connection) Detach() { c.close(disconnect{detach: true}) }

func (c *connection) close(m disconnect) {
	c.mu.Lock()
	wasClosed, displacement := c.closed, c.displacement
	c.closed = true
	for key := range c.subs {
		c.clients.cfg.Views.UnsubscribeConn(key, c.info.ID)
	}
	clear(c.subs)
	c.mu.Unlock()
	if wasClosed {
		return
	}
	reconnecting := c.clients.reconnecting(displacement)
	c.clients.mu.Lock()
	delete(c.clients.open, c.info.ID)
	c.clients.sorted = nil
	delete(c.clients.bySlot[c.slot], c)
	switch {
	case m.detach, reconnecting && c.info.SlowRedo:
		c.clients.detached[c.info.ID], m.detach = c.clients.after(naming.ConnectionGrace), true
	case reconnecting:
		c.clients.detached[c.info.ID], m.detach = c.clients.after(reconnectWindow), true
	}
	m.detach = m.detach || c.clients.detaching
	c.clients.mu.Unlock()
	c.clients.cfg.System.Root.Send(c.pid, &m)
}
