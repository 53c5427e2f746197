package service

import (
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// A change of health costs little in itself. The activation, the new view on each node and the push of
// the whole list cost much, but only once per batch. So when the instances of many services time out or
// recover together, the services take turns, and each applies what has accumulated since its last.
const (
	turnTime    = 5 * time.Millisecond
	maxTurnWait = 2 * time.Second
)

// leakyBucket holds the instant at which it is empty.
type leakyBucket struct{ until atomic.Int64 }

// add adds a cost, and returns how long the bucket now takes to drain.
func (b *leakyBucket) add(now naming.Instant, cost, capacity time.Duration) time.Duration {
	for {
		old := b.until.Load()
		next := min(max(naming.Instant(old), now).Add(cost), now.Add(capacity))
		if b.until.CompareAndSwap(old, int64(next)) {
			return next.Since(now)
		}
	}
}

func (b *leakyBucket) level(now naming.Instant) time.Duration {
	return naming.Instant(b.until.Load()).Since(now)
}

// takeTurn returns how long a service waits before its next batch.
func (h *Host) takeTurn(now naming.Instant) time.Duration {
	return h.turns.add(now, turnTime, maxTurnWait)
}

// batchRecovery records the heartbeat of an unhealthy instance during a backlog, and leaves its recovery
// to the service's next turn. It returns false if the heartbeat needs the grain now.
func (h *Host) batchRecovery(key naming.Key, beat Heartbeat) (naming.Result, bool) {
	if !h.Backlog() {
		return naming.Result{}, false
	}
	v, e := h.cfg.Views.View(key), h.directory.find(key)
	if v == nil || e == nil {
		return naming.Result{}, false
	}
	in := v.DataModel.Lookup(v.All(), beat.Addr, true)
	if in == nil || in.Healthy || in.Client != nil || in.Clock == nil {
		return naming.Result{}, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	full := e.recovering != nil && len(e.recovering.list) >= len(v.All())
	if full || !e.owned || e.pending.Load() < 0 {
		return naming.Result{}, false
	}
	if e.recovering == nil {
		e.recovering = &beats{}
		time.AfterFunc(h.takeTurn(h.cfg.Clock.Now()), func() { h.sendRecoveries(e) })
	}
	e.recovering.list = append(e.recovering.list, Heartbeat{in.Addr(), beat.At})
	return h.receiveBeat(in, beat.At, h.rules.Load().BeatTimeout(in.Metadata)), true
}

// sendRecoveries ends a batch. If the service has moved meanwhile, its new owner has got the heartbeats
// from the clocks.
func (h *Host) sendRecoveries(e *entry) {
	e.mu.Lock()
	batch := e.recovering
	e.recovering = nil
	e.mu.Unlock()
	h.post(e, batch)
}
