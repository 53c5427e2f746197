package grpc

import (
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"nactor/internal/configs"
	"nactor/internal/configs/service"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/wake"
)

const (
	maxControl = 8 // messages about the connection itself that wait
	// maxSubscriptions is of one client. The largest applications have some thousand.
	maxSubscriptions = 20_000
)

// client is a client of 2.x on its connection. One goroutine sends all that it is told.
type client struct {
	server     *Server
	transport  *transport
	connection naming.Connection
	identity
	since time.Time

	refused   atomic.Bool  // by the logic of 1.X
	told      atomic.Int64 // since when it is to connect to another server, ns; 0: it is not
	detecting atomic.Int64 // since when a sign of life is waited for, ns; 0: it is not
	sending   atomic.Int64 // since when the client is being sent something, ns; 0: it is not

	controls chan *grpcpb.Payload
	wake     wake.Signal
	quit     chan struct{} // closed by end
	done     chan struct{} // closed when nothing is sent any more
	once     sync.Once

	mu       sync.Mutex
	subs     map[naming.Key]*subscription
	configs  map[configs.Key]*subscription
	listener *service.Listener        // to the configurations; nil: there are none
	acks     map[string]*subscription // whose push waits for an answer, by request id
	todo     agenda                   // of services
	changes  agenda                   // of configurations
}

// agendaOf returns where a subscription has its place.
func (c *client) agendaOf(s *subscription) *agenda {
	if s.config != nil {
		return &c.changes
	}
	return &c.todo
}

func newClient(s *Server, t *transport, id identity) *client {
	c := &client{
		server: s, transport: t, identity: id, since: time.Now(),
		controls: make(chan *grpcpb.Payload, maxControl), wake: wake.New(), quit: make(chan struct{}), done: make(chan struct{}),
		subs: map[naming.Key]*subscription{}, configs: map[configs.Key]*subscription{}, acks: map[string]*subscription{},
	}
	c.connection = s.cfg.Connections.Connect(naming.ConnectionInfo{ID: t.id, Addr: t.remote, Agent: id.version, App: id.app, Changed: c.changed})
	return c
}

// end ends the client: what it published and subscribed goes, unless it was told to go on
// elsewhere, which it may do a moment later.
func (c *client) end() {
	c.once.Do(func() {
		close(c.quit)
		c.forget()
		if c.told.Load() != 0 {
			c.connection.Leave()
		} else {
			c.connection.Close()
		}
	})
}

// control sends a message about the connection. One too many is lost: the client does not
// read, and will be ejected.
func (c *client) control(p *grpcpb.Payload) {
	select {
	case c.controls <- p:
	default:
	}
}

// begin begins a subscription, or repeats it. The state is pushed soon after, as in Nacos: the
// Java client passes over the answer when it subscribes again after a reconnection. A service
// that this node does not know is not pushed: the client keeps what it has.
func (c *client) begin(key naming.Key, clusters, user string) error {
	known := c.server.cfg.Reader.View(key) != nil
	c.mu.Lock()
	sub := c.subs[key]
	if sub == nil {
		if len(c.subs) >= maxSubscriptions {
			c.mu.Unlock()
			return naming.Rejected("this client is subscribed to %d services, which is as many as one client may be", maxSubscriptions)
		}
		sub = &subscription{key: key, place: -1}
		c.subs[key] = sub
	}
	sub.clusters, sub.user = clusters, user
	if known {
		sub.first = time.Now().Add(c.server.cfg.PushWindow)
		c.todo.put(sub)
		c.wake.Send()
	}
	c.mu.Unlock()
	c.connection.Subscribe(key, clusters)
	return nil
}

