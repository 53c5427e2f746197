package push

import (
	"net/netip"
	"sync"
	"time"

	"nactor/actors/replica"
	"nactor/internal/naming"
)

// coalescer turns a burst of notices about one service into two: the first is sent immediately, and
// the rest as one after a fixed delay. That is Nacos's push delay of 500 ms, which Nacos also
// applies to the first. A new subscriber has just received a response, so it is notified after the
// delay. At most one notice is pending for each service and each new subscriber.
type coalescer struct {
	delay time.Duration
	out   func([]replica.Notice)

	mu      sync.Mutex
	queue   []*pending // in due order, because the delay is fixed
	waiting map[waiter]*pending
	timer   *time.Timer
	closed  bool
}

// pending is a notice that is sent when it is due, if wanted is set by then.
type pending struct {
	replica.Notice
	due    time.Time
	wanted bool
}

type waiter struct {
	key      naming.Key
	addr     netip.AddrPort // of a new subscriber; zero for all
	clusters string         // of the new subscription
}

func waiterFor(n replica.Notice) waiter {
	w := waiter{key: n.Key}
	if n.New != nil {
		w.addr, w.clusters = n.New.Addr, n.New.Clusters
	}
	return w
}

// newCoalescer returns a coalescer that calls out with the notices that are due, one call at a
// time. out must not block.
func newCoalescer(delay time.Duration, out func([]replica.Notice)) *coalescer {
	return &coalescer{delay: delay, out: out, waiting: map[waiter]*pending{}}
}

// Add queues a notice, unless an equal one is pending. It does not block.
func (c *coalescer) Add(n replica.Notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if p := c.waiting[waiterFor(n)]; p != nil {
		p.wanted = true
		return
	}
	c.wait(n, n.New != nil, time.Now())
	if n.New == nil {
		c.out([]replica.Notice{n})
	}
}

// wait starts the delay of a notice.
func (c *coalescer) wait(n replica.Notice, wanted bool, now time.Time) {
	p := &pending{n, now.Add(c.delay), wanted}
	c.waiting[waiterFor(n)] = p
	c.queue = append(c.queue, p)
	if len(c.queue) == 1 {
		c.arm(c.delay)
	}
}

// Close drops the pending notices. out is not called after Close returns.
func (c *coalescer) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed, c.queue = true, nil
	if c.timer != nil {
		c.timer.Stop()
	}
}

func (c *coalescer) arm(d time.Duration) {
	if c.timer == nil {
		c.timer = time.AfterFunc(d, c.fire)
		return
	}
	c.timer.Reset(d)
}

func (c *coalescer) fire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	now := time.Now()
	var due []replica.Notice
	for len(c.queue) > 0 && !c.queue[0].due.After(now) {
		p := c.queue[0]
		c.queue[0] = nil
		c.queue = c.queue[1:]
		delete(c.waiting, waiterFor(p.Notice))
		if !p.wanted {
			continue // no further change during the delay
		}
		due = append(due, p.Notice)
		if p.New == nil {
			c.wait(p.Notice, false, now)
		}
	}
	if len(c.queue) > 0 {
		c.arm(c.queue[0].due.Sub(now))
	}
	if len(due) > 0 {
		c.out(due)
	}
}
