package mesh

import (
	"slices"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
)

// roundTripSamples is how many probes a round trip is the minimum of. That leaves out queueing.
const roundTripSamples = 5

// RoundTrip returns the round trip of the direct link to a node, or 0 if that is broken or not measured.
func (m *Mesh) RoundTrip(id string) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.heard(id).GetHeard() || len(m.links[id].roundTrips) == 0 {
		return 0
	}
	return slices.Min(m.links[id].roundTrips)
}

// echo returns [actorpb.Probe.Echo] for a node. m.mu is held.
func (m *Mesh) echo(id string, now naming.Instant) int64 {
	sent := m.heard(id).GetSent()
	if sent == 0 {
		return 0
	}
	return sent + int64(now.Since(m.links[id].probedAt))
}

// measure takes a sample from a probe that has just arrived.
func (l *link) measure(p *actorpb.Probe, now naming.Instant) {
	l.probedAt = now
	if sample := now.Since(naming.Instant(p.Echo)); p.Echo != 0 && sample > 0 {
		l.roundTrips = append(l.roundTrips, sample)
		l.roundTrips = l.roundTrips[max(0, len(l.roundTrips)-roundTripSamples):]
	}
}
