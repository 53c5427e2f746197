package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// Clock returns the current instant.
type Clock interface{ Now() naming.Instant }

// New returns a monotonic clock, which is unaffected by jumps of the wall clock.
func New() Clock { return monotonic(time.Now().Add(-headroom)) }

// headroom is the clock's reading at startup. It leaves room for earlier instants, such as a last
// heartbeat that another node reports.
const headroom = 24 * time.Hour

type monotonic time.Time

func (m monotonic) Now() naming.Instant { return naming.Instant(time.Since(time.Time(m))) }

// Steady is a clock that excludes the time during which the process was not running. After a
// one-minute pause, clients have not missed a minute of heartbeats: the server was not there to
// receive them. Observe must be called every [ObserveEvery].
type Steady struct {
	machine Clock
	mu      sync.Mutex
	seen    atomic.Int64 // the machine's clock at the last observation
	skipped atomic.Int64 // total time excluded
	stall   atomic.Int64 // length of a stall that has not been handled yet
}

// ObserveEvery is how often a [Steady] must be observed. A gap of more than a second is excluded.
const (
	ObserveEvery = 200 * time.Millisecond
	maxGap       = time.Second
)

// NewSteady returns a steady clock based on machine, or on the monotonic clock if machine is nil.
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
	if now-c.seen.Load() > int64(maxGap) {
		c.skip()
	}
	return naming.Instant(now - c.skipped.Load())
}

// Observe records that the process is running.
func (c *Steady) Observe() {
	c.Now()
	c.seen.Store(int64(c.machine.Now()))
}

// skip excludes a pause from the clock.
func (c *Steady) skip() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(c.machine.Now())
	if gap := now - c.seen.Load(); gap > int64(maxGap) {
		if gap > int64(MaxStall) {
			c.stall.Store(gap) // before anybody can read the clock again
		}
		c.skipped.Add(gap - int64(ObserveEvery))
		c.seen.Store(now)
	}
}

// Stalled returns the length of a stall long enough for other nodes to have taken over, or 0. It
// keeps doing so until ClearStall is called.
func (c *Steady) Stalled() time.Duration {
	c.Now() // the caller may be the first goroutine to run after the stall
	return time.Duration(c.stall.Load())
}

// ClearStall marks the stall as handled: the node has rejoined as a new member.
func (c *Steady) ClearStall() { c.stall.Store(0) }
