package replica

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Source says where registrations come from, and so which verdicts on health count. Greater
// versions always do.
type Source uint8

// The sources.
const (
	// FromReplica: another node, which does not own the service. Its verdicts do not count.
	FromReplica Source = iota
	// FromNewOwner: the owner of the service, which is still learning what others know. Its later
	// verdict counts if it is a better one.
	FromNewOwner
	// FromOwner: the owner of the service. Its later verdict counts.
	FromOwner
	// AtOwner: another node, and this one is the owner. This node repeats its own verdict.
	AtOwner
	// AtNewOwner: the same, while this owner is learning what others know. The better verdict
	// counts: somebody has seen the instance alive.
	AtNewOwner
)

// Merged is what came of a merge.
type Merged struct {
	Taken []naming.Registration // what is held now and was not before
	Newer []naming.Registration // what is held of instances that the sender is behind with
	// Open: something does not count yet. The owner is still learning what others know, or the store has not told
	// of the instance.
	Open bool
}

// remember is for how long a node knows that an instance has ended: as long as somebody else may
// still list it, and hand it back. Then it would have expired there too.
const remember = 2 * naming.DefaultDeleteTimeout

// maxEnded bounds how many such instances of one service are known; the oldest are forgotten. It is more
// than large services have: all instances of one may be deregistered within a minute.
const maxEnded = 16384

// Merge brings what a node says of a service's instances into what is known here. It does not
// matter in which order things are merged, nor how often. It takes over what it is given. date returns
// a cluster time that is later than all that this node has seen.
func (s *Views) Merge(key naming.Key, all []naming.Registration, from Source, date func() uint64) Merged {
	sh := s.shard(key)
	sh.Lock()
	all = latest(all, sh.serves())
	m := merging{entry: sh.entry(key), structure: sh.serves(), now: s.now()}
	m.Taken = all[:0] // what was looked at makes room
	if m.view = m.entry.view; m.view == nil {
		m.view = &naming.View{Key: key, Structure: m.structure}
	}
	for _, r := range all {
		m.merge(r, from, date)
	}
	if m.removed && m.entry.emptied != 0 {
		m.entry.emptied, m.news = 0, true
		m.Taken = append(slices.Clip(m.Taken), naming.Registration{Health: naming.Expired})
	}
	told := false
	if len(m.put)+len(m.drop) > 0 || m.news {
		next := m.view
		if m.entry.view != nil {
			next = shallow(m.view)
		}
		next.Instances = splice(m.view.Instances, m.put, m.drop)
		sh.sum += m.sum
		told = s.show(key, sh, m.entry, next, m.news)
	} else {
		sh.tidy(key, m.entry)
	}
	sh.Unlock()
	if told {
		s.onChange(Notice{Key: key})
	}
	return m.Merged
}

// latest returns of each instance the registration that counts, in the order of views.
func latest(all []naming.Registration, structure naming.Structure) []naming.Registration {
	if len(all) < 2 {
		return all
	}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b naming.Registration) int {
		c := cmp.Or(compareHosts(a.Addr, b.Addr), compareKinds(a.Ephemeral, b.Ephemeral))
		if c == 0 && (structure == naming.V1 || !a.Ephemeral) {
			c = strings.Compare(a.Cluster, b.Cluster)
		}
		return cmp.Or(c, b.Version.Compare(a.Version), cmp.Compare(b.Judged, a.Judged))
	})
	return slices.CompactFunc(all, func(a, b naming.Registration) bool {
		return a.Ephemeral == b.Ephemeral && (a.Ephemeral && structure.SameInstance(a.Addr, b.Addr) || a.Addr == b.Addr)
	})
}

func compareHosts(a, b naming.Addr) int {
	return cmp.Or(strings.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port))
}

