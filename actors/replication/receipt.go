package replication

import "nactor/actors/actorpb"

// receipt says which changes of a peer are merged here. The zero receipt: none.
type receipt struct{ process, from, to uint64 }

// join adds changes that were merged before. False: there are others between them.
func (r *receipt) join(o receipt) bool {
	if r.process != o.process || o.from > r.to+1 || r.from > o.to+1 {
		return false
	}
	r.from, r.to = min(r.from, o.from), max(r.to, o.to)
	return true
}

// acknowledge answers changes that are merged here. When nobody waits for that, it is put off, so that
// one answer will do for many.
func (l *link) acknowledge(m *actorpb.Changes, newer [][]byte) {
	now := receipt{m.Process, m.From, m.To}
	putOff := m.Patient && len(newer) == 0
	l.mu.Lock()
	before := l.merged
	if before != (receipt{}) && now.join(before) {
		before = receipt{}
	}
	l.merged = receipt{}
	if putOff {
		l.merged = now
	}
	l.mu.Unlock()
	if before != (receipt{}) {
		l.r.acknowledge(l.peer.ID, before, nil)
	}
	if !putOff {
		l.r.acknowledge(l.peer.ID, now, newer)
	}
}

func (r *Replicator) acknowledge(to string, merged receipt, newer [][]byte) {
	r.cfg.Send(to, InboxMerged, &actorpb.Merged{Process: merged.process, From: merged.from, To: merged.to, Services: newer, Time: r.cfg.Time.Now()})
}

// acknowledgeAll sends the answers that were put off.
func (r *Replicator) acknowledgeAll() {
	owed := map[string]receipt{}
	r.mu.Lock()
	for id, l := range r.links {
		l.mu.Lock()
		if l.merged != (receipt{}) {
			owed[id], l.merged = l.merged, receipt{}
		}
		l.mu.Unlock()
	}
	r.mu.Unlock()
	for id, merged := range owed {
		r.acknowledge(id, merged, nil)
	}
}
