package replication

import "nactor/actors/actorpb"

// pendingAck is a range of a peer's changes that this node has merged, and has to acknowledge. The
// zero value is empty.
type pendingAck struct{ process, from, to uint64 }

// join extends r by o. It returns false if the two are not contiguous.
func (r *pendingAck) join(o pendingAck) bool {
	if r.process != o.process || o.from > r.to+1 || r.from > o.to+1 {
		return false
	}
	r.from, r.to = min(r.from, o.from), max(r.to, o.to)
	return true
}

// acknowledge acknowledges merged changes. If no caller waits for that, it is delayed, so that one
// acknowledgement covers many messages.
func (l *link) acknowledge(m *actorpb.Changes, newer [][]byte) {
	current := pendingAck{m.Process, m.From, m.To}
	delay := m.Patient && len(newer) == 0
	l.mu.Lock()
	l.peerProcess = m.Process
	before := l.merged
	if before != (pendingAck{}) && current.join(before) {
		before = pendingAck{}
	}
	l.merged = pendingAck{}
	if delay {
		l.merged = current
	}
	l.mu.Unlock()
	if before != (pendingAck{}) {
		l.r.acknowledge(l.peer.ID, before, nil)
	}
	if !delay {
		l.r.acknowledge(l.peer.ID, current, newer)
	}
}

func (r *Replicator) acknowledge(to string, merged pendingAck, newer [][]byte) {
	r.cfg.Send(to, InboxMerged, &actorpb.Merged{
		Process: merged.process, From: merged.from, To: merged.to, Services: newer, Time: r.cfg.Time.Now(),
	})
}

// acknowledgeAll sends the delayed acknowledgements.
func (r *Replicator) acknowledgeAll() {
	pending := map[string]pendingAck{}
	r.mu.Lock()
	for id, l := range r.links {
		l.mu.Lock()
		if l.merged != (pendingAck{}) {
			pending[id], l.merged = l.merged, pendingAck{}
		}
		l.mu.Unlock()
	}
	r.mu.Unlock()
	for id, merged := range pending {
		r.acknowledge(id, merged, nil)
	}
}
