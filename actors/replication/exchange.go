package replication

import (
	"hash/fnv"
	"slices"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/internal/naming"
)

// pull is what this node asks a peer for: all that it knows of the partitions whose sums differ.
type pull struct {
	id    uint64
	left  []uint32       // partitions that were not compared yet; none: nothing is asked for
	part  uint32         // of the answer that is expected next
	sent  naming.Instant // when the digest was sent, or the last part came
	until naming.Instant // this node does not judge silence before the answer, or then
	done  bool           // the peer has told all that it knew when it was asked
	back  bool           // the peer has asked first
}

// exchange asks the peer for what this node lacks. until is for how long it does not judge the
// silence of instances before the answer has come; 0: it does.
func (l *link) exchange(until naming.Instant, back bool) {
	l.mu.Lock()
	p := &l.pull
	p.left, p.back = make([]uint32, naming.Partitions), back
	// The peers are asked in different orders, so that a node that lacks everything gets a part
	// from each.
	offset := salt(l.peer.ID)
	for i := range p.left {
		p.left[i] = (uint32(i) + offset) % naming.Partitions
	}
	if until > 0 {
		p.until, p.done = until, false
	}
	l.mu.Unlock()
	l.sendDigest()
}

// salt tells the links to different nodes apart.
func salt(id string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(id)) // never fails
	return h.Sum32()
}

// sendDigest sends the digest of the partitions that are left.
func (l *link) sendDigest() {
	l.mu.Lock()
	l.pull.id = l.r.ids.Add(1)
	l.pull.part, l.pull.sent = 0, l.r.cfg.Clock.Now()
	m := &actorpb.Digest{Id: l.pull.id, Partitions: l.pull.left, Back: l.pull.back, Time: l.r.cfg.Time.Now()}
	l.mu.Unlock()
	for _, p := range m.Partitions {
		m.Sums = append(m.Sums, l.r.cfg.Views.Sum(int(p)))
	}
	l.r.cfg.Send(l.peer.ID, InboxReplica, m)
}

// repeatDigest repeats a digest that was not answered.
func (l *link) repeatDigest(now naming.Instant) {
	l.mu.Lock()
	late := len(l.pull.left) > 0 && now.Since(l.pull.sent) >= clock.Repeat
	l.mu.Unlock()
	if late {
		l.sendDigest()
	}
}

// takeDigest takes the peer's digest. It is answered by the link's own goroutine: only the latest counts.
// A duplicate is ignored: its answer would be split differently, and the peer could mix the parts of both.
func (l *link) takeDigest(m *actorpb.Digest) {
	l.mu.Lock()
	if m.Id != l.digestID {
		l.digest, l.digestID = m, m.Id
	}
	l.mu.Unlock()
	l.wake.Send()
}

// answerDigest answers a digest. It reports false when there is none.
func (l *link) answerDigest() bool {
	l.mu.Lock()
	m := l.digest
	l.digest = nil
	l.mu.Unlock()
	if m == nil {
		return false
	}
	out := &actorpb.Known{Id: m.Id, Sure: !l.r.exchanging(l.r.cfg.Clock.Now()), Time: l.r.cfg.Time.Now()}
	size, total, lacks := 0, 0, false
	var compared []uint32
	for i, p := range m.Partitions {
		if p >= naming.Partitions || i >= len(m.Sums) {
			continue
		}
		if l.r.cfg.Views.Sum(int(p)) != m.Sums[i] {
			if total > messageSize {
				// The answer is full, and the peer will ask again for this partition. Equal ones behind it still count as
				// compared: under load a second look could find a change on its way, and have them sent.
				continue
			}
			lacks = lacks || m.Sums[i] != 0
			now := l.r.cfg.Clock.Now()
			for key, all := range l.r.cfg.Views.Known(int(p)) {
				for some := range slices.Chunk(all, registrationsAtOnce) {
					service := actorpb.EncodeService(key, some, now)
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
	if lacks && !m.Back {
		l.compare(true)
	}
	return true
}

// compare asks the peer for what this node lacks, unless it is being asked.
func (l *link) compare(back bool) {
	l.mu.Lock()
	asked := len(l.pull.left) > 0
	l.mu.Unlock()
	if !asked {
		l.exchange(0, back)
	}
}

// takeKnown takes note of an answer, whose registrations have been merged.
func (l *link) takeKnown(m *actorpb.Known) {
	l.mu.Lock()
	if m.Id != l.pull.id || m.Part != l.pull.part || len(l.pull.left) == 0 {
		l.mu.Unlock()
		return // to an earlier digest, or a part is missing: the digest is repeated
	}
	l.pull.part++
	l.pull.sent = l.r.cfg.Clock.Now()
	if !m.Last {
		l.mu.Unlock()
		return
	}
	compared := make(map[uint32]bool, len(m.Partitions))
	for _, p := range m.Partitions {
		compared[p] = true
	}
	var left []uint32
	for _, p := range l.pull.left {
		if !compared[p] {
			left = append(left, p)
		}
	}
	l.pull.left = left
	if len(left) > 0 {
		l.mu.Unlock()
		l.sendDigest()
		return
	}
	awaited := l.pull.until > 0
	l.pull.done, l.pull.until = true, 0
	l.mu.Unlock()
	l.r.exchanged(awaited)
}

// learning reports whether this node still waits for what the peer knows, and so must not judge silence.
func (l *link) learning(now naming.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pull.until > now
}

// told reports whether the peer has told all that it knew at some time since this link began.
func (l *link) told() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pull.done
}
