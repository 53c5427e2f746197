package grpc

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/admission"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/pushhold"
	"nactor/internal/naming/wire"
)

// maxSubscriptions is the limit per client. The largest applications have a few thousand.
const maxSubscriptions = 20_000

// client is a connected 2.x client.
type client struct {
	server     *Server
	transport  *transport
	connection naming.Connection
	identity
	connectedAt time.Time
	subscriber  events.Subscriber // its address, converted once
	cameBack    bool              // after [client.move]

	rejected       atomic.Bool  // a request was rejected in 1.X mode, or by an unready node
	incomplete     atomic.Bool  // it lacks a registration or subscription, which its SDK repeats only after a reconnect
	overloads      atomic.Int32 // its registrations and subscriptions that were rejected for overload
	batched        atomic.Bool  // it has registered a batch
	revoking       atomic.Bool  // notifications precede its redirect, which it has not acknowledged yet
	ejected        atomic.Bool  // the server has given up on it
	held           atomic.Bool  // its service pushes wait for [Server.pushing]
	resetAt        atomic.Int64 // when it was first asked to reconnect, in Unix ns; 0 if never
	detectingSince atomic.Int64 // when the pending liveness probe was sent, in Unix ns; 0 if none
	sendingSince   atomic.Int64 // when the send in progress started, in Unix ns; 0 if none

	account atomic.Pointer[auth.Identity] // of the last authorized request

	sender sender
	closed atomic.Bool

	mu           sync.Mutex
	subs         map[naming.Key]*subscription
	configs      map[configs.Key]*subscription
	listener     *center.Listener         // nil until the client listens to a config
	confirmed    confirmation             // by the last listen response
	inherited    []revocation             // of earlier connections, not sent yet
	acks         map[string]*subscription // subscriptions with an unacknowledged push, by request ID
	serviceQueue pushQueue
	configQueue  pushQueue
	timer        *time.Timer // wakes the sender when the first of either queue is due

	publishMu sync.Mutex
	published map[naming.Key]int64 // the memory of its instances, by service

	// watchMu guards watches and their state. Unlike mu, it is held while reading the registry.
	watchMu     sync.Mutex
	watches     []*watch
	mostWatches int // that it has had, and has been charged for
}

// queueOf returns the queue that a subscription belongs to.
func (c *client) queueOf(s *subscription) *pushQueue {
	if s.config != nil {
		return &c.configQueue
	}
	return &c.serviceQueue
}

func newClient(s *Server, t *transport, id identity) *client {
	c := &client{
		server: s, transport: t, identity: id, connectedAt: time.Now(), subscriber: t.remote,
		subs: map[naming.Key]*subscription{}, configs: map[configs.Key]*subscription{}, acks: map[string]*subscription{},
	}
	c.timer = time.AfterFunc(time.Hour, c.wake)
	c.timer.Stop()
	c.connection = s.cfg.Connections.Connect(naming.ConnectionInfo{
		ID: t.id, Addr: t.remote, Declared: id.declared(), Agent: id.version, App: id.app, Changed: c.serviceChanged,
		Reset: func() { c.reset("", "") }, Idle: func() time.Duration { return t.idle(time.Now()) },
		SlowRedo:  strings.HasPrefix(id.version, pythonSDK+"Client:v3."), // its redo timer has a period of 30 s
		StaleRedo: strings.HasPrefix(id.version, javaSDK),
	})
	return c
}

// close shuts the client down and removes its instances and subscriptions, unless it was asked to
// reconnect: then it may resume them on another server a moment later.
func (c *client) close() {
	c.closed.Store(true)
	c.mu.Lock()
	c.timer.Stop()
	c.mu.Unlock()
	c.server.revocations.add(c)
	c.closeListener()
	c.closeWatches()
	switch {
	case c.resetAt.Load() != 0:
		c.connection.Detach()
	case c.ejected.Load():
		c.connection.Eject()
	default:
		c.connection.Close()
	}
}

