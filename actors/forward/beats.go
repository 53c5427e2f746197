package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"nactor/actors/actorpb"
	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// beats queues heartbeats for the owners of their services. The owner is looked up at send time, so
// they follow a service that moves.
type beats struct {
	mu      sync.Mutex
	waiting map[naming.Key][]service.Heartbeat
	count   int
	unacked map[uint64]beatBatch // by message id
	acks    map[string]beatAck   // the latest, by owner
	wake    wake.Signal
	dropped atomic.Uint64
}

// beatBatch is the content of one sent message.
type beatBatch struct {
	owner string
	sent  naming.Instant
	beats map[naming.Key][]service.Heartbeat
}

type beatAck struct {
	id uint64
	at naming.Instant
}

// maxBeats limits the queue. Dropping a heartbeat is tolerable, because an instance times out only
// after it has missed three.
const maxBeats = 200_000

// Forward sends heartbeats to the owner of a service within [timeouts.BeatBatchDelay].
func (r *Router) Forward(key naming.Key, list []service.Heartbeat) { r.beats.add(key, list) }

// Dropped returns how many heartbeats were dropped because the queue was full.
func (r *Router) Dropped() uint64 { return r.beats.dropped.Load() }

func (b *beats) add(key naming.Key, list []service.Heartbeat) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count >= maxBeats {
		b.dropped.Add(uint64(len(list)))
		return
	}
	if b.waiting == nil {
		b.waiting = map[naming.Key][]service.Heartbeat{}
	}
	b.waiting[key] = append(b.waiting[key], list...)
	b.count += len(list)
	b.wake.Send()
}

// flush sends the queued heartbeats.
func (r *Router) flush() {
	b := &r.beats
	b.mu.Lock()
	waiting := b.waiting
	b.waiting, b.count = nil, 0
	b.mu.Unlock()
	now := r.cfg.Clock.Now()
	out := map[string]map[naming.Key][]service.Heartbeat{}
	for key, list := range waiting {
		switch owner := r.cfg.Owners.Owner(key.Partition()); owner {
		case r.cfg.Self:
			r.cfg.Services.Beats(key, list)
		default:
			if out[owner] == nil {
				out[owner] = map[naming.Key][]service.Heartbeat{}
			}
			out[owner][key] = list
		}
	}
	for owner, all := range out {
		id := r.ids.Add(1)
		b.mu.Lock()
		if b.unacked == nil {
			b.unacked, b.acks = map[uint64]beatBatch{}, map[string]beatAck{}
		}
		b.unacked[id] = beatBatch{owner, now, all}
		b.mu.Unlock()
		if owner == "" {
			continue // no owner right now; requeue will retry
		}
		m := &actorpb.Beats{Id: id}
		for key, list := range all {
			s := &actorpb.ServiceBeats{Key: actorpb.FromKey(key)}
			for _, beat := range list {
				s.Addrs = append(s.Addrs, actorpb.FromAddr(beat.Addr))
				s.MillisAgo = append(s.MillisAgo, uint32(max(0, now.Since(beat.At)).Milliseconds()))
			}
			m.Services = append(m.Services, s)
		}
		r.cfg.Send(owner, Inbox, m)
	}
}

// ack records that a batch was acknowledged.
func (b *beats) ack(owner string, id uint64, now naming.Instant) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.unacked, id)
	if len(b.unacked) == 0 {
		clear(b.acks)
	} else {
		b.acks[owner] = beatAck{id, now}
	}
}

// requeue puts back the heartbeats that were not acknowledged in time and may have been lost. An owner
// that is still acknowledging earlier batches is only behind, and copies would put it further behind.
func (b *beats) requeue(now naming.Instant) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, f := range b.unacked {
		last := b.acks[f.owner]
		if now.Since(f.sent) < timeouts.RetryInterval || last.id < id && now.Since(last.at) < timeouts.RetryInterval {
			continue
		}
		delete(b.unacked, id)
		for key, list := range f.beats {
			for _, beat := range list {
				if now.Since(beat.At) < naming.DefaultBeatTimeout && b.count < maxBeats {
					if b.waiting == nil {
						b.waiting = map[naming.Key][]service.Heartbeat{}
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

// receiveBeats records heartbeats that another node has responded to, or forwards them to the
// owner.
func (r *Router) receiveBeats(m *actorpb.Beats) {
	now := r.cfg.Clock.Now()
	for _, s := range m.Services {
		list := make([]service.Heartbeat, 0, len(s.Addrs))
		for i, a := range s.Addrs {
			beat := service.Heartbeat{Addr: a.Naming(), At: now}
			if i < len(s.MillisAgo) {
				beat.At = now.Add(-time.Duration(s.MillisAgo[i]) * time.Millisecond)
			}
			list = append(list, beat)
		}
		if key := s.Key.Naming(); r.cfg.Owners.Owner(key.Partition()) == r.cfg.Self {
			r.cfg.Services.Beats(key, list)
		} else {
			r.Forward(key, list)
		}
	}
}

// Idle reports whether no heartbeat is queued or in flight.
func (r *Router) Idle() bool {
	r.beats.mu.Lock()
	defer r.beats.mu.Unlock()
	return r.beats.count == 0 && len(r.beats.unacked) == 0
}
