package service

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Activation is a row in the list of actors.
type Activation struct {
	Identity string
	Node     string        // id of the node that hosts it
	Active   bool          // false if passivated
	PID      string        // empty while passivated
	Mailbox  int64         // messages that wait or are being processed
	Handled  uint64        // messages since this node took the service over, excluding inspections
	Restarts uint64        // by the supervisor, over the same period
	Idle     time.Duration // since the last message; negative if there was none

	// Only in a sorted list.
	Measured  bool
	Rate      float64 // per second; see [Host.Rates] and [smoothRate]
	Instances uint64  // of a service
}

// Info is the detail view of a service.
type Info struct {
	Activation
	Revision uint64 // of the view that is published on its node
	Serves   naming.DataModel
	V1, V2   int           // instances in each data model
	V1State  *naming.View  // nil if the data model lacks the service or is not maintained
	V2State  *naming.View  // likewise
	Pending  bool          // a [Repair] is in effect
	LastBeat time.Duration // since the last heartbeat or registration; negative if this node saw none
}

// row describes a service for the list. e.mu is held.
func (e *entry) row(now naming.Instant) Activation {
	a := Activation{
		Identity: e.key.String(), Mailbox: max(0, e.pending.Load()),
		Handled: e.handled.Load(), Restarts: uint64(e.restarts.Load()), Idle: -1,
	}
	if a.Handled > 0 {
		a.Idle = max(0, now.Since(naming.Instant(e.lastActive.Load())))
	}
	if e.active != nil {
		a.Active, a.PID = true, e.active.pid.Id
	}
	return a
}

// describe returns the detail view of a service with its two states. e.mu is held.
func (h *Host) describe(e *entry, v1, v2 *naming.View) *Info {
	now := h.cfg.Clock.Now()
	if !h.Layout().Has(naming.V2) {
		v2 = nil // this node runs as 1.x, and has v2 only for the reads of others
	}
	info := &Info{
		Activation: e.row(now), Serves: h.servingModel(e), LastBeat: -1,
		V1: countOf(v1).instances(), V2: countOf(v2).instances(), V1State: v1, V2State: v2,
	}
	v := h.cfg.Views.View(e.key)
	if v == nil {
		return info
	}
	info.Revision = v.Revision
	last := naming.Instant(0)
	for _, in := range v.Instances {
		if in.Ephemeral && in.Client == nil {
			last = max(last, in.Clock.LastBeat())
		}
	}
	if last != 0 {
		info.LastBeat = now.Since(last)
	}
	return info
}

// inspect asks an active grain to describe itself. It does not count as activity.
type inspect struct{ reply chan *Info } // capacity 1; receives nil if the grain failed

func (m *inspect) fail(*ServiceGrain, error) { m.reply <- nil }

func (g *ServiceGrain) describe() *Info {
	g.convert()
	g.mergeBeats()
	g.entry.mu.Lock()
	defer g.entry.mu.Unlock()
	info := g.host.describe(g.entry, g.V1(), g.V2())
	info.Pending = g.state.Repairs() > 0
	return info
}

// Inspect describes a service without activating it. The error is of kind [errdefs.KindNotFound]
// when this node does not host it, and [errdefs.KindUnavailable] when its grain does not respond.
func (h *Host) Inspect(ctx context.Context, key naming.Key) (*Info, error) {
	e, m := h.directory.find(key), &inspect{reply: make(chan *Info, 1)}
	if e == nil || e.pending.Load() < 0 {
		return nil, errdefs.NotFound("service %s has no actor on this node", key)
	}
	if !h.tell(e, m) {
		e.mu.Lock()
		defer e.mu.Unlock()
		return h.describe(e, h.derive(key, naming.V1), h.derive(key, naming.V2)), nil
	}
	select {
	case info := <-m.reply:
		if info == nil {
			return nil, errdefs.Unavailable("service %s failed and is restarting; try again", key)
		}
		return info, nil
	case <-ctx.Done():
		return nil, errdefs.Unavailable("service %s did not respond in time: %w", key, ctx.Err())
	}
}

// head returns the first n entries by identity, and the number of all. It visits all entries only if
// fewer than n of the first are known.
func (sh *shard) head(n int) (first []*entry, total int) {
	sh.Lock()
	defer sh.Unlock()
	if n = min(n, len(sh.entries)); n > len(sh.first) {
		sh.first = make([]*entry, 0, n) // earlier callers may still read the old array
		for key, e := range sh.entries {
			if len(sh.first) < n || compareIdentity(sh.first[n-1], key) > 0 {
				sh.first = slices.Insert(sh.first[:min(len(sh.first), n-1)], sh.rank(key), e)
			}
		}
	}
	return sh.first[:n], len(sh.entries)
}

// rank returns how many of the first entries come before a key. sh is locked.
func (sh *shard) rank(key naming.Key) int {
	i, _ := slices.BinarySearchFunc(sh.first, key, compareIdentity)
	return i
}

// compareIdentity compares the strings of two keys, which sort unlike the keys themselves. It builds
// them on the stack.
func compareIdentity(e *entry, key naming.Key) int {
	var a, b [256]byte
	identity := func(buf []byte, k naming.Key) []byte {
		return k.AppendGrouped(append(append(buf, k.Namespace...), "@@"...))
	}
	return bytes.Compare(identity(a[:0], e.key), identity(b[:0], key))
}

// Head returns some of this node's services, which include the first n by identity, and the number of all.
func (h *Host) Head(n int) (out []Activation, total int) {
	now := h.cfg.Clock.Now()
	for i := range h.directory.shards {
		first, count := h.directory.shards[i].head(n)
		total += count
		for _, e := range first {
			e.mu.Lock()
			out = append(out, e.row(now))
			e.mu.Unlock()
		}
	}
	return out, total
}

// List returns this node's services, active or passivated, whose identity contains substr. If rates is
// not nil, the rows are measured, and include the services that had requests but have no entry.
func (h *Host) List(substr string, rates map[naming.Key]uint64) (out []Activation) {
	now, entries := h.cfg.Clock.Now(), h.directory.all()
	for key := range rates {
		if h.directory.find(key) == nil {
			entries = append(entries, &entry{key: key})
		}
	}
	if substr == "" {
		out = make([]Activation, 0, len(entries))
	}
	for _, e := range entries {
		e.mu.Lock()
		a := e.row(now)
		e.mu.Unlock()
		if !strings.Contains(a.Identity, substr) {
			continue
		}
		if a.Measured = rates != nil; a.Measured {
			v := h.cfg.Views.View(e.key)
			a.Rate = smoothRate(rates[e.key], v, now)
			a.Instances = uint64(countOf(v).instances())
		}
		out = append(out, a)
	}
	return out
}
