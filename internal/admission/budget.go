package admission

import (
	"math"
	"sync/atomic"
)

// budget is the memory that large requests have reserved. Small ones bypass it.
type budget struct{ used, rejected atomic.Int64 }

// Budget returns the most memory that large requests may share.
func (c *Controller) Budget() int64 {
	if c == nil || c.memory.limit.Load() <= 0 {
		return math.MaxInt64
	}
	return c.memory.limit.Load() / 2
}

// TryAcquire reserves n bytes for a large request, or returns false if they do not fit. A request of any size
// succeeds if nothing else is reserved.
func (c *Controller) TryAcquire(n int64) bool { return c.TryGrow(0, n) }

// TryGrow reserves n more bytes for a request that already holds some. Large requests share half of the
// memory limit, or what is left of it if that is less.
func (c *Controller) TryGrow(held, n int64) bool {
	if c == nil {
		return true
	}
	limit := c.memory.limit.Load()
	size := min(c.Budget(), limit-c.memory.held())
	for {
		used := c.budget.used.Load()
		if limit > 0 && used > held && used+n > size {
			c.budget.rejected.Add(1)
			return false
		}
		if c.budget.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// Release returns n reserved bytes.
func (c *Controller) Release(n int64) {
	if c != nil {
		c.budget.used.Add(-n)
	}
}
