package service

import (
	"time"

	"nactor/internal/naming"
)

// backlog detects that heartbeats are queued on their way to this node. Queues in clients, proxies and
// kernels cannot be measured, so it counts what comes out of any queue: heartbeats that arrive after their
// instance's timeout. Dead clients and unreachable nodes send none, and so delay nothing.
type backlog struct{ bucket leakyBucket }

// A backlog begins with 100 overdue heartbeats, and lasts while there are 50 a second, plus 3 s.
const (
	overdueCost      = 20 * time.Millisecond
	backlogThreshold = 2 * time.Second
	backlogCapacity  = 5 * time.Second
)

// add counts an overdue heartbeat.
func (b *backlog) add(now naming.Instant) { b.bucket.add(now, overdueCost, backlogCapacity) }

func (b *backlog) exists(now naming.Instant) bool { return b.bucket.level(now) >= backlogThreshold }

// Backlog reports whether many overdue heartbeats are arriving, as after a mass timeout.
func (h *Host) Backlog() bool { return h.backlog.exists(h.cfg.Clock.Now()) }
