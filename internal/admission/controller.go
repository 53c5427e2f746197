package admission

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/sys/wake"
)

const (
	// tick is how often the load is measured.
	tick = 250 * time.Millisecond
	// slowYield is the delay in the scheduler, or in the queue, from which requests are paced.
	slowYield = 10 * time.Millisecond
	// Between two yields, minBatch to maxBatch requests of each class are released: as many as take slowYield.
	minBatch, maxBatch = 8, 64
)

// Options configure a [Controller].
type Options struct {
	Memory int64 // the limit in bytes; 0 if it is unknown. See [Controller.SetLimit]
	// Disabled admits everything but large requests beyond their budget.
	Disabled bool
	// Proxies are shared by many clients, so they are not rejected earlier for holding much.
	Proxies []netip.Prefix
	// Lost returns the addresses of the connections that have been lost, but whose instances are still listed,
	// by connection ID. It is called only while memory is short. Optional.
	Lost func() map[string]netip.Addr
	// Exchange gives the other nodes this node's report, and returns theirs. Optional.
	Exchange func(own Report) []Report
	// OnEpisode is called when an overload begins, and when it has ended. It must not block. Optional.
	OnEpisode func(Episode)
	// Yield returns once all other work that is ready has run. Only tests set it.
	Yield func()
	// Heap replaces the measurement of the heap. Only tests set it.
	Heap func(collect bool) (held int64, cycles uint64)
}

// Controller admits requests and connections. It is safe for concurrent use. A nil Controller admits
// everything.
type Controller struct {
	opt     Options
	pacing  atomic.Bool // requests must wait for their turn
	running atomic.Bool
	wake    wake.Signal // a request may be released
	memory  memory
	budget  budget

	mu       sync.Mutex
	classes  [classCount]class
	waited   time.Duration // the longest wait that has ended since the last tick
	episodes episodes
}

// New returns a controller. It releases waiting requests only while [Controller.Run] runs.
func New(o Options) *Controller {
	c := &Controller{opt: o, wake: wake.New()}
	c.memory.accounts, c.memory.measure = map[netip.Addr]*account{}, measureHeap
	if o.Heap != nil {
		c.memory.measure = o.Heap
	}
	c.memory.peers.Store(summarize(nil))
	c.SetLimit(o.Memory)
	return c
}

// Run measures the load and releases waiting requests, until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	if c.opt.Disabled {
		return nil
	}
	yield := c.opt.Yield
	if yield == nil {
		poller, err := newPoller()
		if err != nil {
			return err
		}
		defer poller.close()
		yield = poller.yield
	}
	c.running.Store(true)
	defer c.openAll()
	timedYield := func() time.Duration {
		start := time.Now()
		yield()
		return time.Since(start)
	}
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { wake.Every(ctx, tick, func() { c.measureMemory(time.Now()) }) }) // it may wait for a GC cycle
	ticker := wake.NewTicker(tick)
	defer ticker.Stop()
	for batch := minBatch; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			c.adjust(timedYield())
		case <-c.wake:
			if !c.release(batch) {
				continue
			}
			if timedYield() < slowYield {
				batch = min(batch+minBatch, maxBatch)
			} else {
				batch = max(batch/2, minBatch)
			}
			c.wake.Send()
		}
	}
}

// adjust sets the limits from the measurements of the last tick.
func (c *Controller) adjust(yield time.Duration) {
	c.mu.Lock()
	waited := c.waited
	c.waited = 0
	for i := range c.classes {
		c.classes[i].adjustLimit(extraLatency[i])
	}
	changed := c.episodes.observe(time.Now(), waited, c.memory.heaviest)
	c.mu.Unlock()
	c.pacing.Store(yield > slowYield || waited > slowYield)
	c.wake.Send()
	for _, e := range changed {
		if c.opt.OnEpisode != nil {
			c.opt.OnEpisode(e)
		}
	}
}

// openAll lifts the limits, and releases all that wait.
func (c *Controller) openAll() {
	c.running.Store(false)
	c.pacing.Store(false)
	for i := range c.classes {
		c.classes[i].limit.Store(0)
	}
	for c.release(maxBatch) {
	}
}

// Status is the load of a node.
type Status struct {
	MemoryLimit, MemoryHeld int64 // in bytes; the limit is 0 if none applies
	MemoryConnections       int64 // the part of MemoryHeld that would move with the clients; an estimate
	LargeRequests           int64 // bytes reserved
	LargeRejected           int64
	Waiting                 int                 // requests and pushes
	Waited                  time.Duration       // the sum of all waits
	Rejected                map[Resource]uint64 // without LargeRejected
	Episodes                []Episode           // those that have not ended
}

// Status returns the current load.
func (c *Controller) Status() (s Status) {
	if c == nil {
		return s
	}
	if !c.opt.Disabled {
		s.MemoryLimit, s.MemoryHeld, s.MemoryConnections = c.memory.limit.Load(), c.memory.held(), c.memory.connections.Load()
	}
	s.LargeRequests, s.LargeRejected = c.budget.used.Load(), c.budget.rejected.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.classes {
		s.Waiting += int(c.classes[i].waiting.Load())
		s.Waited += c.classes[i].waited
	}
	s.Rejected, s.Episodes = c.episodes.status()
	return s
}
