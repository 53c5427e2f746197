// Package budget limits the total memory of large requests, so that no number of them can exhaust
// the server. Small requests bypass it, so heartbeats and registrations are the last to be
// rejected.
package budget

import "sync/atomic"

// Budget is a memory limit. It is safe for concurrent use. A nil Budget is unlimited.
type Budget struct {
	size           int64
	used, rejected atomic.Int64
}

// New returns a budget of size bytes.
func New(size int64) *Budget { return &Budget{size: size} }

// TryAcquire reserves n bytes, or returns false if they do not fit. A request larger than the whole
// budget succeeds if nothing else is reserved.
func (b *Budget) TryAcquire(n int64) bool { return b.TryGrow(0, n) }

// TryGrow reserves n more bytes for a request that already holds some.
func (b *Budget) TryGrow(held, n int64) bool {
	if b == nil {
		return true
	}
	for {
		used := b.used.Load()
		if used > held && used+n > b.size {
			b.rejected.Add(1)
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// Release returns n reserved bytes to the budget.
func (b *Budget) Release(n int64) {
	if b != nil {
		b.used.Add(-n)
	}
}

// Used returns how many bytes are reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

// Rejected returns the number of failed reservations.
func (b *Budget) Rejected() int64 { return b.rejected.Load() }
