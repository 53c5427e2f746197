package replica

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Source says where registrations come from, which decides whose health state wins between equal
// versions. Between different ones, see [Views.Merge].
type Source uint8

// The sources.
const (
	// FromReplica is a node that does not own the service. Its health state is ignored.
	FromReplica Source = iota
	// FromNewOwner is the service's owner while it is still syncing. Its health state wins if it is
	// both later and better.
	FromNewOwner
	// FromOwner is the service's owner. Its health state wins if it is later.
	FromOwner
	// AtOwner means that this node is the owner, and the registrations come from another node. This
	// node reasserts its own health state.
	AtOwner
	// AtNewOwner is like AtOwner, while this node is still syncing. A healthy state wins,
	// because some node has seen the instance alive.
	AtNewOwner
)

// MergeResult is the outcome of a merge.
type MergeResult struct {
	Applied []naming.Registration // registrations that changed the replica
	Newer   []naming.Registration // local registrations that are newer than the sender's
	// Unresolved means that something could not be applied yet: the owner is still syncing, or the
	// store has not delivered the instance.
	Unresolved bool
	// Diverged means that a publication was not applied as it was given.
	Diverged bool
}

// tombstoneTTL is how long a tombstone is kept: as long as another node may still list the instance
// and replicate it back. After that it would have expired there too.
const tombstoneTTL = 2 * naming.DefaultDeleteTimeout

// maxTombstoneAge bounds the memory that [Views.HoldTombstones] can take.
const maxTombstoneAge = 10 * time.Minute

// HoldTombstones restarts the lifetime of all tombstones, because a message that they supersede may be
// in transit.
func (s *Views) HoldTombstones() { s.heldAt.Store(int64(s.now())) }

// expired reports whether a tombstone's lifetime is over.
func (s *Views) expired(removedAt, now naming.Instant) bool {
	age, held := now.Since(removedAt), naming.Instant(s.heldAt.Load())
	return age > maxTombstoneAge || age > tombstoneTTL && (held == 0 || now.Since(held) > tombstoneTTL)
}

// maxTombstones limits the tombstones of one service; the oldest are dropped. It exceeds the size
// of a large service, all of whose instances may deregister within a minute.
const maxTombstones = 16384

// Merge merges registrations of a service into the replica, and takes ownership of all. timestamp
// must return a cluster time later than any that this node has seen.
//
// The greater version of an instance wins, in any order and from any source, except that a timeout
// loses in the three cases of exceptions.go. (Whether 2.0 takes two clusters for one instance depends
// on what it knows of twins; see [identity].) Between equal versions the [Source] decides, and the
// owner's health states win by their timestamps, in any order. Merging a registration again changes
// nothing.
func (s *Views) Merge(key naming.Key, all []naming.Registration, from Source, timestamp func() uint64) MergeResult {
	m := s.begin(key)
	all = m.latest(all)
	m.Applied = all[:0] // filter in place
	for _, r := range all {
		if r.Publication != nil {
			m.mergePublication(r)
		} else {
			m.merge(r, from, timestamp)
		}
	}
	if m.removed && m.entry.emptiedAt != 0 {
		m.entry.emptiedAt, m.visibleChange = 0, true
		m.Applied = append(slices.Clip(m.Applied), naming.Registration{Health: naming.Expired})
	}
	m.commit()
	return m.MergeResult
}

// begin locks the shard of a service for a change, until [merger.commit].
func (s *Views) begin(key naming.Key) merger {
	sh := s.shard(key)
	sh.Lock()
	m := merger{views: s, shard: sh, entry: sh.entry(key), model: sh.servingModel(), now: s.now()}
	m.view = m.entry.view
	if m.view == nil {
		m.view = &naming.View{Key: key, DataModel: m.model}
	}
	return m
}

// commit publishes all changes as one view, and unlocks the shard.
func (m *merger) commit() {
	s, sh, key := m.views, m.shard, m.view.Key
	notify := false
	if len(m.put)+len(m.drop) > 0 || m.visibleChange {
		next, before, shared := m.view, m.view.Instances, m.view.SharesHost()
		if m.entry.view != nil {
			next = shallowCopy(m.view)
		}
		if m.publications != nil {
			next.Publications = m.publications
		}
		setInstances(next, m.view, m.put, m.drop)
		if shared || next.SharesHost() { // the change may be to a hidden instance, or reveal one
			m.visibleChange = m.removed || !slices.EqualFunc(before, next.Instances, (*naming.Instance).Same)
		}
		sh.sum += m.sum
		if slices.ContainsFunc(m.put, func(in *naming.Instance) bool { return in.Client != nil }) {
			sh.markConnected(m.entry)
		}
		notify = s.publish(key, sh, m.entry, next, m.visibleChange)
	} else {
		sh.reindex(key, m.entry)
	}
	sh.Unlock()
	if notify {
		s.onChange(Notice{Key: key})
	}
}

