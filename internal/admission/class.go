package admission

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
)

// Class is a kind of work. Each has its own queue, so that none can starve another.
type Class uint8

// The classes.
const (
	KeepAlive    Class = iota // heartbeats and connection checks, which get the largest share
	Read                      // and all that has no other class
	Registration              // changes of ephemeral instances
	Durable                   // changes that wait for raft or a database
	Push                      // of a service; the changes during its wait are merged
	classCount
)

const (
	// maxWait leaves a rejection time to reach an SDK, whose requests time out after 3 s.
	maxWait = 2 * time.Second
	// keepAliveShare is how many heartbeats are released for each request of another class.
	keepAliveShare = 4
	// waiterCost is the memory that a waiting request is assumed to hold.
	waiterCost = 32 << 10
	// A wait costs as much CPU time as a query. So a turn also covers the connection's next extraRequests within a
	// tick, unless waits are near maxWait.
	extraRequests = 2

	minInFlight = 32
)

// The writes in flight are limited so that they take half as long again as minInFlight of them do, or
// extraLatency longer if that is more. Raft needs more of them to keep its leader busy.
var extraLatency = [classCount]time.Duration{Registration: 200 * time.Millisecond, Durable: 260 * time.Millisecond}

// Client is whom a request counts against. Users get equal shares, as do the addresses of a user and the
// connections of an address.
type Client struct {
	User string // empty without authentication
	Addr netip.Addr
	Conn any // a [*Conn], or any other comparable value
}

// Conn is what is left of a connection's last turn. The zero value is valid.
type Conn struct {
	requests atomic.Int32
	until    atomic.Int64 // in Unix ns
}

func (c *Conn) beginTurn() {
	c.until.Store(time.Now().Add(tick).UnixNano())
	c.requests.Store(extraRequests)
}

// useTurn reports whether the turn covers another request.
func (c *Conn) useTurn() bool {
	return c != nil && c.requests.Load() > 0 && c.requests.Add(-1) >= 0 && time.Now().UnixNano() < c.until.Load()
}

// ErrOverloaded rejects a request that has waited too long for its turn.
var ErrOverloaded = errdefs.Unavailable("this server is overloaded, and this client is over its fair share: retry later")

type class struct {
	waiting atomic.Int64
	queue   flow          // guarded by [Controller.mu]
	waited  time.Duration // likewise

	// For writes:
	limit          atomic.Int64 // 0 for none
	inFlight       atomic.Int64
	peak           atomic.Int64 // of inFlight, since the last tick
	done, duration atomic.Int64 // of the requests that have ended since then
	baseline       time.Duration
}

func (l Class) isWrite() bool { return l == Registration || l == Durable }

// Seat is an admitted request. The zero value is valid.
type Seat struct {
	c     *Controller // nil unless it is a write
	class Class
	start time.Time
}

// TryEnter admits a request if the node is not overloaded. Otherwise call [Controller.Wait]. conn is optional.
func (c *Controller) TryEnter(l Class, conn *Conn) (Seat, bool) {
	switch {
	case c == nil:
		return Seat{}, true
	case (c.pacing.Load() || c.classes[l].waiting.Load() > 0) && !conn.useTurn(), l.isWrite() && !c.classes[l].begin():
		return Seat{}, false
	}
	return c.seat(l), true
}

func (c *Controller) seat(l Class) Seat {
	if !l.isWrite() {
		return Seat{}
	}
	return Seat{c, l, time.Now()}
}

// begin counts a write as in flight, unless that would exceed the limit.
func (l *class) begin() bool {
	n := l.inFlight.Add(1)
	if limit := l.limit.Load(); limit > 0 && n > limit {
		l.inFlight.Add(-1)
		return false
	}
	if n > l.peak.Load() {
		l.peak.Store(n) // a lost update costs only precision
	}
	return true
}

// Leave ends the request. Call it once.
func (t Seat) Leave() {
	if t.c == nil {
		return
	}
	l := &t.c.classes[t.class]
	l.duration.Add(int64(time.Since(t.start)))
	l.done.Add(1)
	l.inFlight.Add(-1)
	if l.waiting.Load() > 0 {
		t.c.wake.Send()
	}
}

