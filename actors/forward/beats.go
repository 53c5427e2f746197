package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// beats are heartbeats on their way to the owners of their services. Whom they go to is decided when
// they leave, so they follow a service that moves.
type beats struct {
	mu      sync.Mutex
	waiting map[naming.Key][]service.Heard
	count   int
	flights map[uint64]flight // messages that were not acknowledged
	wake    wake.Signal
	dropped atomic.Uint64
}

// flight is a message of heartbeats.
type flight struct {
	sent  naming.Instant
	beats map[naming.Key][]service.Heard
}

// maxBeats bounds the heartbeats that wait. One that is dropped costs an instance one of three.
const maxBeats = 200_000

// Forward brings heartbeats to the owner of a service, within [clock.BeatPause].
func (r *Router) Forward(key naming.Key, late []service.Heard) { r.beats.add(key, late) }

// Dropped returns how many heartbeats were dropped because too many waited.
func (r *Router) Dropped() uint64 { return r.beats.dropped.Load() }

func (b *beats) add(key naming.Key, late []service.Heard) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count >= maxBeats {
		b.dropped.Add(uint64(len(late)))
		return
	}
	if b.waiting == nil {
		b.waiting = map[naming.Key][]service.Heard{}
	}
	b.waiting[key] = append(b.waiting[key], late...)
	b.count += len(late)
	b.wake.Send()
}

// flush sends the heartbeats that wait.
func (r *Router) flush() {
	b := &r.beats
	b.mu.Lock()
	waiting := b.waiting
	b.waiting, b.count = nil, 0
	b.mu.Unlock()
	now := r.cfg.Clock.Now()
	out := map[string]map[naming.Key][]service.Heard{}
	for key, late := range waiting {
		switch owner := r.cfg.Owners.Owner(key.Partition()); owner {
		case r.cfg.Self:
			r.cfg.Services.Beats(key, late)
		default:
			if out[owner] == nil {
				out[owner] = map[naming.Key][]service.Heard{}
			}
			out[owner][key] = late
		}
	}
	for owner, all := range out {
		id := r.ids.Add(1)
		b.mu.Lock()
		if b.flights == nil {
			b.flights = map[uint64]flight{}
		}
		b.flights[id] = flight{now, all}
		b.mu.Unlock()
		if owner == "" {
			continue // nobody's at the moment: it is tried again
		}
		m := &actorpb.Beats{Id: id}
		for key, late := range all {
			s := &actorpb.ServiceBeats{Key: actorpb.FromKey(key)}
			for _, beat := range late {
				s.Addrs = append(s.Addrs, actorpb.FromAddr(beat.Addr))
				s.MillisAgo = append(s.MillisAgo, uint32(max(0, now.Since(beat.At)).Milliseconds()))
			}
			m.Services = append(m.Services, s)
		}
		r.cfg.Send(owner, Inbox, m)
	}
}

// arrived takes note that a message of heartbeats was taken.
func (b *beats) arrived(id uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.flights, id)
}

// again puts heartbeats back that were not taken in time: they may have been lost.
func (b *beats) again(now naming.Instant) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, f := range b.flights {
		if now.Since(f.sent) < clock.Repeat {
			continue
		}
		delete(b.flights, id)
		for key, late := range f.beats {
			for _, beat := range late {
				if now.Since(beat.At) < naming.DefaultBeatTimeout && b.count < maxBeats {
					if b.waiting == nil {
						b.waiting = map[naming.Key][]service.Heard{}
					}
					b.waiting[key] = append(b.waiting[key], beat)
					b.count++
				}
			}
		}
	}
	if b.count > 0 {
		b.wake.Send()
	}
}

// taken credits heartbeats that another node has answered, or passes them on to the owner.
func (r *Router) taken(m *actorpb.Beats) {
	now := r.cfg.Clock.Now()
	for _, s := range m.Services {
		late := make([]service.Heard, 0, len(s.Addrs))
		for i, a := range s.Addrs {
			beat := service.Heard{Addr: a.Naming(), At: now}
			if i < len(s.MillisAgo) {
				beat.At = now.Add(-time.Duration(s.MillisAgo[i]) * time.Millisecond)
			}
			late = append(late, beat)
		}
		if key := s.Key.Naming(); r.cfg.Owners.Owner(key.Partition()) == r.cfg.Self {
			r.cfg.Services.Beats(key, late)
		} else {
			r.Forward(key, late)
		}
	}
}

// Idle reports whether no heartbeat is on its way.
func (r *Router) Idle() bool {
	r.beats.mu.Lock()
	defer r.beats.mu.Unlock()
	return r.beats.count == 0 && len(r.beats.flights) == 0
}
