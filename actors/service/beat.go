package service

import "nactor/internal/naming"

// Heard is a heartbeat that came a while ago, perhaps to another node.
type Heard struct {
	naming.Addr
	At naming.Instant
}

// pastGrain carries out what changes nothing but when an instance was last heard of: a heartbeat, and on a node
// that stands alone a registration that repeats what is listed.
func (h *Host) pastGrain(key naming.Key, cmd naming.Command) (naming.Result, bool) {
	switch c := cmd.(type) {
	case naming.Beat:
		return h.hear(key, Heard{c.Addr, h.cfg.Clock.Now()}, nil)
	case naming.Register:
		if h.cfg.Alone && c.Instance != nil { // in a cluster its version is news to the other nodes
			_, ok := h.hear(key, Heard{c.Instance.Addr(), h.cfg.Clock.Now()}, c.Instance)
			return naming.Result{}, ok
		}
	}
	return naming.Result{}, false
}

// hear notes that an instance that is listed as healthy was heard of: on the clock that it has in the replica, which
// the grain reads when it judges silence. False: the grain has to take the heartbeat, also when the last one is so long
// ago that the grain may be judging the instance at this moment. as is what the instance has to be; nil: anything.
//
// [Host.Activate] and [Host.Changed] see to it that there is a grain.
func (h *Host) hear(key naming.Key, beat Heard, as *naming.Instance) (naming.Result, bool) {
	in := h.cfg.Views.View(key).Beating(beat.Addr)
	if in == nil || in.Clock == nil || as != nil && !in.Same(as) || beat.At.Since(in.Clock.Last()) >= naming.BeatTimeout(in.Metadata)/2 {
		return naming.Result{}, false
	}
	in.Clock.Hear(beat.At)
	return naming.Result{Known: true, Interval: naming.BeatInterval(in.Metadata)}, true
}

// listen takes over the heartbeats that were taken past the grain.
func (g *grain) listen() { g.state.Listen(g.host.cfg.Views.View(g.key)) }

// beats credits heartbeats that other nodes have answered.
type beats struct{ late []Heard }

func (b *beats) run(g *grain) {
	if g.moved {
		g.host.cfg.Forward(g.key, b.late)
		return
	}
	now := g.host.cfg.Clock.Now()
	for _, beat := range b.late {
		g.step(nil, naming.Beat{Addr: beat.Addr, Ago: max(0, now.Since(beat.At))})
	}
}
func (*beats) fail(*grain, error) {}

// Beats credits heartbeats that other nodes have answered.
func (h *Host) Beats(key naming.Key, late []Heard) {
	if h.cfg.Views.View(key) == nil {
		return
	}
	var rest []Heard
	for _, beat := range late {
		if _, ok := h.hear(key, beat, nil); !ok {
			rest = append(rest, beat)
		}
	}
	if len(rest) > 0 {
		h.post(key, &beats{rest})
	}
}
