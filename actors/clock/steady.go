package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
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

// Steady is a clock that excludes the time during which the process was not running. A one-minute
// pause of the server must not count as a minute of missed heartbeats, because it could not receive
// any. Observe must be called every [ObserveEvery].
type Steady struct {
	base         Clock
	mu           sync.Mutex
	lastObserved atomic.Int64 // reading of base at the last observation
	skipped      atomic.Int64 // total time excluded
	pause        atomic.Int64 // length of a pause that has not been handled yet
	resumed      atomic.Int64 // reading of base at the end of the last pause, or 0
}

// ObserveEvery is how often a [Steady] must be observed. A gap of more than a second is excluded.
const (
	ObserveEvery = 200 * time.Millisecond
	maxGap       = time.Second
)

// NewSteady returns a steady clock on top of base, or of the monotonic clock if base is nil.
func NewSteady(base Clock) *Steady {
	if base == nil {
		base = New()
	}
	c := &Steady{base: base}
	c.lastObserved.Store(int64(base.Now()))
	return c
}

// WithPauses returns a clock like c that excludes no time.
func WithPauses(c Clock) Clock {
	if steady, ok := c.(*Steady); ok {
		return steady.base
	}
	return c
}

// Now implements [Clock].
func (c *Steady) Now() naming.Instant {
	now := int64(c.base.Now())
	if now-c.lastObserved.Load() > int64(maxGap) {
		c.skip()
	}
	return naming.Instant(now - c.skipped.Load())
}

// Observe records that the process is running.
func (c *Steady) Observe() {
	c.Now()
	c.lastObserved.Store(int64(c.base.Now()))
}

// skip excludes a pause from the clock.
func (c *Steady) skip() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(c.base.Now())
	if gap := now - c.lastObserved.Load(); gap > int64(maxGap) {
		if gap > int64(timeouts.MaxPause) {
			c.pause.Store(gap) // first, so that whoever reads the adjusted clock sees the pause
			c.resumed.Store(now)
		}
		c.skipped.Add(gap - int64(ObserveEvery))
		c.lastObserved.Store(now)
	}
}

// Paused returns the length of a pause long enough for other nodes to have taken over, or 0. It
// keeps doing so until ClearPause is called.
func (c *Steady) Paused() time.Duration {
	c.Now() // the caller may be the first goroutine to run after the pause
	return time.Duration(c.pause.Load())
}

// PausedWithin reports whether a pause has ended within the last d.
func (c *Steady) PausedWithin(d time.Duration) bool {
	c.Now()
	at := naming.Instant(c.resumed.Load())
	return at != 0 && c.base.Now().Since(at) < d
}

// ClearPause marks the pause as handled: the node has rejoined as a new member.
func (c *Steady) ClearPause() { c.pause.Store(0) }