// setInstances gives next the instances of old, without drop and with put.
func setInstances(next, old *naming.View, put, drop []*naming.Instance) {
	all := splice(old.All(), put, drop)
	shared := func(in *naming.Instance) bool { return len(naming.AtHost(all, in.IP, in.Port)) > 1 }
	if old.SharesHost() || slices.ContainsFunc(put, shared) {
		next.SetInstances(all)
	} else {
		next.Instances = all // spares a large service the scan
	}
}

// In 2.0 a registration replaces the older one at its ip:port, whatever their clusters. That would
// delete twins, so an ip:port that has any, at the sender or here, is merged cluster by cluster, as
// in 1.x. The owner then ends each twin with a tombstone of its own.

// identity returns the data model that decides which instance a registration is about.
func identity(serving naming.DataModel, r naming.Registration) naming.DataModel {
	if r.Twin || !r.Ephemeral {
		return naming.V1
	}
	return serving
}

// latest returns the winning registration of each publication, and of each instance in view order.
func (m *merger) latest(all []naming.Registration) []naming.Registration {
	all = m.markTwins(all)
	if len(all) < 2 {
		return all
	}
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b naming.Registration) int {
		if a.Publication != nil || b.Publication != nil {
			return cmp.Or(publisher(a).Compare(publisher(b)), b.Version.Compare(a.Version), cmp.Compare(b.Health, a.Health))
		}
		return cmp.Or(m.compareInstances(a, b), b.Version.Compare(a.Version), cmp.Compare(b.HealthTime, a.HealthTime))
	})
	return slices.CompactFunc(all, func(a, b naming.Registration) bool {
		return publisher(a).Same(publisher(b)) && m.compareInstances(a, b) == 0
	})
}

// markTwins sets Twin in all registrations of an ip:port that has twins. A tombstone without the flag
// ends the whole ip:port, so it is repeated for each twin.
func (m *merger) markTwins(all []naming.Registration) []naming.Registration {
	var marked map[naming.Addr]bool // without the cluster
	for _, r := range all {
		if !m.showsTwins(r) {
			continue
		}
		if marked == nil {
			marked = map[naming.Addr]bool{}
		}
		marked[naming.Addr{IP: r.IP, Port: r.Port}] = true
		if r.Health != naming.Expired || identity(m.model, r) == naming.V1 {
			continue
		}
		for _, in := range naming.AtHost(m.view.All(), r.IP, r.Port) {
			if in.Ephemeral && !in.Published() {
				r.Cluster = in.Cluster
				all = append(slices.Clip(all), r)
			}
		}
	}
	for i := 0; marked != nil && i < len(all); i++ {
		all[i].Twin = all[i].Twin || all[i].Ephemeral && marked[naming.Addr{IP: all[i].IP, Port: all[i].Port}]
	}
	return all
}

// showsTwins reports whether the ip:port of a registration has twins, here or at its sender. The old
// tombstone of a twin is no sign of that: the instance that outlived it may move like any other.
func (m *merger) showsTwins(r naming.Registration) bool {
	if !r.Twin && (!r.Ephemeral || !m.view.SharesHost()) {
		return false
	}
	local := naming.V2.Lookup(m.view.All(), r.Addr, true)
	endsLocal := local != nil && local.Cluster == r.Cluster && r.Version.Compare(local.Version) >= 0
	return r.Twin && (r.Health != naming.Expired || endsLocal) || local != nil && naming.HasTwin(m.view.All(), local.Addr(), true)
}

