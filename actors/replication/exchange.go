package replication

import (
	"hash/fnv"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// pull is the state of an anti-entropy exchange, in which this node requests a peer's registrations
// for the partitions whose checksums differ.
type pull struct {
	id        uint64
	remaining []uint32       // partitions not yet compared; empty if no exchange is running
	part      uint32         // the next expected part of the response
	sent      naming.Instant // when the digest was sent, or data last arrived
	received  naming.Instant // when data last arrived
	until     naming.Instant // health checks are suspended until the response or this deadline
	slack     time.Duration  // added to the wait before a resend, once responses have come too late
	done      bool           // the peer has sent everything that it had when asked
	reverse   bool           // this exchange was triggered by the peer's
}

// exchange starts an anti-entropy exchange with the peer. Unless until is 0, heartbeat timeouts are
// suspended until the exchange ends or that deadline passes.
func (l *link) exchange(until naming.Instant, reverse bool) {
	l.mu.Lock()
	p := &l.pull
	p.remaining, p.reverse, p.slack = make([]uint32, naming.Partitions), reverse, 0
	// Request the partitions in a different order from each peer, so that an empty node spreads its
	// initial sync over all of them.
	offset := hashID(l.peer.ID)
	for i := range p.remaining {
		p.remaining[i] = (uint32(i) + offset) % naming.Partitions
	}
	if until > 0 {
		p.until, p.done = until, false
	}
	l.mu.Unlock()
	l.sendDigest()
}

// hashID hashes a node id.
func hashID(id string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(id)) // never fails
	return h.Sum32()
}

// sendDigest sends the checksums of the remaining partitions.
func (l *link) sendDigest() {
	l.mu.Lock()
	l.pull.id = l.r.ids.Add(1)
	l.pull.part, l.pull.sent = 0, l.r.cfg.Clock.Now()
	m := &actorpb.Digest{Id: l.pull.id, Partitions: l.pull.remaining, Back: l.pull.reverse, Time: l.r.cfg.Time.Now()}
	l.mu.Unlock()
	for _, p := range m.Partitions {
		m.Sums = append(m.Sums, l.r.cfg.Views.Checksum(int(p)))
	}
	l.r.cfg.Send(l.peer.ID, InboxReplica, m)
}

// resendDigest resends a digest whose response is overdue.
func (l *link) resendDigest(now naming.Instant) {
	l.mu.Lock()
	late := len(l.pull.remaining) > 0 && now.Since(l.pull.sent) >= timeouts.RetryInterval+l.pull.slack
	l.mu.Unlock()
	if late {
		l.sendDigest()
	}
}

// receiveDigest queues the peer's digest for the link's goroutine, which serves only the latest. A
// duplicate is ignored: its response would be split differently, and the peer could mix the parts
// of both.
func (l *link) receiveDigest(m *actorpb.Digest) {
	l.mu.Lock()
	if m.Id != l.digestID {
		l.digest, l.digestID = m, m.Id
	}
	l.mu.Unlock()
	l.wake.Send()
}

// serveDigest responds to the queued digest. It returns false if there is none.
func (l *link) serveDigest() bool {
	l.mu.Lock()
	m := l.digest
	l.digest = nil
	l.mu.Unlock()
	if m == nil {
		return false
	}
	out := &actorpb.Known{Id: m.Id, Sure: l.sure(), Time: l.r.cfg.Time.Now()}
	size, total, peerMayHaveMore := 0, 0, false
	var compared []uint32
	for i, p := range m.Partitions {
		if p >= naming.Partitions || i >= len(m.Sums) {
			continue
		}
		if l.r.cfg.Views.Checksum(int(p)) != m.Sums[i] {
			if total > messageSize {
				// The response is full, so the peer will ask again for this partition. Later
				// partitions that match still count as compared: under load, a second comparison
				// could see a change in flight and transfer them needlessly.
				continue
			}
			peerMayHaveMore = peerMayHaveMore || m.Sums[i] != 0
			now := l.r.cfg.Clock.Now()
			for key, all := range l.r.cfg.Views.Registrations(int(p)) {
				for chunk := range chunks(all) {
					service := actorpb.EncodeService(key, chunk, now)
					out.Services = append(out.Services, service)
					if size, total = size+len(service), total+len(service); size > messageSize {
						l.r.cfg.Send(l.peer.ID, InboxReplica, out)
						out = &actorpb.Known{Id: m.Id, Part: out.Part + 1, Sure: out.Sure, Time: out.Time}
						size = 0
					}
				}
			}
		}
		compared = append(compared, p)
	}
	out.Last, out.Partitions = true, compared
	l.r.cfg.Send(l.peer.ID, InboxReplica, out)
	if peerMayHaveMore && !m.Back {
		l.compare(true)
	}
	return true
}

// compare starts an exchange unless one is running.
func (l *link) compare(reverse bool) {
	l.mu.Lock()
	pulling := len(l.pull.remaining) > 0
	l.mu.Unlock()
	if !pulling {
		l.exchange(0, reverse)
	}
}

// awaits reports whether m is the next part of the response to the current digest.
func (p *pull) awaits(m *actorpb.Known) bool {
	return m.Id == p.id && m.Part == p.part && len(p.remaining) > 0
}

func (l *link) awaits(m *actorpb.Known) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pull.awaits(m)
}

// receiveKnown records one part of a response, whose registrations have been merged already.
func (l *link) receiveKnown(m *actorpb.Known) {
	l.mu.Lock()
	if m.Id != l.pull.id && m.Part == 0 {
		// The peer is slow. Resending at the same pace would make each of its responses stale.
		l.pull.slack = min(l.pull.slack+timeouts.RetryInterval, timeouts.Request)
	}
	if !l.pull.awaits(m) {
		l.mu.Unlock()
		return // stale, or a part is missing; the digest will be resent
	}
	l.pull.part++
	l.pull.sent = l.r.cfg.Clock.Now()
	l.pull.received = l.pull.sent
	if !m.Last {
		l.mu.Unlock()
		return
	}
	compared := make(map[uint32]bool, len(m.Partitions))
	for _, p := range m.Partitions {
		compared[p] = true
	}
	var remaining []uint32
	for _, p := range l.pull.remaining {
		if !compared[p] {
			remaining = append(remaining, p)
		}
	}
	l.pull.remaining = remaining
	if len(remaining) > 0 {
		l.mu.Unlock()
		l.sendDigest()
		return
	}
	awaited := l.pull.until > 0
	l.pull.done, l.pull.until = true, 0
	l.mu.Unlock()
	l.r.exchanged(awaited)
}

// sure reports whether the peer may trust this node's health states. A suspect peer may be back from a
// partition, with heartbeats that this node has missed.
func (l *link) sure() bool {
	l.r.mu.Lock()
	suspect := l.peer.Suspect
	l.r.mu.Unlock()
	return !suspect && !l.r.exchanging(l.r.cfg.Clock.Now())
}

// syncing reports whether this node still waits for the peer's state, and so must not time out
// instances.
func (l *link) syncing(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pull.until > now
}

// pulling is like syncing, but lasts beyond the deadline for as long as parts keep arriving.
func (l *link) pulling(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	arriving := l.pull.until > 0 && now.Since(l.pull.received) < timeouts.AckTimeout+l.pull.slack
	return l.pull.until > now || arriving
}

// synced reports whether an exchange has completed since the link was created.
func (l *link) synced() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pull.done
}