// finish ends a subscription.
func (c *client) finish(key naming.Key) {
	c.connection.Unsubscribe(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if sub := c.subs[key]; sub != nil {
		delete(c.acks, sub.pushed)
		delete(c.subs, key)
		sub.pushed, sub.dirty, sub.first = "", false, time.Time{}
		c.todo.put(sub)
	}
}

// next returns the time that what the client is told now bears: later than what it was told
// before.
func (c *client) next(key naming.Key, now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.subs[key]
	if sub == nil {
		return now
	}
	sub.last = max(now.UnixMilli(), sub.last+1)
	return time.UnixMilli(sub.last)
}

// changed notes that a subscribed service has a newer state.
func (c *client) changed(key naming.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.subs[key]
	if sub == nil || sub.dirty || !c.server.reads(sub.user, key) {
		return
	}
	sub.dirty = true
	if sub.pushed == "" {
		c.todo.put(sub)
		c.wake.Send()
	}
}

// acked notes that the client has read a push.
func (c *client) acked(id string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.acks[id]
	if sub == nil {
		return
	}
	delete(c.acks, id)
	if sub.config == nil {
		c.server.stats.ack(now.Sub(sub.sent))
	} else {
		sub.remind(now)
	}
	sub.pushed = ""
	c.agendaOf(sub).put(sub)
	if sub.dirty || sub.config != nil {
		c.wake.Send()
	}
}

// run sends what the client is to be told, until it ends or cannot be told.
func (c *client) run(stream grpc.ServerStream) {
	defer close(c.done)
	alarm := time.NewTimer(time.Hour)
	defer alarm.Stop()
	for {
		select {
		case p := <-c.controls:
			if c.send(stream, p) != nil {
				c.server.leave(c)
				return
			}
			continue
		case <-c.wake:
		case <-alarm.C:
		case <-c.quit:
			return
		}
		for {
			push, again := c.due(time.Now())
			if push == nil {
				alarm.Reset(again)
				break
			}
			if c.send(stream, push) != nil {
				c.server.leave(c)
				return
			}
		}
	}
}

// send sends a message. It waits when the client does not read.
func (c *client) send(stream grpc.ServerStream, p *grpcpb.Payload) error {
	c.sending.Store(time.Now().UnixNano())
	defer c.sending.Store(0)
	return stream.SendMsg(p)
}

// due returns the next push, or when to look again.
func (c *client) due(now time.Time) (*grpcpb.Payload, time.Duration) {
	c.mu.Lock()
	sub, again := c.first(&c.changes, now)
	if sub == nil && c.server.cfg.Switches().PushEnabled { // else the server pokes when that is over
		var wait time.Duration
		sub, wait = c.first(&c.todo, now)
		again = min(again, wait)
	}
	if sub == nil {
		c.mu.Unlock()
		return nil, again
	}
	id := strconv.FormatUint(c.server.requests.Add(1), 10)
	sub.dirty, sub.first, sub.pushed, sub.sent, sub.until = false, time.Time{}, id, now, now.Add(ackTime)
	c.agendaOf(sub).put(sub)
	c.acks[id] = sub
	clusters := sub.clusters
	c.mu.Unlock()
	if sub.config != nil {
		return sub.config.notice(id), 0
	}
	c.server.stats.sent.Add(1)
	info := c.info(sub.key, wire.Query{Clusters: clusters})
	body := append([]byte(`{"headers":{},"requestId":"`+id+`","module":"naming","serviceInfo":`), info...)
	c.mu.Lock()
	sub.calm = now.Add(gather(len(body), c.server.cfg.PushWindow))
	c.todo.put(sub) // it may have changed meanwhile, and have its place by what was before
	c.mu.Unlock()
	return frame(typeNotify, append(body, '}')), 0
}

// first returns the subscription of an agenda that is to be pushed now; nil: none before the time is
// over that it returns. The client's lock is held.
func (c *client) first(a *agenda, now time.Time) (*subscription, time.Duration) {
	for len(*a) > 0 {
		next := (*a)[0]
		if wait := next.at().Sub(now); wait > 0 {
			return nil, wait
		}
		if next.pushed == "" && next.config != nil && !next.dirty && !c.listener.Behind(next.config.name.key()) {
			next.first, next.patience = time.Time{}, 0
			a.put(next)
			continue
		}
		if next.pushed == "" {
			return next, 0
		}
		if next.config == nil {
			c.server.stats.failed.Add(1) // not answered in time
		}
		delete(c.acks, next.pushed)
		next.pushed, next.dirty, next.calm = "", true, now.Add(retryTime)
		a.put(next)
	}
	return nil, time.Hour
}

// pushStats count the pushes of all clients.
type pushStats struct {
	sent, failed, acked, costs, maxCost atomic.Int64
}

func (p *pushStats) ack(cost time.Duration) {
	p.acked.Add(1)
	p.costs.Add(int64(cost))
	for {
		was := p.maxCost.Load()
		if int64(cost) <= was || p.maxCost.CompareAndSwap(was, int64(cost)) {
			return
		}
	}
}

// PushStats are counters since the start, for metrics.
type PushStats struct {
	Sent, Failed, Acked int64         // failed: not acknowledged in time
	Costs, MaxCost      time.Duration // from sending to acknowledgement: all together, the longest
}

// Pushes returns the present counters.
func (s *Server) Pushes() PushStats {
	p := &s.stats
	return PushStats{
		Sent: p.sent.Load(), Failed: p.failed.Load(), Acked: p.acked.Load(),
		Costs: time.Duration(p.costs.Load()), MaxCost: time.Duration(p.maxCost.Load()),
	}
}