// compareInstances orders registrations by the instance that they are about.
func (m *merger) compareInstances(a, b naming.Registration) int {
	c := cmp.Or(compareHosts(a.Addr, b.Addr), compareKinds(a.Ephemeral, b.Ephemeral), cmp.Compare(identity(m.model, a), identity(m.model, b)))
	if c == 0 && identity(m.model, a) == naming.V1 {
		return strings.Compare(a.Cluster, b.Cluster)
	}
	return c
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

// merger holds the state of one merge.
type merger struct {
	MergeResult
	shard *shard
	entry *entry
	view  *naming.View
	model naming.DataModel
	now   naming.Instant
	views *Views

	publications  naming.Publications // nil until they change
	put, drop     []*naming.Instance
	sum           uint64 // change to the partition's checksum
	removed       bool   // the owner has removed the service
	visibleChange bool   // readers can see a difference
}

// merge merges one registration.
func (m *merger) merge(r naming.Registration, from Source, timestamp func() uint64) {
	if r.Addr == (naming.Addr{}) {
		m.removed = true
		return
	}
	if r.Health == naming.Expired && m.views.expired(r.RemovedAt, m.now) {
		return
	}
	listed, current, known := m.lookup(r)
	if !r.Ephemeral && listed == nil {
		m.Unresolved = r.HealthTime != 0 // otherwise the sender does not have it either
		return
	}
	if !r.Ephemeral && m.mergeHealth(listed, r, from, timestamp) {
		return
	}
	m.mergeSilence(listed, r)
	switch c := r.Version.Compare(current.Version); {
	case c > 0 && m.stillBeating(listed, r):
		// The version is just above the expired one, so that any later deregistration still wins.
		current.Version, current.HealthTime = r.Version.Next(), timestamp()
		r, m.Newer = current, append(m.Newer, current)
	case c > 0 && listed != nil && unconfirmedTimeout(current, r, from):
		if r.Instance == nil && from < AtOwner {
			m.Unresolved = true
			return
		}
		if r.Instance != nil {
			r.Health, r.HealthTime, r.SilentSince = naming.Healthy, r.Version.Time, 0
		}
		if r.Instance != nil && from >= AtOwner {
			r.HealthTime = timestamp()
		}
	case c < 0 && aliveElsewhere(current, r, from):
		r.Version, r.HealthTime = current.Version.Next(), timestamp()
		r.Instance = cmp.Or(current.Instance, r.Instance)
	case !known || c > 0:
	case c < 0:
		m.Newer = append(m.Newer, current)
		return
	// From here on the versions are equal, and only the health states may differ.
	case r.HealthTime == current.HealthTime && r.Health == current.Health:
		return
	case from == FromReplica:
		return
	case from == FromOwner || from == FromNewOwner:
		if r.HealthTime < current.HealthTime {
			return
		}
		if from == FromNewOwner && r.Health >= current.Health {
			m.Unresolved = true
			return
		}
	// From here on this node is the owner. If the sender's health timestamp is later, the state
	// that this node chooses gets a new one, so that it wins everywhere.
	case from == AtNewOwner && r.Health == naming.Healthy && current.Health != naming.Healthy:
		r.HealthTime = timestamp()
	case r.HealthTime < current.HealthTime:
		m.Newer = append(m.Newer, current)
		return
	case r.Health == naming.Expired && current.Health != naming.Healthy: // no node has seen it alive
	default:
		r = current
		r.HealthTime = timestamp()
	}
	m.accept(listed, r)
}

// mergeSilence makes a timeout run from the last heartbeat that either node knows of, whichever
// registration wins. The two sides of a partition have received different heartbeats.
func (m *merger) mergeSilence(listed *naming.Instance, r naming.Registration) {
	if r.SilentSince == 0 || listed == nil || listed.Client != nil || listed.Clock == nil {
		return
	}
	if r.SilentSince > listed.Clock.TimeoutStart() {
		listed.Clock.ResetTimeout(r.SilentSince)
	} else if lastBeat := listed.Clock.LastBeat(); lastBeat > r.SilentSince {
		r.SilentSince = lastBeat
		m.Newer = append(m.Newer, r)
	}
}

// lookup returns the listed instance that r is about, if any, and its current registration or
// tombstone.
func (m *merger) lookup(r naming.Registration) (*naming.Instance, naming.Registration, bool) {
	if in := identity(m.model, r).Lookup(m.view.All(), r.Addr, r.Ephemeral); in != nil {
		current := in.Registration()
		current.Twin = r.Twin
		return in, current, true
	}
	if i := m.entry.findTombstone(m.model, r); i >= 0 {
		return nil, m.entry.tombstones[i], true
	}
	return nil, naming.Registration{}, false
}

// findTombstone returns the index of an instance's tombstone, or -1.
func (e *entry) findTombstone(model naming.DataModel, r naming.Registration) int {
	i, _ := slices.BinarySearchFunc(e.tombstones, r.Addr, func(o naming.Registration, a naming.Addr) int { return compareHosts(o.Addr, a) })
	for ; i < len(e.tombstones) && compareHosts(e.tombstones[i].Addr, r.Addr) == 0; i++ {
		if t := e.tombstones[i]; t.Cluster == r.Cluster || model != naming.V1 && !t.Twin && !r.Twin {
			return i
		}
	}
	return -1
}

// accept makes r the current registration of its instance.
func (m *merger) accept(listed *naming.Instance, r naming.Registration) {
	m.Applied = append(m.Applied, r)
	if i := m.entry.findTombstone(m.model, r); i >= 0 && r.Ephemeral {
		m.entry.tombstones = slices.Delete(m.entry.tombstones, i, i+1)
	}
	if listed != nil {
		m.sum -= checksum(listed)
	}
	if r.Health == naming.Expired {
		m.remove(listed, r)
		return
	}
	in := m.instance(listed, r)
	m.sum += checksum(in)
	m.visibleChange = m.visibleChange || listed == nil || !listed.Same(in)
	if listed != nil && listed.Cluster != in.Cluster {
		m.drop = append(m.drop, listed)
	}
	m.put = append(m.put, in)
}

// remove replaces an instance with a tombstone.
func (m *merger) remove(listed *naming.Instance, r naming.Registration) {
	e := m.entry
	if listed != nil {
		m.drop = append(m.drop, listed)
		m.visibleChange = true
		e.emptiedAt = m.now
	}
	if len(e.tombstones) >= maxTombstones {
		oldest := 0
		for i := range e.tombstones {
			if e.tombstones[i].RemovedAt < e.tombstones[oldest].RemovedAt {
				oldest = i
			}
		}
		e.tombstones = slices.Delete(e.tombstones, oldest, oldest+1)
	}
	i, _ := slices.BinarySearchFunc(e.tombstones, r.Addr, func(o naming.Registration, a naming.Addr) int { return compareHosts(o.Addr, a) })
	e.tombstones = slices.Insert(e.tombstones, i, r)
}

// instance returns a registration as readers see it, with the operator's override applied.
func (m *merger) instance(listed *naming.Instance, r naming.Registration) *naming.Instance {
	base := r.Instance
	if base == nil { // r carries only a health state
		base = listed.Base()
	}
	visible := m.view.OverrideAt(r.Addr).Apply(base)
	healthy, late, clock := r.Health < naming.Unhealthy, r.Health == naming.Late, visible.Clock
	if listed != nil && (listed.Client == nil) == (visible.Client == nil) {
		clock = listed.Clock // the grain reads it, and may not have seen this registration yet
	}
	if clock != nil && r.Health != naming.Healthy && visible.Client == nil { // for the next owner
		// A snapshot that 0.2.0 has stored does not say since when.
		clock.ResetTimeout(max(clock.TimeoutStart(), cmp.Or(r.SilentSince, m.now.Add(-m.views.DeleteTimeout(visible)/2))))
	}
	unsaved := !r.Ephemeral && listed.Unsaved == (listed.Healthy == healthy)
	if visible.Healthy == healthy && visible.Unsaved == unsaved && visible.Late == late && visible.Version == r.Version &&
		visible.HealthTime == r.HealthTime && visible.Clock == clock {
		return visible
	}
	in := *visible
	in.Healthy, in.Late, in.Version, in.HealthTime, in.Clock = healthy, late, r.Version, r.HealthTime, clock
	in.Unsaved = unsaved
	return &in
}

// shallowCopy returns a copy of a view without its instances and cached renderings.
func shallowCopy(v *naming.View) *naming.View {
	return &naming.View{Key: v.Key, DataModel: v.DataModel, Meta: v.Meta, Overrides: v.Overrides, DrainedHosts: v.DrainedHosts, Publications: v.Publications}
}

// splice returns old without drop and with put, whose elements replace those at the same address.
// The result is sorted, as old must be.
func splice(old, put, drop []*naming.Instance) []*naming.Instance {
	slices.SortFunc(put, (*naming.Instance).Compare)
	slices.SortFunc(drop, (*naming.Instance).Compare)
	if len(old) == 0 {
		return put
	}
	out := make([]*naming.Instance, 0, max(0, len(old)+len(put)-len(drop)))
	for len(put)+len(drop) > 0 {
		next := len(old) // length of the unchanged prefix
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

// Prune drops old tombstones, and empty services that their owner should have removed after
// emptyTTL. Call it every few seconds.
func (s *Views) Prune(emptyTTL time.Duration) {
	now := s.now()
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.expiring {
			e.tombstones = slices.DeleteFunc(e.tombstones, func(r naming.Registration) bool { return s.expired(r.RemovedAt, now) })
			e.withdrawn = slices.DeleteFunc(e.withdrawn, func(w withdrawal) bool { return s.expired(w.at, now) })
			if e.emptiedAt != 0 && now.Since(e.emptiedAt) > emptyTTL+tombstoneTTL {
				e.emptiedAt = 0
				if v := e.view; v != nil && len(v.Instances) == 0 {
					s.publish(key, sh, e, shallowCopy(v), true)
				}
			}
			sh.reindex(key, e)
		}
		sh.Unlock()
	}
}