// addSubscription adds or renews a subscription. As in Nacos, the current state is pushed soon
// afterwards, because the Java client ignores the response when it resubscribes after a reconnect.
// If this node does not know the service, the client keeps its cached copy until the providers have
// had time to reconnect as well.
func (c *client) addSubscription(key naming.Key, clusters string, user auth.Identity) error {
	delay := c.server.cfg.PushWindow
	view := c.server.cfg.Reader.View(key)
	if view == nil {
		delay = naming.ConnectionGrace
	}
	available := pushhold.Available(view, clusters)
	c.mu.Lock()
	sub := c.subs[key]
	if sub == nil {
		if len(c.subs) >= maxSubscriptions {
			c.mu.Unlock()
			return errdefs.Rejected("this client has reached the limit of %d service subscriptions", maxSubscriptions)
		}
		if err := c.transport.holding.Subscribe(admission.SubscriptionCost); err != nil {
			c.mu.Unlock()
			return err
		}
		sub = &subscription{key: key}
		c.subs[key] = sub
	}
	sub.clusters, sub.user = clusters, user
	now := time.Now()
	sub.forceAt, sub.settledAt = now.Add(delay), now.Add(c.server.cfg.PushWindow)
	sub.hold.Delay(available, now, now, c.server.cfg.PushWindow) // losses count from the list in the response
	c.schedule(sub)
	c.mu.Unlock()
	c.connection.Subscribe(key, clusters)
	return nil
}

