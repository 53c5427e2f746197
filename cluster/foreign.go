package cluster

import (
	"cmp"
	"maps"
	"slices"
)

// OriginalCluster is the [Member.Cluster] of every store that was never recovered.
const OriginalCluster = "original"

// Lineage is what a node's store knows about who shares its data. Gossip joins whatever has the
// cluster key, so the membership may include nodes of other stores.
type Lineage struct {
	Store  string                 // the store's id; "" if it knows none yet
	Knows  func(id string) bool   // whether a node is, or was, a member of the store
	Single bool                   // the store has one voter
	IsSeed func(addr string) bool // whether this node was told to join an address that is no voter's
}

// hasData reports whether a member has announced that it belongs to a store.
func (m *Member) hasData() bool { return m.Store != "" || m.Cluster != "" }

// storeName returns a name for the store of a member that has data.
func (m *Member) storeName() string { return cmp.Or(m.Store, m.Cluster) }

// foreignTest returns the test for members of another store than local's. It goes by store ids, and
// where a node has none, by whether the store knows it.
func (l *Lineage) foreignTest(local *Member, all map[string]*Member) func(*Member) bool {
	own := l.Store
	isNew := !l.Knows(local.ID) // it has yet to receive the log, and so knows no members
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if m := all[id]; l.Knows(id) {
			own = cmp.Or(own, m.Store)
		}
	}
	return func(m *Member) bool {
		switch {
		case m.ID == local.ID || !m.hasData():
			return false
		case m.Cluster != "" && local.Cluster != "" && m.Cluster != local.Cluster:
			return true
		case m.Store != "":
			return m.Store != own && !(isNew && own == "")
		}
		return !isNew && !l.Knows(m.ID)
	}
}

// storeGroup is the present nodes of one store.
type storeGroup struct {
	store   string
	first   *Member // a serving node, if there is one
	nodes   int
	named   int // see [Lineage.IsSeed]
	serving bool
	single  bool // see [Lineage.Single]; known only of this node's store
}

func (s *storeGroup) add(m *Member, named bool) {
	if s.first == nil || !s.serving && m.State == Ready {
		s.first = m
	}
	s.nodes++
	s.serving = s.serving || m.State == Ready
	if named {
		s.named++
	}
}

// compareAge orders the older store first. Names without a time of creation are shorter, and older.
func (s *storeGroup) compareAge(o *storeGroup) int {
	return cmp.Or(cmp.Compare(len(s.store), len(o.store)), cmp.Compare(s.store, o.store))
}

// yieldsTo reports whether the nodes of s stop serving, because they were meant to be part of o.
// Data is safe either way, so in doubt both stores keep serving. A store that came about by mistake
// is the younger one, and usually has a single node.
func (s *storeGroup) yieldsTo(o *storeGroup) bool {
	younger := s.compareAge(o) > 0
	switch {
	case s.serving && !o.serving:
		return false
	case s.nodes > 1:
		return younger && o.named > 1 && (o.named > s.nodes || !s.serving)
	case o.named == 0:
		// Such as a wiped seed: it joins only itself, but the clients of its cluster still call it.
		return younger && s.single && o.nodes > 1 && o.serving
	}
	return younger || o.nodes > 1 || o.serving && !s.serving
}

// comparePreference orders first the store that an empty node should join.
func (s *storeGroup) comparePreference(o *storeGroup) int {
	rank := map[bool]int{true: 1}
	return cmp.Or(o.named-s.named, rank[o.serving]-rank[s.serving], o.nodes-s.nodes, s.compareAge(o))
}

// storeGroups groups the present members by the name that storeOf returns, unless that is "". The
// preferred store comes first.
func (ms *Members) storeGroups(l *Lineage, storeOf func(*Member) string) []*storeGroup {
	byStore := map[string]*storeGroup{}
	for _, id := range slices.Sorted(maps.Keys(ms.byID)) {
		m := ms.byID[id]
		if store := storeOf(m); store != "" && m.Present() {
			byStore[store] = cmp.Or(byStore[store], &storeGroup{store: store})
			byStore[store].add(m, l.IsSeed(m.Addr()))
		}
	}
	return slices.SortedFunc(maps.Values(byStore), (*storeGroup).comparePreference)
}

// separateStores finds the members of other stores, forgets those that are down, and decides whether
// this node yields to one of these stores.
func (ms *Members) separateStores(local *Member, l *Lineage) {
	ms.foreign, ms.storePeer = map[string]bool{}, local
	isForeign := l.foreignTest(local, ms.byID)
	if l.Store == "" && !l.Knows(local.ID) { // an empty node picks one
		if stores := ms.storeGroups(l, func(m *Member) string { return m.Store }); len(stores) > 0 {
			ms.storePeer = stores[0].first
			isForeign = func(m *Member) bool { return m.Present() && m.Store != "" && m.Store != stores[0].store }
		}
	}
	own := &storeGroup{store: l.Store, single: l.Single}
	for id, m := range ms.byID {
		switch foreign := isForeign(m); {
		case foreign && m.Present():
			ms.foreign[id] = true
		case foreign:
			delete(ms.byID, id)
		case m.Present() && (m.hasData() || m == local):
			own.add(m, false)
		}
	}
	others := ms.storeGroups(l, func(m *Member) string {
		if ms.foreign[m.ID] && !m.removed {
			return m.storeName()
		}
		return ""
	})
	if i := slices.IndexFunc(others, own.yieldsTo); i >= 0 && l.Knows(local.ID) {
		ms.preferred, ms.listsPreferred = others[i].first, others[i].named > 0
	}
}

// Foreign reports whether a node holds the data of another store than this node.
func (ms *Members) Foreign(id string) bool { return ms.foreign[id] }

// Preferred returns a node of the other store that this node yields to, or nil. listed reports
// whether this node was told to join that store.
func (ms *Members) Preferred() (m *Member, listed bool) { return ms.preferred, ms.listsPreferred }

// foreignReason explains why a member is kept apart because of its store, or returns "".
func (ms *Members) foreignReason(m *Member) string {
	var other *Member
	switch {
	case ms.preferred == nil && ms.foreign[m.ID]:
		other = ms.storePeer
	case ms.preferred != nil && !ms.foreign[m.ID] && (m.hasData() || m.ID == ms.storePeer.ID):
		other = ms.preferred
	default:
		return ""
	}
	return m.Addr() + " holds the data of another cluster (id " + cmp.Or(m.storeName(), "none yet") + ") than " +
		other.Addr() + " (id " + cmp.Or(other.storeName(), "none yet") + "), and they cannot be merged. " +
		"Stop the nodes whose data you do not want, save it with nactor backup --home if needed, " +
		"and start them one at a time with --replace-node and the other cluster's member list or --join address"
}
