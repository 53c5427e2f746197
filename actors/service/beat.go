package service

import (
	"time"

	"nactor/internal/naming"
)

// Heartbeat is a heartbeat that was received earlier, possibly by another node.
type Heartbeat struct {
	naming.Addr
	At naming.Instant
}

// tryWithoutGrain executes the commands that need no activation: most heartbeats,
// and on a standalone node a registration that changes nothing. It returns false for any other.
func (h *Host) tryWithoutGrain(key naming.Key, cmd naming.Command) (naming.Result, bool) {
	switch c := cmd.(type) {
	case naming.Beat:
		return h.tryBeat(key, Heartbeat{c.Addr, h.cfg.Clock.Now()})
	case naming.Register:
		if h.cfg.Standalone && c.Instance != nil { // in a cluster its version must be replicated
			_, ok := h.recordBeat(key, Heartbeat{c.Instance.Addr(), h.cfg.Clock.Now()}, c.Instance)
			return naming.Result{}, ok
		}
	}
	return naming.Result{}, false
}

// tryBeat returns false if a heartbeat needs the grain now.
func (h *Host) tryBeat(key naming.Key, beat Heartbeat) (naming.Result, bool) {
	if result, ok := h.recordBeat(key, beat, nil); ok {
		return result, true
	}
	return h.batchRecovery(key, beat)
}

// recordBeat records the heartbeat of a healthy instance on its clock in the replica, which the
// grain reads when it checks timeouts. If want is not nil, the instance must equal it. It returns
// false if the heartbeat needs the grain.
func (h *Host) recordBeat(key naming.Key, beat Heartbeat, want *naming.Instance) (naming.Result, bool) {
	in := h.beatTarget(key, beat.Addr, want)
	if in == nil {
		return naming.Result{}, false
	}
	timeout := h.rules.Load().BeatTimeout(in.Metadata)
	if beat.At.Since(in.Clock.TimeoutStart()) >= timeout/2 {
		// The heartbeat is late, so an active grain may be marking the instance unhealthy right
		// now. The lock keeps a passivated grain from being activated to do so.
		e := h.directory.find(key)
		if e == nil {
			return naming.Result{}, false
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		if in = h.beatTarget(key, beat.Addr, want); in == nil || e.active != nil || !e.owned || e.pending.Load() < 0 {
			return naming.Result{}, false
		}
	}
	return h.receiveBeat(in, beat.At, timeout), true
}

// receiveBeat sets the clock of an instance, and returns the response to its heartbeat.
func (h *Host) receiveBeat(in *naming.Instance, at naming.Instant, timeout time.Duration) naming.Result {
	if queued := in.Clock.Receive(at, timeout); queued {
		h.backlog.add(h.cfg.Clock.Now())
	}
	return naming.Result{Known: true, Interval: naming.BeatInterval(in.Metadata)}
}

// beatTarget returns the healthy instance that a heartbeat is for, or nil.
func (h *Host) beatTarget(key naming.Key, addr naming.Addr, want *naming.Instance) *naming.Instance {
	in := h.cfg.Views.View(key).BeatTarget(addr)
	if in == nil || in.Clock == nil || want != nil && !in.Same(want) {
		return nil
	}
	return in
}

// mergeBeats merges the heartbeats that were recorded without the grain into its state.
func (g *ServiceGrain) mergeBeats() { g.state.MergeClocks(g.host.cfg.Views.View(g.entry.key)) }

// beats are heartbeats that have had their response.
type beats struct{ list []Heartbeat }

func (*beats) fail(*ServiceGrain, error) {}

func (g *ServiceGrain) applyBeats(list []Heartbeat) {
	if g.activation.moved {
		g.host.cfg.Forward(g.entry.key, list)
		return
	}
	now := g.host.cfg.Clock.Now()
	g.entry.countMessage(now)
	for _, beat := range list {
		g.step(nil, naming.Beat{Addr: beat.Addr, Ago: max(0, now.Since(beat.At))})
	}
}

// Beats records heartbeats that other nodes have responded to.
func (h *Host) Beats(key naming.Key, list []Heartbeat) {
	if h.sample.running.Load() {
		h.sample.add(key, len(list))
	}
	if h.cfg.Views.View(key) == nil {
		return
	}
	var rest []Heartbeat
	for _, beat := range list {
		if _, ok := h.tryBeat(key, beat); !ok {
			rest = append(rest, beat)
		}
	}
	if len(rest) == 0 {
		return
	}
	if e, err := h.reserve(key); err == nil {
		h.send(e, &beats{rest})
	}
}

// Silence returns the time since the last heartbeat of an instance of an owned service, or 0 unless
// it has sent them regularly.
func (h *Host) Silence(key naming.Key, addr naming.Addr) time.Duration {
	v := h.cfg.Views.View(key)
	if v == nil {
		return 0
	}
	in := naming.V1.Lookup(v.All(), addr, true)
	if in == nil || in.Clock == nil || !in.Clock.Regular() {
		return 0
	}
	return h.cfg.Clock.Now().Since(in.Clock.LastBeat())
}