// Wait admits a request when its turn has come. If that takes too long or ctx is done first, it returns
// [ErrOverloaded], unless the request is critical: clients would not retry it, or would reconnect.
func (c *Controller) Wait(ctx context.Context, l Class, who Client, critical bool) (Seat, error) {
	start, timeout := time.Now(), time.NewTimer(maxWait)
	defer timeout.Stop()
	switch {
	case c.await(ctx, l, who, timeout.C):
		if conn, _ := who.Conn.(*Conn); conn != nil && time.Since(start) < maxWait/(1+extraRequests) {
			conn.beginTurn()
		}
		return c.seat(l), nil
	case critical:
		return Seat{}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.episodes[CPU].rejected++
	return Seat{}, ErrOverloaded
}

// Queue paces the work for clients that connect or have gone, however long that takes. It always
// queues, because thousands may do so before the next tick. It returns the function to call when the work is done.
func (c *Controller) Queue(ctx context.Context, l Class, client netip.Addr) (done func()) {
	if c == nil || !c.await(ctx, l, Client{Addr: client}, nil) {
		return func() {}
	}
	return c.seat(l).Leave
}

// await queues a request, and reports whether its turn has come before timeout or the end of ctx.
func (c *Controller) await(ctx context.Context, l Class, who Client, timeout <-chan time.Time) bool {
	class, w := &c.classes[l], &waiter{since: time.Now(), turn: make(chan struct{})}
	c.mu.Lock()
	if timeout == nil && !c.running.Load() { // nothing would end the wait
		c.mu.Unlock()
		return false
	}
	if who.Addr.IsValid() { // not a push, or the listener
		c.episodes[CPU].count(who)
	}
	class.queue.add([]any{who.User, who.Addr, who.Conn}, w)
	class.waiting.Add(1)
	c.mu.Unlock()
	c.wake.Send()
	select {
	case <-w.turn:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	released := w.flow == nil
	if !released {
		c.dequeue(class, w, time.Now())
	}
	return released
}

// Crowded reports whether the waiting requests take a quarter of the free memory. A server must then read
// no further requests from a connection that has one waiting.
func (c *Controller) Crowded() bool {
	var waiting int64
	for i := range c.classes {
		waiting += c.classes[i].waiting.Load()
	}
	limit := c.memory.limit.Load()
	return limit > 0 && waiting*waiterCost > (limit-c.memory.held())/4
}

// dequeue ends a wait. c.mu must be held.
func (c *Controller) dequeue(l *class, w *waiter, now time.Time) {
	w.remove()
	l.waiting.Add(-1)
	l.waited += now.Sub(w.since)
	c.waited = max(c.waited, now.Sub(w.since))
}

// release admits up to batch requests of each class, and reports whether there were any.
func (c *Controller) release(batch int) (released bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range classCount {
		l, n := &c.classes[id], batch
		if id == KeepAlive {
			n *= keepAliveShare
		}
		for ; n > 0 && l.queue.size > 0 && (!id.isWrite() || l.begin()); n-- {
			w := l.queue.next()
			c.dequeue(l, w, now)
			close(w.turn)
			released = true
		}
	}
	return released
}

// adjustLimit limits the writes in flight by their latency in the last tick. Writes that are slow however few
// they are, as on a slow disk, are not limited: more of them share each fsync.
func (l *class) adjustLimit(extra time.Duration) {
	done := l.done.Swap(0)
	if done == 0 {
		return
	}
	latency, peak := time.Duration(l.duration.Swap(0)/done), l.peak.Swap(l.inFlight.Load())
	if peak <= minInFlight || latency < l.baseline {
		l.baseline = latency
	}
	ratio := float64(l.baseline+max(l.baseline/2, extra)) / float64(max(latency, 1))
	if limit := l.limit.Load(); ratio >= 1 && (limit == 0 || peak < limit) {
		l.limit.Store(0)
		return
	}
	// A change takes several ticks to show, so a larger step would overshoot.
	l.limit.Store(max(minInFlight, int64(float64(peak)*min(max(ratio, 0.5), 1.25))))
}
