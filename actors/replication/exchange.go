package replication

import (
	"cmp"
	"math"
	"slices"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// pull is the state of an anti-entropy exchange, in which this node requests a peer's registrations
// for the partitions whose checksums differ.
type pull struct {
	id        uint64
	digest    *actorpb.Digest // with that id; nil until it is complete, and once its response is known to be lost
	answered  uint64          // the latest id that had a response; further copies of that are not late
	remaining []unit          // not yet compared; empty if no exchange is running
	page      int             // the size of response to ask for; it outlasts the exchange
	part      uint32          // the next expected part of the response
	sent      naming.Instant  // when the digest was last sent, or a part arrived
	received  naming.Instant  // when data last arrived
	until     naming.Instant  // health checks are suspended until the response or this deadline
	slack     time.Duration   // added to the wait before a resend, once responses have come too late
	done      bool            // the peer has sent everything that it had when asked
	due       bool            // another exchange must follow this one
	reverse   bool            // this exchange was triggered by the peer's
}

// exchange starts an anti-entropy exchange with the peer. Unless until is 0, heartbeat timeouts are
// suspended until the exchange ends or that deadline passes.
func (l *link) exchange(until naming.Instant, reverse bool) {
	l.mu.Lock()
	p := &l.pull
	p.remaining, p.reverse, p.slack = make([]unit, naming.Partitions), reverse, 0
	p.sent = l.r.cfg.Clock.Now() // or a tick before sendDigest would send another
	p.due = p.due && reverse     // only the other kind makes the peer pull too
	for i := range p.remaining {
		p.remaining[i] = unit(i)
	}
	if until > 0 {
		p.until, p.done = until, false
	}
	l.mu.Unlock()
	l.sendDigest()
}

// sendDigest requests the next page, with the checksums of the remaining units.
func (l *link) sendDigest() {
	l.mu.Lock()
	p := &l.pull
	m := &actorpb.Digest{
		Id: l.r.ids.Add(1), Partitions: shuffled(p.remaining), PageSize: uint32(p.page), Back: p.reverse, Time: l.r.cfg.Time.Now(),
	}
	p.id, p.digest, p.part, p.sent = m.Id, nil, 0, l.r.cfg.Clock.Now()
	l.mu.Unlock()
	reader := unitReader{views: l.r.cfg.Views}
	m.Sums = make([]uint64, len(m.Partitions))
	for i, u := range m.Partitions {
		m.Sums[i] = reader.checksum(u)
	}
	l.mu.Lock()
	if p.id == m.Id {
		p.digest = m
	}
	l.mu.Unlock()
	l.r.cfg.Send(l.peer.ID, InboxReplica, m)
}

// resendDigest asks again if the response is overdue. During a transfer that is probably queued, so
// the digest keeps its id, and the peer serves it only if it has missed it.
func (l *link) resendDigest(now naming.Instant) {
	l.mu.Lock()
	p := &l.pull
	late := len(p.remaining) > 0 && now.Since(p.sent) >= timeouts.RetryInterval+p.slack
	m := p.digest
	queued := m != nil && l.transfer.running(now, timeouts.MaxPause)
	if late {
		p.sent = now
	}
	l.mu.Unlock()
	switch {
	case late && queued:
		l.r.cfg.Send(l.peer.ID, InboxReplica, m)
	case late:
		l.sendDigest()
	}
}

// receiveDigest queues the peer's digest for the link's goroutine, which serves only the latest.
func (l *link) receiveDigest(m *actorpb.Digest) {
	l.mu.Lock()
	if l.digest == nil { // or a series of late messages would defer it for ever
		l.serveAt = naming.Instant(l.r.deferUntil.Load())
	}
	l.digest = m
	l.mu.Unlock()
	l.wake.Send()
}

// serveDigest responds to the queued digest. It returns false if none is due.
func (l *link) serveDigest() bool {
	l.mu.Lock()
	m := l.digest
	if m == nil || l.r.cfg.Clock.Now() < l.serveAt {
		l.mu.Unlock()
		return false
	}
	l.digest = nil
	l.mu.Unlock()
	if m.Id == l.served {
		// A second response would be split differently, and the peer could mix the parts of both. This
		// part follows the first one, and so shows the peer whether that was lost.
		l.r.cfg.Send(l.peer.ID, InboxReplica, &actorpb.Known{Id: m.Id, Part: math.MaxUint32, Time: l.r.cfg.Time.Now()})
		return true
	}
	l.served = m.Id
	out := &actorpb.Known{Id: m.Id, Sure: l.sure(), Time: l.r.cfg.Time.Now()}
	page, reader := int(cmp.Or(m.PageSize, messageSize)), unitReader{views: l.r.cfg.Views}
	size, total, peerMayHaveMore := 0, 0, false
	var compared []unit
	for i, u := range m.Partitions {
		if u >= allUnits || i >= len(m.Sums) {
			continue
		}
		if reader.checksum(u) == m.Sums[i] {
			// Also in a full response: under load, a second comparison could see a change in flight
			// and transfer the unit needlessly.
			compared = append(compared, u)
			continue
		}
		if total > page || out.Split != nil {
			continue // the peer will ask again
		}
		all, whole := reader.registrations(u), u < naming.Partitions
		peerMayHaveMore = peerMayHaveMore || whole && m.Sums[i] != 0
		if whole && exceeds(all, page) {
			out.Split = new(u)
			continue
		}
		now := l.r.cfg.Clock.Now()
		for key, list := range all {
			for chunk := range chunks(list) {
				if size > messageSize {
					l.r.cfg.Send(l.peer.ID, InboxReplica, out)
					out = &actorpb.Known{Id: m.Id, Part: out.Part + 1, Sure: out.Sure, Time: out.Time}
					size = 0
				}
				service := actorpb.EncodeService(key, chunk, now)
				out.Services = append(out.Services, service)
				size, total = size+len(service), total+len(service)
			}
		}
		compared = append(compared, u)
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

// exchangeSoon starts an exchange now, or after the running one.
func (l *link) exchangeSoon() {
	l.mu.Lock()
	l.pull.due = true
	l.mu.Unlock()
	l.exchangeIfDue()
}

// exchangeIfDue starts an exchange that is due. It lets a running one end first: a restart would queue
// another digest on a link that is full.
func (l *link) exchangeIfDue() {
	l.mu.Lock()
	due := l.pull.due
	l.mu.Unlock()
	if due {
		l.compare(false)
	}
}

// receiveKnown records one part of a response, whose registrations have been merged already.
func (l *link) receiveKnown(m *actorpb.Known) {
	l.mu.Lock()
	if m.Id != l.pull.id && m.Id > l.pull.answered {
		// The peer is slow. Resending at the same pace would make each of its responses stale.
		l.pull.slack = min(l.pull.slack+timeouts.RetryInterval, timeouts.Request)
	}
	l.pull.answered = max(l.pull.answered, min(m.Id, l.pull.id))
	if m.Id == l.pull.id && m.Part > l.pull.part {
		l.pull.digest = nil
	}
	if m.Id != l.pull.id || m.Part != l.pull.part || len(l.pull.remaining) == 0 {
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
	l.pull.advance(m)
	if len(l.pull.remaining) > 0 {
		l.mu.Unlock()
		l.sendDigest()
		return
	}
	awaited := l.pull.until > 0
	l.pull.done, l.pull.until = true, 0
	l.mu.Unlock()
	l.r.exchanged(awaited)
	l.exchangeIfDue()
}

// advance applies the last part of a response.
func (p *pull) advance(m *actorpb.Known) {
	compared := make(map[unit]bool, len(m.Partitions))
	for _, u := range m.Partitions {
		compared[u] = true
	}
	if m.Split != nil && *m.Split < naming.Partitions {
		compared[*m.Split] = true
		p.remaining = append(p.remaining, slicesOf(*m.Split)...)
	}
	p.remaining = slices.DeleteFunc(p.remaining, func(u unit) bool { return compared[u] })
}

// resizePage adapts the next pages to the time that a response was in transit, even if it is stale.
func (l *link) resizePage(m *actorpb.Known, transit time.Duration) {
	size := 0
	for _, s := range m.Services {
		size += len(s)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pull.page = resize(l.pull.page, size, transit)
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
