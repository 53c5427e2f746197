package push

import (
	"net/netip"
	"slices"
	"sort"
	"sync"
	"time"

	"nactor/actors/replica"
	"nactor/internal/naming"
)

// coalescer rate-limits the notices for each service. The first notice of a burst is sent
// immediately, and all later ones are merged into one that is sent after a fixed delay. That is
// Nacos's push delay of 500 ms, except that Nacos delays the first notice too.
//
// The notice for a new subscriber is always delayed, because the response to its subscription
// already had the current state. At most one notice is pending for each service and for each new
// subscriber.
type coalescer struct {
	delay time.Duration
	out   func([]replica.Notice)

	mu     sync.Mutex
	queue  []*pending // in due order
	byKey  map[noticeKey]*pending
	timer  *time.Timer
	closed bool
}

// pending is a running delay. When it is due, its notice is sent if dirty is set, which means that
// a notice has arrived that was not sent yet.
type pending struct {
	replica.Notice
	due       time.Time
	dirty     bool
	changedAt time.Time // when the last notice arrived
}

type noticeKey struct {
	key      naming.Key
	addr     netip.AddrPort // of a new subscriber; zero for all subscribers
	clusters string         // of the new subscription
}

func keyOf(n replica.Notice) noticeKey {
	w := noticeKey{key: n.Key}
	if n.New != nil {
		w.addr, w.clusters = n.New.Addr, n.New.Clusters
	}
	return w
}

// newCoalescer returns a coalescer that calls out with the notices that are due, one call at a
// time. out must not block.
func newCoalescer(delay time.Duration, out func([]replica.Notice)) *coalescer {
	return &coalescer{delay: delay, out: out, byKey: map[noticeKey]*pending{}}
}

// Add sends a notice now, or merges it into the one that is sent after the delay. It does not
// block.
func (c *coalescer) Add(n replica.Notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	now := time.Now()
	if p := c.byKey[keyOf(n)]; p != nil {
		p.dirty = true
		p.changedAt = now
		return
	}
	c.enqueue(&pending{Notice: n, due: now.Add(c.delay), dirty: n.New != nil, changedAt: now})
	if n.New == nil {
		c.out([]replica.Notice{n})
	}
}

// ChangedAt returns when the last notice for a service arrived, or now if its delay is over.
func (c *coalescer) ChangedAt(key naming.Key, now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.byKey[noticeKey{key: key}]; p != nil {
		return p.changedAt
	}
	return now
}

// Repeat sends a notice for a service at due, or when its running delay ends, if that is sooner.
func (c *coalescer) Repeat(key naming.Key, due time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if p := c.byKey[noticeKey{key: key}]; p != nil && !p.due.After(due) {
		p.dirty = true
		return
	}
	c.enqueue(&pending{Notice: replica.Notice{Key: key}, due: due, dirty: true, changedAt: time.Now()})
}

// enqueue starts the delay of a notice, in place of any that is running.
func (c *coalescer) enqueue(p *pending) {
	c.byKey[keyOf(p.Notice)] = p
	i := sort.Search(len(c.queue), func(i int) bool { return c.queue[i].due.After(p.due) })
	c.queue = slices.Insert(c.queue, i, p)
	if i == 0 {
		c.arm(time.Until(p.due))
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
		if c.byKey[keyOf(p.Notice)] != p {
			continue // replaced
		}
		delete(c.byKey, keyOf(p.Notice))
		if !p.dirty {
			continue // no further change during the delay
		}
		due = append(due, p.Notice)
		if p.New == nil {
			c.enqueue(&pending{Notice: p.Notice, due: now.Add(c.delay), changedAt: p.changedAt})
		}
	}
	if len(c.queue) > 0 {
		c.arm(c.queue[0].due.Sub(now))
	}
	if len(due) > 0 {
		c.out(due)
	}
}