func compareKinds(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// merging is a merge under way.
type merging struct {
	Merged
	entry     *entry
	view      *naming.View
	structure naming.Structure
	now       naming.Instant

	put, drop []*naming.Instance
	sum       uint64 // difference
	removed   bool   // the owner has ended the service
	news      bool   // readers can tell
}

// merge merges one registration.
func (m *merging) merge(r naming.Registration, from Source, date func() uint64) {
	if r.Addr == (naming.Addr{}) {
		m.removed = true
		return
	}
	if r.Health == naming.Expired && m.now.Since(r.Ended) > remember {
		return
	}
	listed, held, known := m.held(r)
	if !r.Ephemeral && listed == nil {
		m.Open = r.Judged != 0 // or it is gone there
		return
	}
	switch c := r.Version.Compare(held.Version); {
	case c > 0 && m.outlives(listed, r):
		// Just above the expired version, so that any later deregistration still wins.
		held.Version, held.Judged = naming.Version{Time: r.Version.Time + 1, Node: r.Version.Node}, date()
		r, m.Newer = held, append(m.Newer, held)
	case !known || c > 0:
	case c < 0:
		m.Newer = append(m.Newer, held)
		return
	// From here on the versions are equal, and only the verdicts may differ.
	case r.Judged == held.Judged && r.Health == held.Health:
		return
	case from == FromReplica:
		return
	case from == FromOwner || from == FromNewOwner:
		if r.Judged < held.Judged {
			return
		}
		if from == FromNewOwner && r.Health >= held.Health {
			m.Open = true
			return
		}
	// From here on this node is the owner. What it believes gets a new date if the sender's is later, so
	// that it wins everywhere.
	case from == AtNewOwner && r.Health < held.Health:
		r.Judged = date()
	case r.Judged < held.Judged:
		m.Newer = append(m.Newer, held)
		return
	default:
		r = held
		r.Judged = date()
	}
	m.take(listed, r)
}

// outlives reports whether a listed instance still sends heartbeats although a later registration
// of it has expired. During a partition a client may register on one side and go on with the other.
func (m *merging) outlives(listed *naming.Instance, r naming.Registration) bool {
	if r.Health != naming.Expired || r.Deregistered() || listed == nil || listed.Client != nil || listed.Clock == nil {
		return false
	}
	heard := listed.Clock.Heard()
	return heard != 0 && m.now.Since(heard) < naming.DeleteTimeout(listed.Metadata)
}

// held returns what is known of the instance that r is about, and the instance if it is listed.
func (m *merging) held(r naming.Registration) (*naming.Instance, naming.Registration, bool) {
	if in := find(m.view.Instances, m.structure, r); in != nil {
		return in, in.Registration(), true
	}
	if i := m.entry.find(m.structure, r); i >= 0 {
		return nil, m.entry.ended[i], true
	}
	return nil, naming.Registration{}, false
}

// find returns the listed instance that r is about, or nil. The one in its cluster comes first: a view may
// still be one of 1.x.
func find(all []*naming.Instance, structure naming.Structure, r naming.Registration) (found *naming.Instance) {
	for _, in := range naming.AtHost(all, r.IP, r.Port) {
		switch {
		case in.Ephemeral != r.Ephemeral:
		case in.Cluster == r.Cluster:
			return in
		case r.Ephemeral && structure.SameInstance(in.Addr(), r.Addr):
			found = in
		}
	}
	return found
}

// find returns the place of an instance that has ended, or -1.
func (e *entry) find(structure naming.Structure, r naming.Registration) int {
	i, _ := slices.BinarySearchFunc(e.ended, r.Addr, func(o naming.Registration, a naming.Addr) int { return compareHosts(o.Addr, a) })
	for ; i < len(e.ended) && compareHosts(e.ended[i].Addr, r.Addr) == 0; i++ {
		if structure.SameInstance(e.ended[i].Addr, r.Addr) {
			return i
		}
	}
	return -1
}

// take makes r what is known of its instance.
func (m *merging) take(listed *naming.Instance, r naming.Registration) {
	m.Taken = append(m.Taken, r)
	if i := m.entry.find(m.structure, r); i >= 0 && r.Ephemeral {
		m.entry.ended = slices.Delete(m.entry.ended, i, i+1)
	}
	if listed != nil {
		m.sum -= sum(listed)
	}
	if r.Health == naming.Expired {
		m.end(listed, r)
		return
	}
	in := m.instance(listed, r)
	m.sum += sum(in)
	m.news = m.news || listed == nil || !listed.Same(in)
	if listed != nil && listed.Cluster != in.Cluster {
		m.drop = append(m.drop, listed)
	}
	m.put = append(m.put, in)
}

// end takes an instance off the list.
func (m *merging) end(listed *naming.Instance, r naming.Registration) {
	e := m.entry
	if listed != nil {
		m.drop = append(m.drop, listed)
		m.news = true
		e.emptied = m.now
	}
	if len(e.ended) >= maxEnded {
		oldest := 0
		for i := range e.ended {
			if e.ended[i].Ended < e.ended[oldest].Ended {
				oldest = i
			}
		}
		e.ended = slices.Delete(e.ended, oldest, oldest+1)
	}
	i, _ := slices.BinarySearchFunc(e.ended, r.Addr, func(o naming.Registration, a naming.Addr) int { return compareHosts(o.Addr, a) })
	e.ended = slices.Insert(e.ended, i, r)
}

// instance returns a registration as readers are shown it: under the operator's overlay.
func (m *merging) instance(listed *naming.Instance, r naming.Registration) *naming.Instance {
	base := r.Instance
	if base == nil { // only a verdict
		base = listed.Base()
	}
	shown := m.view.Overlays[r.Addr].Cover(base)
	healthy, clock := r.Health == naming.Healthy, shown.Clock
	if listed != nil && (listed.Client == nil) == (shown.Client == nil) {
		clock = listed.Clock // the grain reads it, and may not have seen this registration yet
	}
	if shown.Healthy == healthy && shown.Version == r.Version && shown.Judged == r.Judged && shown.Clock == clock {
		return shown
	}
	in := *shown
	in.Healthy, in.Version, in.Judged, in.Clock = healthy, r.Version, r.Judged, clock
	return &in
}

// shallow returns a copy of a view without its renderings and instances.
func shallow(v *naming.View) *naming.View {
	return &naming.View{Key: v.Key, Structure: v.Structure, Meta: v.Meta, Overlays: v.Overlays, Surplus: v.Surplus}
}

// splice returns the instances of old without those to drop and with those to put, which replace
// the ones at their address. All are sorted.
func splice(old, put, drop []*naming.Instance) []*naming.Instance {
	slices.SortFunc(put, (*naming.Instance).Compare)
	slices.SortFunc(drop, (*naming.Instance).Compare)
	if len(old) == 0 {
		return put
	}
	out := make([]*naming.Instance, 0, max(0, len(old)+len(put)-len(drop)))
	for len(put)+len(drop) > 0 {
		next := len(old) // up to where nothing changes
		for _, change := range [][]*naming.Instance{put, drop} {
			if len(change) > 0 {
				i, _ := slices.BinarySearchFunc(old[:next], change[0], (*naming.Instance).Compare)
				next = i
			}
		}
		out, old = append(out, old[:next]...), old[next:]
		switch {
		case len(drop) > 0 && (len(put) == 0 || drop[0].Compare(put[0]) <= 0):
			if len(old) > 0 && old[0].Compare(drop[0]) == 0 {
				old = old[1:]
			}
			drop = drop[1:]
		default:
			if len(old) > 0 && old[0].Compare(put[0]) == 0 {
				old = old[1:]
			}
			out, put = append(out, put[0]), put[1:]
		}
	}
	return append(out, old...)
}

// Forget lets go of what is remembered of ended instances and of empty services that their owner
// has not ended, which it does after empty. To be called every few seconds.
func (s *Views) Forget(empty time.Duration) {
	now := s.now()
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.expiring {
			e.ended = slices.DeleteFunc(e.ended, func(r naming.Registration) bool { return now.Since(r.Ended) > remember })
			if e.emptied != 0 && now.Since(e.emptied) > empty+remember {
				e.emptied = 0
				if v := e.view; v != nil && len(v.Instances) == 0 {
					s.show(key, sh, e, shallow(v), true)
				}
			}
			sh.tidy(key, e)
		}
		sh.Unlock()
	}
}

// Clear forgets all that was learned from other nodes. What is in the store stays.
func (s *Views) Clear() {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.entries {
			e.ended, e.emptied = nil, 0
			if v := e.view; v != nil {
				next := shallow(v)
				for _, in := range v.Instances {
					if in.Ephemeral {
						sh.sum -= sum(in)
					} else {
						next.Instances = append(next.Instances, in)
					}
				}
				s.show(key, sh, e, next, true)
			} else {
				sh.tidy(key, e)
			}
		}
		sh.Unlock()
	}
}