func (c *client) removeSubscription(key naming.Key) {
	c.connection.Unsubscribe(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if sub := c.subs[key]; sub != nil {
		delete(c.acks, sub.pendingID)
		delete(c.subs, key)
		c.transport.holding.Release(admission.SubscriptionCost)
		sub.pendingID, sub.dirty, sub.forceAt = "", false, time.Time{}
		c.serviceQueue.update(sub)
	}
}

// nextRefTime returns the lastRefTime for the next response or push. It strictly increases for each
// subscription.
func (c *client) nextRefTime(key naming.Key, now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.subs[key]
	if sub == nil {
		return now
	}
	sub.lastRefTime = max(now.UnixMilli(), sub.lastRefTime+1)
	return time.UnixMilli(sub.lastRefTime)
}

// serviceChanged is the callback for a change to a service that fanOut clients of this node subscribe to.
func (c *client) serviceChanged(key naming.Key, fanOut int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.subs[key]
	if sub == nil || sub.dirty || !c.server.canRead(sub.user, resource(key)) {
		return
	}
	sub.dirty, sub.fanOut = true, fanOut
	if sub.pendingID == "" {
		c.schedule(sub)
	}
}

// handleAck processes the client's acknowledgment of a push.
func (c *client) handleAck(id string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.acks[id]
	if sub == nil {
		return
	}
	delete(c.acks, id)
	if sub.config == nil {
		c.server.stats.ack(now.Sub(sub.sentAt))
		c.server.cfg.Events.Confirm(events.Service(sub.key), c.subscriber, sub.sentAt)
	} else {
		sub.scheduleRenotify(now)
	}
	sub.pendingID = ""
	c.schedule(sub)
}

// never is the delay of an empty queue.
const never = time.Duration(math.MaxInt64)

// schedule requeues a subscription whose state has changed. c.mu must be held.
func (c *client) schedule(sub *subscription) {
	c.queueOf(sub).update(sub)
	c.wakeAfter(min(c.serviceQueue.delay(), c.configQueue.delay()))
}

// wakeAfter replaces the sender's next wake-up. c.mu must be held.
func (c *client) wakeAfter(delay time.Duration) {
	switch {
	case delay <= 0:
		c.wake()
	case delay == never || c.closed.Load():
		c.timer.Stop()
	default:
		c.timer.Reset(delay)
	}
}

// nextPush returns the next push that is due, or nil and the delay that it has set the timer to.
func (c *client) nextPush(now time.Time) (*message, time.Duration) {
	for {
		p, delay := c.startPush(now)
		if p.sub == nil {
			return nil, delay
		}
		if p.config != nil {
			return p.config.name.notification(p.id), 0
		}
		if push := c.servicePush(p, now); push != nil {
			return push, 0
		}
	}
}

// startedPush is what a push needs of its subscription, copied under the client's lock.
type startedPush struct {
	sub      *subscription
	id       string
	config   *listenedConfig
	clusters string
	fanOut   int
}

// startPush assigns a request ID to the first subscription that is due. If there is none, it returns
// only the delay that it has set the timer to.
func (c *client) startPush(now time.Time) (startedPush, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub, delay := c.firstDue(&c.configQueue, now)
	if sub == nil && !c.server.pushing() {
		c.held.Store(true) // monitor wakes the client
	} else if sub == nil {
		var wait time.Duration
		sub, wait = c.firstDue(&c.serviceQueue, now)
		delay = min(delay, wait)
	}
	if sub == nil {
		c.wakeAfter(delay)
		return startedPush{}, delay
	}
	id := strconv.FormatUint(c.server.lastRequestID.Add(1), 10)
	sub.dirty, sub.forceAt, sub.pendingID, sub.ackDeadline = false, time.Time{}, id, now.Add(ackTimeout)
	if now.Before(sub.settledAt) { // this push may overtake the response, and the Java client keeps what it reads last
		sub.forceAt = sub.settledAt
	}
	sub.sentAt = time.Now() // now may precede the change that this push delivers
	c.queueOf(sub).update(sub)
	c.acks[id] = sub
	return startedPush{sub, id, sub.config, sub.clusters, sub.fanOut}, 0
}

// servicePush returns the push of a service's current list, or nil if that list must wait.
func (c *client) servicePush(p startedPush, now time.Time) *message {
	sub := p.sub
	if c.awaitPushTurn(sub.key, p.fanOut) {
		c.mu.Lock()
		now = time.Now()
		sub.dirty, sub.sentAt, sub.ackDeadline = false, now, now.Add(ackTimeout) // this push has the changes since
		c.mu.Unlock()
	}
	info := c.serviceInfo(sub.key, wire.Query{Clusters: p.clusters})
	if c.postpone(sub, pushhold.Available(info.view, p.clusters), now) {
		return nil
	}
	c.server.stats.sent.Add(1)
	push := newPush(typeNotify, p.id, "naming")
	info.appendTo(push)
	push.body = append(push.body, '}')
	c.mu.Lock()
	sub.notBefore = now.Add(coalesceDelay(push.size(), sub.fanOut, c.server.cfg.PushWindow))
	c.serviceQueue.update(sub) // it may have been requeued meanwhile with the old notBefore
	c.mu.Unlock()
	return push
}

// postpone reports whether the list of a started push must wait. If so, it cancels the push, and
// schedules another for the end of the wait or the next change.
func (c *client) postpone(sub *subscription, available int, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	delay := sub.hold.Delay(available, now, now, c.server.cfg.PushWindow)
	if subscribed := c.subs[sub.key] == sub; subscribed && delay > 0 {
		delete(c.acks, sub.pendingID)
		sub.pendingID = ""
		sub.forceAt = now.Add(delay)
		sub.notBefore = now.Add(coalesceDelay(0, sub.fanOut, delay))
		c.serviceQueue.update(sub)
	}
	return delay > 0
}

// newPush returns a server-to-client request whose JSON object is still open.
func newPush(kind, id, module string) *message {
	b := append(append(make([]byte, 0, initialBody), `{"headers":{},"requestId":"`...), id...)
	return &message{kind: kind, body: wire.AppendString(append(b, `","module":`...), module)}
}

// firstDue returns the first subscription in the queue that is due for a push, or nil and how long
// to wait. It also handles ack timeouts. c.mu must be held.
func (c *client) firstDue(q *pushQueue, now time.Time) (*subscription, time.Duration) {
	for q.first() != nil {
		next := q.first()
		if wait := next.dueAt().Sub(now); wait > 0 {
			return nil, wait
		}
		if next.pendingID == "" && next.config != nil && !next.dirty && !c.listener.Stale(next.config.name.key()) {
			next.forceAt, next.backoff = time.Time{}, 0
			q.update(next)
			continue
		}
		if next.pendingID == "" {
			return next, 0
		}
		if next.config == nil {
			c.server.stats.failed.Add(1) // ack timeout
		}
		delete(c.acks, next.pendingID)
		next.pendingID, next.dirty, next.notBefore = "", true, now.Add(retryDelay)
		q.update(next)
	}
	return nil, never
}

// pushStats counts the service pushes to all clients.
type pushStats struct {
	sent, failed, acked, totalLatency, maxLatency atomic.Int64
}

func (p *pushStats) ack(latency time.Duration) {
	p.acked.Add(1)
	p.totalLatency.Add(int64(latency))
	for {
		old := p.maxLatency.Load()
		if int64(latency) <= old || p.maxLatency.CompareAndSwap(old, int64(latency)) {
			return
		}
	}
}

// PushStats holds cumulative push counters, for metrics.
type PushStats struct {
	Sent, Failed, Acked      int64         // Failed counts ack timeouts
	TotalLatency, MaxLatency time.Duration // from send to ack
}

// Pushes returns the current counters.
func (s *Server) Pushes() PushStats {
	p := &s.stats
	return PushStats{
		Sent: p.sent.Load(), Failed: p.failed.Load(), Acked: p.acked.Load(),
		TotalLatency: time.Duration(p.totalLatency.Load()), MaxLatency: time.Duration(p.maxLatency.Load()),
	}
}
