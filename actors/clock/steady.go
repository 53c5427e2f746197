package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// Clock tells the instant that it is.
type Clock interface{ Now() naming.Instant }

// New returns a clock that runs with the machine's monotonic clock and does not follow
// the wall clock when that jumps.
func New() Clock { return monotonic(time.Now().Add(-before)) }

// before is how much time there was before the process has started: silence may have begun then that others have noticed.
const before = 24 * time.Hour

type monotonic time.Time

func (m monotonic) Now() naming.Instant { return naming.Instant(time.Since(time.Time(m))) }

// Steady is a clock that does not count the time in which the process did not run: one that was
// stopped for a minute has not missed a minute of heartbeats, it was not there to receive them.
// Observe must be called every [ObserveEvery].
type Steady struct {
	machine Clock
	mu      sync.Mutex
	seen    atomic.Int64 // the machine's clock when it was last observed
	lost    atomic.Int64 // how much of it does not count
	stood   atomic.Int64 // length of a pause that nobody has dealt with
}

// ObserveEvery is how often a [Steady] must be observed. A gap of more than a second does not
// count.
const (
	ObserveEvery = 200 * time.Millisecond
	stalled      = time.Second
)

// NewSteady returns a steady clock over the machine's; nil: the monotonic one.
func NewSteady(machine Clock) *Steady {
	if machine == nil {
		machine = New()
	}
	c := &Steady{machine: machine}
	c.seen.Store(int64(machine.Now()))
	return c
}

// Now implements [Clock].
func (c *Steady) Now() naming.Instant {
	now := int64(c.machine.Now())
	if now-c.seen.Load() > int64(stalled) {
		c.skip()
	}
	return naming.Instant(now - c.lost.Load())
}

// Observe notes that the process is running.
func (c *Steady) Observe() {
	c.Now()
	c.seen.Store(int64(c.machine.Now()))
}

// skip takes a pause out of the count.
func (c *Steady) skip() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(c.machine.Now())
	if gap := now - c.seen.Load(); gap > int64(stalled) {
		if gap > int64(Standstill) {
			c.stood.Store(gap) // before anybody can read the clock again
		}
		c.lost.Add(gap - int64(ObserveEvery))
		c.seen.Store(now)
	}
}

// Stood returns for how long the process has not run, if others may have taken over from it
// meanwhile, until Revive is called.
func (c *Steady) Stood() time.Duration {
	c.Now() // whoever asks may be the first to run again
	return time.Duration(c.stood.Load())
}

// Revive ends that: this node takes part again, as a new one.
func (c *Steady) Revive() { c.stood.Store(0) }
