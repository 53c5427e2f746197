package service

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"nactor/internal/naming"
)

// SampleTime is how long the rates of actors are measured.
const SampleTime = time.Second

// sample counts the requests of each service for [SampleTime]. It counts where they reach the owner,
// not in the grain: heartbeats bypass that, an overloaded one rejects requests, and it may passivate or
// retire after each. Like a profiler it runs only on demand, and otherwise costs a request one load.
type sample struct {
	callers singleflight.Group
	running atomic.Bool
	mu      sync.Mutex
	counts  map[naming.Key]uint64
}

// add counts requests. Callers check running first, which spares them a copy of the key.
func (s *sample) add(key naming.Key, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[key] += uint64(n)
}

// swap starts or ends the sample, and returns the counts so far.
func (s *sample) swap(running bool) (counts map[naming.Key]uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts, s.counts = s.counts, map[naming.Key]uint64{}
	s.running.Store(running)
	return counts
}

// Rates returns the requests per second of the services that get any. It blocks for up to
// [SampleTime]. Concurrent callers share the result, and must not change it.
func (h *Host) Rates() map[naming.Key]uint64 {
	rates, _, _ := h.sample.callers.Do("", func() (any, error) {
		h.sample.swap(true)
		time.Sleep(SampleTime)
		return h.sample.swap(false), nil
	})
	return rates.(map[naming.Key]uint64)
}

// smoothRate returns a service's rate from a sample that has just ended. Instances that started together
// send their heartbeats in bursts, which most samples miss. So the latest heartbeat of each instance is
// spread over its interval, whether or not the sample has counted it.
func smoothRate(sampled uint64, v *naming.View, now naming.Instant) float64 {
	if v == nil {
		return float64(sampled)
	}
	heartbeats := 0.0
	for _, in := range v.Instances {
		sendsHeartbeats := in.Client == nil && in.Clock != nil && in.Clock.LastBeat() != 0
		if !sendsHeartbeats {
			continue
		}
		interval := cmp.Or(naming.BeatInterval(in.Metadata), naming.DefaultBeatInterval)
		age := now.Since(in.Clock.LastBeat())
		if age < interval+interval/2 { // the next one may be a little late
			heartbeats += 1 / interval.Seconds()
		}
		if age < SampleTime && sampled > 0 {
			sampled--
		}
	}
	return float64(sampled) + heartbeats
}

// RoundRate returns a rate as a whole number, which is 0 only if there are no messages.
func RoundRate(rate float64) uint64 {
	if rate == 0 {
		return 0
	}
	return max(1, uint64(math.Round(rate)))
}
