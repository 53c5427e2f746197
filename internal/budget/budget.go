// Package budget shares out the memory that large requests take, so that no number of them ends a server. What is
// small never asks: heartbeats and registrations are the last to be refused.
package budget

import "sync/atomic"

// Budget is an amount of memory. Safe for concurrent use; a nil one has no limit.
type Budget struct {
	size          int64
	used, refused atomic.Int64
}

// New returns a budget of so many bytes.
func New(size int64) *Budget { return &Budget{size: size} }

// Take reserves bytes, or reports that they do not fit now. One request always fits: what is larger than the whole
// budget has it alone.
func (b *Budget) Take(n int64) bool { return b.TakeMore(0, n) }

// TakeMore reserves more bytes for a request that has some already.
func (b *Budget) TakeMore(has, n int64) bool {
	if b == nil {
		return true
	}
	for {
		used := b.used.Load()
		if used > has && used+n > b.size {
			b.refused.Add(1)
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// Give gives back bytes that were taken.
func (b *Budget) Give(n int64) {
	if b != nil {
		b.used.Add(-n)
	}
}

// Used returns how many bytes are reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

// Refused returns how often something did not fit.
func (b *Budget) Refused() int64 { return b.refused.Load() }
