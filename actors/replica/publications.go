package replica

import (
	"slices"

	"nactor/internal/naming"
)

// withdrawal is the tombstone of a publication.
type withdrawal struct {
	*naming.Publication
	at naming.Instant
}

func (w withdrawal) registration() naming.Registration {
	r := w.Registration()
	r.RemovedAt = w.at
	return r
}

// publisher returns the connection ID of a publication, or "" for any other registration.
func publisher(r naming.Registration) string {
	if r.Publication == nil {
		return ""
	}
	return r.Publication.Client.ID
}

// Withdrawal returns the tombstone of a connection's publication, and whether there is one.
func (s *Views) Withdrawal(key naming.Key, connection string) (naming.Registration, bool) {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	if e := sh.entries[key]; e != nil {
		if w, ok := e.withdrawn[connection]; ok {
			return w.registration(), true
		}
	}
	return naming.Registration{}, false
}

// mergePublication merges a publication or its tombstone. One that is outdated gets nothing in
// [MergeResult.Newer]: a tombstone alone would reach the sender without whatever replaced it, so
// that is left to anti-entropy, which sends whole services.
func (m *merger) mergePublication(r naming.Registration) {
	p, e := r.Publication, m.entry
	listed := m.view.Publications.Find(p.Client.ID)
	known := listed
	if known == nil {
		known = e.withdrawn[p.Client.ID].Publication
	}
	lapsed := !p.Withdrawn() && m.views.leases.lapsed(p.Client.Node, m.now, r.SilentSince)
	switch {
	case !p.Supersedes(known):
		m.Diverged = m.Diverged || known.Supersedes(p)
		return
	case p.Withdrawn() && listed == nil && m.now.Since(r.RemovedAt) > tombstoneTTL:
		return
	case p.Withdrawn():
		m.addWithdrawal(withdrawal{p, r.RemovedAt})
	case lapsed:
		m.Diverged = true
		return
	default:
		delete(e.withdrawn, p.Client.ID)
	}
	m.Applied = append(m.Applied, r)
	m.replace(listed, p)
}

func (m *merger) addWithdrawal(w withdrawal) {
	e := m.entry
	if e.withdrawn == nil {
		e.withdrawn = map[string]withdrawal{}
	}
	for id := range e.withdrawn {
		if len(e.withdrawn) < maxTombstones {
			break
		}
		delete(e.withdrawn, id)
	}
	e.withdrawn[w.Client.ID] = w
}

// replace replaces the instances of old, which may be nil, with those of p.
func (m *merger) replace(old, p *naming.Publication) {
	if m.publications == nil {
		m.publications = append(make(naming.Publications, 0, len(m.view.Publications)+1), m.view.Publications...)
	}
	m.publications = m.publications.Put(p)
	if old != nil {
		for _, in := range old.Instances {
			m.sum -= checksum(in)
		}
		if m.drop = append(m.drop, old.Instances...); p.Withdrawn() {
			m.entry.emptiedAt = m.now
		}
	}
	for _, in := range p.Instances {
		m.sum += checksum(in)
		m.put = append(m.put, m.view.Overrides[in.Addr()].Apply(in))
	}
}

// withPublication returns the services that have a matching publication.
func (s *Views) withPublication(match func(*naming.Publication) bool) (keys []naming.Key) {
	for p := range naming.Partitions {
		for _, v := range s.Connected(p) {
			if slices.ContainsFunc(v.Publications, match) {
				keys = append(keys, v.Key)
			}
		}
	}
	return keys
}
