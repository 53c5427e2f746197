package service

import (
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// backlog detects that heartbeats are queued on their way to this node. Queues in clients, proxies and
// kernels cannot be measured, so it counts what comes out of any queue: heartbeats that arrive after their
// instance's timeout. Dead clients and unreachable nodes send none, and so delay nothing.
type backlog struct {
	until atomic.Int64 // a leaky bucket: the naming.Instant at which it is empty
}

// A backlog begins with 100 overdue heartbeats, and lasts while there are 50 a second, plus 3 s.
const (
	overdueCost      = 20 * time.Millisecond
	backlogThreshold = 2 * time.Second
	backlogCapacity  = 5 * time.Second
)

// add counts an overdue heartbeat.
func (b *backlog) add(now naming.Instant) {
	for {
		old := b.until.Load()
		next := min(max(naming.Instant(old), now).Add(overdueCost), now.Add(backlogCapacity))
		if b.until.CompareAndSwap(old, int64(next)) {
			return
		}
	}
}

func (b *backlog) exists(now naming.Instant) bool {
	return naming.Instant(b.until.Load()).Since(now) >= backlogThreshold
}
