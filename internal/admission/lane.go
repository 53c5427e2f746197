package admission

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
)

// Lane is a kind of work. Each has its own queue, so that none can starve another.
type Lane uint8

// The lanes.
const (
	KeepAlive    Lane = iota // heartbeats and connection checks, which get the largest share
	Read                     // and all that has no other lane
	Registration             // changes of instances and services
	Publication              // changes of configs
	Push                     // of a service; the changes during its wait are merged
	laneCount
)

const (
	// maxWait leaves a rejection time to reach an SDK, whose requests time out after 3 s.
	maxWait = 2 * time.Second
	// keepAliveShare is how many heartbeats are released for each request of another lane.
	keepAliveShare = 4
	// waiterCost is the memory that a waiting request is assumed to hold.
	waiterCost = 32 << 10

	// The writes in flight are limited so that they take no longer than extraLatency plus twice as long as
	// at most minInFlight of them do.
	minInFlight  = 32
	extraLatency = 200 * time.Millisecond
)

// Client is whom a request counts against. Users get equal shares, as do the addresses of a user and the
// connections of an address.
type Client struct {
	User string // empty without authentication
	Addr netip.Addr
	Conn any // comparable
}

// ErrOverloaded rejects a request that has waited too long for its turn.
var ErrOverloaded = errdefs.Unavailable("this server is overloaded, and this client is over its fair share: retry later")

type lane struct {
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

func (l Lane) isWrite() bool { return l == Registration || l == Publication }

// Ticket is an admitted request. The zero value is valid.
type Ticket struct {
	c     *Controller // nil unless it is a write
	lane  Lane
	start time.Time
}

// TryEnter admits a request if the node is not overloaded. Otherwise call [Controller.Wait].
func (c *Controller) TryEnter(l Lane) (Ticket, bool) {
	switch {
	case c == nil:
		return Ticket{}, true
	case c.pacing.Load(), c.lanes[l].waiting.Load() > 0, l.isWrite() && !c.lanes[l].begin():
		return Ticket{}, false
	}
	return c.ticket(l), true
}

func (c *Controller) ticket(l Lane) Ticket {
	if !l.isWrite() {
		return Ticket{}
	}
	return Ticket{c, l, time.Now()}
}

// begin counts a write as in flight, unless that would exceed the limit.
func (l *lane) begin() bool {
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
func (t Ticket) Leave() {
	if t.c == nil {
		return
	}
	l := &t.c.lanes[t.lane]
	l.duration.Add(int64(time.Since(t.start)))
	l.done.Add(1)
	l.inFlight.Add(-1)
	if l.waiting.Load() > 0 {
		t.c.wake.Send()
	}
}

// Wait admits a request when its turn has come. If that takes too long or ctx is done first, it returns
// [ErrOverloaded], unless the request is vital: clients would not retry it, or would reconnect.
func (c *Controller) Wait(ctx context.Context, l Lane, who Client, vital bool) (Ticket, error) {
	lane, w := &c.lanes[l], &waiter{since: time.Now(), turn: make(chan struct{})}
	path := []any{who.User, who.Addr, who.Conn}
	c.mu.Lock()
	defer c.mu.Unlock()
	if l != Push {
		c.episodes[CPU].count(who)
	}
	if c.opt.Memory == 0 || lane.queue.hasRoom(path, int(c.opt.Memory/int64(laneCount)/waiterCost)) {
		lane.queue.add(path, w)
		lane.waiting.Add(1)
		c.mu.Unlock()
		c.wake.Send()
		w.await(ctx)
		c.mu.Lock()
		if w.flow == nil {
			return c.ticket(l), nil
		}
		c.dequeue(lane, w, time.Now())
	}
	if vital {
		return Ticket{}, nil
	}
	c.episodes[CPU].rejected++
	return Ticket{}, ErrOverloaded
}

func (w *waiter) await(ctx context.Context) {
	timeout := time.NewTimer(maxWait)
	defer timeout.Stop()
	select {
	case <-w.turn:
	case <-timeout.C:
	case <-ctx.Done():
	}
}

// dequeue ends a wait. c.mu must be held.
func (c *Controller) dequeue(l *lane, w *waiter, now time.Time) {
	w.remove()
	l.waiting.Add(-1)
	l.waited += now.Sub(w.since)
	c.waited = max(c.waited, now.Sub(w.since))
}

// release admits up to batch requests of each lane, and reports whether there were any.
func (c *Controller) release(batch int) (released bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range laneCount {
		l, n := &c.lanes[id], batch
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
func (l *lane) adjustLimit() {
	done := l.done.Swap(0)
	if done == 0 {
		return
	}
	latency, peak := time.Duration(l.duration.Swap(0)/done), l.peak.Swap(l.inFlight.Load())
	if peak <= minInFlight || latency < l.baseline {
		l.baseline = latency
	}
	ratio := float64(2*l.baseline+extraLatency) / float64(max(latency, 1))
	if limit := l.limit.Load(); ratio >= 1 && (limit == 0 || peak < limit) {
		l.limit.Store(0)
		return
	}
	// A change takes several ticks to show, so a larger step would overshoot.
	l.limit.Store(max(minInFlight, int64(float64(peak)*min(max(ratio, 0.5), 1.25))))
}
