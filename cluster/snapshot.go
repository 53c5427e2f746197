package cluster

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"
)

const debounce = 30 * time.Millisecond

// Members returns the current membership snapshot.
func (m *Membership) Members() *Members { return m.current.Load() }

// Refresh rebuilds the snapshot soon, because the lineage may have changed.
func (m *Membership) Refresh() { m.wake.Send() }

// Conflict returns another live process that has this node's id, or nil.
func (m *Membership) Conflict() *Member { return m.conflict.Load() }

// MayBeCopy reports whether an earlier process with this node's id is running, or this node has
// not yet been able to ask the others.
func (m *Membership) MayBeCopy() bool {
	ms := m.Members()
	return ms.Duplicate() != nil || len(ms.All()) == 1 && !m.alone.Load()
}

// drainEvents consumes serf's events promptly, because a slow reader would block serf.
func (m *Membership) drainEvents() {
	for {
		select {
		case <-m.events:
			m.wake.Send()
		case <-m.serf.ShutdownCh():
			return
		}
	}
}

// rebuildLoop rebuilds the membership snapshot after each change.
func (m *Membership) rebuildLoop() {
	for {
		select {
		case <-m.wake:
			// Coalesce changes that arrive together, because every new ring moves services.
			select {
			case <-time.After(debounce):
			case <-m.ctx.Done():
				return
			}
			m.rebuild()
		case <-m.ctx.Done():
			return
		}
	}
}

func (m *Membership) rebuild() {
	now, known := time.Now(), m.current.Load()
	m.mu.Lock()
	var all []*Member
	var conflict *Member
	for _, s := range m.serf.Members() {
		member, ok := parseMember(s.Name, s.Tags)
		if !ok {
			continue
		}
		switch {
		case hasLeft(&s, member):
			member.Status = Left
		case s.Status == serf.StatusFailed, s.Status == serf.StatusNone:
			member.Status = Failed
			delete(m.unresponsive, s.Name) // if it comes back, it gets a new link
		case m.suspects[s.Name] == refusing, m.unresponsive[s.Name]:
			member.Status = Suspect
		default:
			member.Status = Alive // includes a leaving member, which still responds
		}
		if m.cfg.Removed != nil && m.cfg.Removed(member.ID) {
			member.State, member.removed = Joining, true
		}
		member.LastSeen = lastSeen(known, member, now)
		if s.Name == m.self.Process {
			self := m.self
			self.Status, self.LastSeen = Alive, now
			member = &self
		} else if member.ID == m.self.ID && member.Status == Alive && member.Addr() != m.self.Addr() {
			conflict = member
		} else if member.ID == m.self.ID {
			continue // an earlier run of this node
		}
		ip, _ := netip.AddrFromSlice(s.Addr)
		member.IP = ip.Unmap()
		all = append(all, member)
	}
	responded := maps.Clone(m.responded)
	m.mu.Unlock()
	m.conflict.Store(conflict)
	var lineage *Lineage
	if m.cfg.Lineage != nil {
		lineage = m.cfg.Lineage()
	}
	next := newMembers(all, m.self.ID, lineage)
	next.responded = responded
	if self := next.Find(m.self.ID); self != nil && self.Process != m.self.Process {
		next.duplicate = self
	}
	old := m.current.Swap(next)
	if old != nil && old.equal(next) {
		return
	}
	m.logChanges(old, next)
	if m.cfg.Changed != nil {
		m.cfg.Changed(next)
	}
}

// hasLeft reports whether a process has stopped on purpose. Serf alone cannot tell: it ignores a leave
// that a full state sync overtakes, and then takes the process for failed.
func hasLeft(s *serf.Member, m *Member) bool {
	return s.Status == serf.StatusLeft || s.Status == serf.StatusFailed && m.State == Leaving
}

// lastSeen returns when a member was last known to be alive.
func lastSeen(known *Members, member *Member, now time.Time) time.Time {
	if member.Status == Alive {
		return now
	}
	if known == nil {
		return time.Time{}
	}
	before := known.Find(member.ID)
	switch {
	case before == nil || before.Process != member.Process:
		return time.Time{}
	case before.Status == Alive:
		return now
	}
	return before.LastSeen
}

// logChanges logs the members whose status or state has changed.
func (m *Membership) logChanges(old, next *Members) {
	for _, now := range next.list {
		var before *Member
		if old != nil {
			before = old.Find(now.ID)
		}
		if now.ID == m.cfg.Self.ID || before != nil && before.Status == now.Status && before.State == now.State {
			continue
		}
		m.cfg.Logger.Info("member changed", "node", now.Addr(), "status", now.Status, "state", now.State,
			"version", now.Version, "id", now.ID)
		if now.Status == Incompatible {
			m.cfg.Logger.Warn("incompatible node cannot be in the same cluster as this node",
				"node", now.Addr(), "reason", cmp.Or(next.Incompatibility(now.ID), next.Incompatibility(m.cfg.Self.ID)))
		}
	}
}

// equal reports whether two snapshots have the same processes, statuses and tags.
func (ms *Members) equal(o *Members) bool {
	return slices.EqualFunc(ms.list, o.list, func(a, b *Member) bool {
		return a.Process == b.Process && a.Status == b.Status && equalTags(a.tags(), b.tags())
	})
}
