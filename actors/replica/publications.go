package replica

import (
	"cmp"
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

// publisher returns the client of a publication, or the zero value for any other registration.
func publisher(r naming.Registration) *naming.Client {
	if r.Publication == nil {
		return &noPublisher
	}
	return r.Publication.Client
}

var noPublisher naming.Client

// Withdrawal returns the tombstone of a connection's publication, and whether there is one.
func (s *Views) Withdrawal(key naming.Key, connection *naming.Client) (naming.Registration, bool) {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	if e := sh.entries[key]; e != nil {
		if i, ok := e.findWithdrawal(connection); ok {
			return e.withdrawn[i].registration(), true
		}
	}
	return naming.Registration{}, false
}

// mergePublication merges a publication or its tombstone. One that is outdated gets nothing in
// [MergeResult.Newer]: a tombstone alone would reach the sender without whatever replaced it, so
// that is left to anti-entropy, which sends whole services.
func (m *merger) mergePublication(r naming.Registration) {
	p, e := r.Publication, m.entry
	listed := m.view.Publications.Find(p.Client)
	known := listed
	i, withdrawn := e.findWithdrawal(p.Client)
	if withdrawn {
		known = e.withdrawn[i].Publication
	}
	lapsed := !p.Withdrawn() && m.views.leases.lapsed(p.Client.Node, m.now, r.SilentSince)
	switch {
	case !p.Supersedes(known):
		m.Diverged = m.Diverged || known.Supersedes(p)
		return
	case p.Withdrawn() && listed == nil && m.views.expired(r.RemovedAt, m.now):
		return
	case p.Withdrawn():
		m.addWithdrawal(withdrawal{p, r.RemovedAt})
	case lapsed:
		m.Diverged = true
		return
	case withdrawn:
		e.withdrawn = slices.Delete(e.withdrawn, i, i+1)
	}
	m.Applied = append(m.Applied, r)
	m.replace(listed, p)
}

func (e *entry) findWithdrawal(connection *naming.Client) (int, bool) {
	return slices.BinarySearchFunc(e.withdrawn, connection, func(w withdrawal, c *naming.Client) int { return w.Client.Compare(c) })
}

func (m *merger) addWithdrawal(w withdrawal) {
	e := m.entry
	if len(e.withdrawn) >= maxTombstones {
		oldest := slices.MinFunc(e.withdrawn, func(a, b withdrawal) int { return cmp.Compare(a.at, b.at) })
		i, _ := e.findWithdrawal(oldest.Client)
		e.withdrawn = slices.Delete(e.withdrawn, i, i+1)
	}
	if i, found := e.findWithdrawal(w.Client); found {
		e.withdrawn[i] = w
	} else {
		e.withdrawn = slices.Insert(e.withdrawn, i, w)
	}
}

// replace replaces the instances of old, which may be nil, with those of p.
func (m *merger) replace(old, p *naming.Publication) {
	if m.publications == nil {
		m.publications = append(make(naming.Publications, 0, len(m.view.Publications)+1), m.view.Publications...)
	}
	m.publications = m.publications.Put(p)
	if old == nil && !p.Withdrawn() || old != nil && !slices.EqualFunc(old.Instances, p.Instances, (*naming.Instance).Same) {
		m.visibleChange = true
	}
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
		m.put = append(m.put, m.view.OverrideAt(in.Addr()).Apply(in))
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
