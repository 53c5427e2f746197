package replica

import (
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Views is this node's copy of the registry, which comments and docs call "the replica". (The
// copies on the other nodes are service.Replicas.) Changes from other nodes are merged into it, and
// records from the local store are applied to it. Readers get immutable views. It is safe for
// concurrent use.
type Views struct {
	shards [naming.Partitions]shard
	names  names
	hosts  hostIndex

	irregular irregularIndex

	stored [naming.RevisionSlots]atomic.Pointer[naming.Revision]

	services, instances, subscribers atomic.Int64
	revision                         atomic.Uint64
	model                            atomic.Uint32

	changed wake.Signal   // see [Views.Changed]
	drops   atomic.Uint64 // see [Views.Drops]

	leases leases
	heldAt atomic.Int64 // see [Views.HoldTombstones]
	stale  atomic.Bool  // see [Views.Suspend]
	synced atomic.Bool  // [Views.Resume] has been called

	now        func() naming.Instant
	onChange   func(Notice)
	watcher    atomic.Pointer[func(naming.Key)]
	onPresence atomic.Pointer[func(naming.Key)]

	onUnavailable func(key naming.Key, before, after *naming.View)

	beatInterval atomic.Int64 // see [naming.Rules]
}

// SetBeatInterval sets the switch clientBeatInterval, on which the timeouts of instances depend.
func (s *Views) SetBeatInterval(interval time.Duration) { s.beatInterval.Store(int64(interval)) }

// DeleteTimeout returns how long after its last heartbeat an instance is removed.
func (s *Views) DeleteTimeout(in *naming.Instance) time.Duration {
	rules := naming.Rules{BeatInterval: time.Duration(s.beatInterval.Load())}
	return rules.DeleteTimeout(in.Metadata)
}

// shard holds the services of one partition.
type shard struct {
	sync.RWMutex
	entries    map[naming.Key]*entry
	expiring   map[naming.Key]*entry // the entries with something that will expire; usually few
	connected  map[*entry]struct{}   // the entries that have had an instance registered over a connection
	changed    []change              // since [Views.TakeChanged]; may have removed services and duplicates
	round      uint64                // counts calls of TakeChanged; an entry is recorded once per round
	tracking   bool                  // whether changed is maintained
	sum        uint64                // checksum of the versions and health states of the listed instances
	model      atomic.Uint32         // the serving data model; written under the lock
	changes    atomic.Uint64         // counts the published views
	subscribed atomic.Uint64         // counts the changes of subscribers

	sharingHost map[naming.Key]*naming.View // the views in which instances share an ip:port; usually few
}

// entry holds one service and its subscribers, who may subscribe before it exists.
type entry struct {
	view         *naming.View          // the published view; nil if the service does not exist
	tombstones   []naming.Registration // recently removed instances, sorted by ip and port
	withdrawn    []withdrawal          // recently withdrawn publications, sorted by connection
	emptiedAt    naming.Instant        // last removal of an instance; an empty service stays visible until this is reset to 0
	changedRound uint64                // the round of its last change
	unnotified   bool                  // it changed while the replica was stale
	subs         subscribers
	connSubs     map[string]naming.Subscriber // by connection
}

// Notice requests a push of a service's current state, to all subscribers or to a new one.
type Notice struct {
	Key naming.Key
	New *naming.Subscriber // nil for all subscribers
}

// New returns an empty replica. onChange is called for each change to a service with subscribers,
// on the goroutine that made the change. It must not block, and may be nil.
func New(now func() naming.Instant, onChange func(Notice)) *Views {
	if onChange == nil {
		onChange = func(Notice) {}
	}
	s := &Views{now: now, onChange: onChange, changed: wake.New()}
	s.model.Store(uint32(naming.V2))
	for i := range s.shards {
		s.shards[i].model.Store(uint32(naming.V2))
	}
	return s
}

// Watch sets a callback for every visible change to a service, whether or not it has subscribers;
// nil removes it. f must not block or read the replica.
func (s *Views) Watch(f func(naming.Key)) {
	if f == nil {
		s.watcher.Store(nil)
		return
	}
	s.watcher.Store(&f)
}

// OnPresence sets a callback for a service that gets its first instance or loses its last one. f
// must not block or read the replica.
func (s *Views) OnPresence(f func(naming.Key)) { s.onPresence.Store(&f) }

// OnUnavailable sets a callback for each change of a service, or of its subscribers, before or after
// which it has no available instance. Either view may be nil.
// Set it before the replica is used. f must not block or read the replica.
func (s *Views) OnUnavailable(f func(key naming.Key, before, after *naming.View)) {
	s.onUnavailable = f
}

func (s *Views) reportUnavailable(key naming.Key, before, after *naming.View) {
	if s.onUnavailable != nil && (before == nil || before.Unavailable || after == nil || after.Unavailable) {
		s.onUnavailable(key, before, after)
	}
}

// countSubscribers accounts for subscribers that a service has gained or lost. The shard is locked.
func (s *Views) countSubscribers(key naming.Key, sh *shard, e *entry, gained int) {
	if gained != 0 {
		s.subscribers.Add(int64(gained))
		sh.subscribed.Add(1)
		s.reportUnavailable(key, e.view, e.view)
	}
}

// DataModel returns the serving data model.
func (s *Views) DataModel() naming.DataModel { return naming.DataModel(s.model.Load()) }

// Serves returns the serving data model of one partition.
func (s *Views) Serves(partition int) naming.DataModel { return s.shards[partition].servingModel() }

func (sh *shard) servingModel() naming.DataModel { return naming.DataModel(sh.model.Load()) }

func (s *Views) shard(key naming.Key) *shard {
	return &s.shards[key.Partition()]
}

// View implements [naming.Reader].
func (s *Views) View(key naming.Key) *naming.View {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	if e := sh.entries[key]; e != nil {
		return e.view
	}
	return nil
}

// publish replaces the view of a service, and reports whether to notify subscribers. visibleChange
// says that readers can see a difference. The shard is locked.
func (s *Views) publish(key naming.Key, sh *shard, e *entry, next *naming.View, visibleChange bool) bool {
	old := e.view
	if len(next.Instances) == 0 && next.Meta == nil && len(next.Overrides) == 0 && e.emptiedAt == 0 {
		next = nil
	}
	before, after := 0, 0
	if old != nil {
		before = len(old.Instances)
	}
	if next != nil {
		after = len(next.Instances)
		next.Unavailable = !next.HasAvailable()
		if old != nil && !visibleChange {
			next.Revision = old.Revision
			next.ShareRenderings(old)
		} else {
			next.Revision = s.revision.Add(1)
		}
	}
	s.instances.Add(int64(after - before))
	switch {
	case old == nil && next != nil:
		s.services.Add(1)
		s.names.add(key, after == 0)
	case old != nil && next == nil:
		s.services.Add(-1)
		s.names.remove(key)
	case (before == 0) != (after == 0):
		s.names.add(key, after == 0)
	}
	e.view = next
	sh.changes.Add(1)
	sh.markChanged(key, e, old)
	s.changed.Send()
	sh.indexSharedHosts(key, next)
	sh.reindex(key, e)
	if w := s.watcher.Load(); w != nil && (visibleChange || (old == nil) != (next == nil)) {
		(*w)(key)
	}
	if f := s.onPresence.Load(); f != nil && (before == 0) != (after == 0) {
		(*f)(key)
	}
	s.reportUnavailable(key, old, next)
	notify := (next != nil && (visibleChange || old == nil) || next == nil && before > 0) && (e.subs.Len() > 0 || len(e.connSubs) > 0)
	if notify && s.stale.Load() {
		e.unnotified, notify = true, false
	}
	return notify
}

// Services implements [naming.Reader].
func (s *Views) Services(namespace string) iter.Seq[naming.Key] { return s.names.services(namespace) }

// ServicePage implements [naming.Reader].
func (s *Views) ServicePage(namespace, group string, nonEmpty bool, no, size int) ([]naming.Key, int) {
	return s.names.page(namespace, group, nonEmpty, no, size)
}

// Namespaces implements [naming.Reader].
func (s *Views) Namespaces() []string { return s.names.namespaces() }

// Counts implements [naming.Reader].
func (s *Views) Counts() naming.Counts {
	return naming.Counts{
		Services:    int(s.services.Load()),
		Instances:   int(s.instances.Load()),
		Subscribers: int(s.subscribers.Load()),
	}
}

// Subscribe implements [naming.Subscriptions]. A service need not exist to be subscribed.
func (s *Views) Subscribe(key naming.Key, sub naming.Subscriber) {
	sh := s.shard(key)
	sh.Lock()
	e := sh.entry(key)
	before := e.subs.Len()
	isNew := e.subs.Subscribe(s.now(), sub)
	s.countSubscribers(key, sh, e, e.subs.Len()-before)
	if before == 0 {
		sh.reindex(key, e)
	}
	sh.Unlock()
	if isNew && !sub.Polling {
		s.onChange(Notice{Key: key, New: &sub})
	}
}

// Subscribers implements [naming.Subscriptions].
func (s *Views) Subscribers(key naming.Key) []naming.Subscriber {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	e := sh.entries[key]
	if e == nil {
		return nil
	}
	return slices.AppendSeq(e.subs.All(), maps.Values(e.connSubs))
}

// SubscriberAddresses returns the address of each subscriber that is pushed a service: an
// [events.UDPSubscriber], or the [netip.AddrPort] of a connection.
func (s *Views) SubscriberAddresses(key naming.Key) []fmt.Stringer {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	e := sh.entries[key]
	if e == nil {
		return nil
	}
	out := make([]fmt.Stringer, 0, e.subs.Len()+len(e.connSubs))
	for id := range e.subs.byID {
		if !id.polling {
			out = append(out, events.UDPSubscriber{AddrPort: id.addr})
		}
	}
	for _, sub := range e.connSubs {
		out = append(out, sub.Addr)
	}
	return out
}

// EachUDPSubscription visits the local subscriptions of 1.x clients. visit must not block or call s.
func (s *Views) EachUDPSubscription(visit func(naming.Key, netip.AddrPort)) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.RLock()
		for key, e := range sh.expiring {
			for id := range e.subs.byID {
				visit(key, id.addr)
			}
		}
		sh.RUnlock()
	}
}

// Subscriptions returns the local subscriptions that pass a filter. It begins at a partition, and stops
// after the partition in which it has found limit. next is where to go on, or 0 at the end.
func (s *Views) Subscriptions(f naming.SubscriptionFilter, partition, limit int) (out []naming.Subscription, next int) {
	var candidates map[int][]naming.Key // by partition; nil for all services
	switch {
	case f.Exact:
		candidates = map[int][]naming.Key{f.Service.Partition(): {f.Service}}
	case len(f.Clients) > 0:
		candidates = map[int][]naming.Key{}
		for _, key := range s.ServicesOf(f.Clients...) {
			candidates[key.Partition()] = append(candidates[key.Partition()], key)
		}
	}
	matches := f.SubscriberMatcher()
	collect := func(key naming.Key, e *entry) {
		if e == nil || e.subs.Len()+len(e.connSubs) == 0 || !f.MatchesService(key) {
			return
		}
		for sub := range e.allSubscribers {
			if matches(sub) {
				out = append(out, naming.Subscription{Key: key, Subscriber: sub.Listed()})
			}
		}
	}
	for p := partition; p < naming.Partitions; p++ {
		if len(out) >= limit {
			return out, p
		}
		if candidates != nil && candidates[p] == nil {
			continue
		}
		sh := &s.shards[p]
		sh.RLock()
		if candidates == nil {
			for key, e := range sh.entries {
				collect(key, e)
			}
		}
		for _, key := range candidates[p] {
			collect(key, sh.entries[key])
		}
		sh.RUnlock()
	}
	return out, 0
}

// allSubscribers yields the subscribers of both kinds. The shard is locked.
func (e *entry) allSubscribers(yield func(naming.Subscriber) bool) {
	for _, sub := range e.subs.byID {
		if !yield(sub.Subscriber) {
			return
		}
	}
	maps.Values(e.connSubs)(yield)
}

// SubscribeConn subscribes a connection to a service until UnsubscribeConn. The service need not
// exist.
func (s *Views) SubscribeConn(key naming.Key, sub naming.Subscriber) {
	sh := s.shard(key)
	sh.Lock()
	defer sh.Unlock()
	e := sh.entry(key)
	if e.connSubs == nil {
		e.connSubs = map[string]naming.Subscriber{}
	}
	before := len(e.connSubs)
	e.connSubs[sub.Connection] = sub
	s.countSubscribers(key, sh, e, len(e.connSubs)-before)
}

// UnsubscribeConn ends the subscription of a connection.
func (s *Views) UnsubscribeConn(key naming.Key, connection string) {
	sh := s.shard(key)
	sh.Lock()
	defer sh.Unlock()
	if e := sh.entries[key]; e != nil {
		before := len(e.connSubs)
		delete(e.connSubs, connection)
		s.countSubscribers(key, sh, e, len(e.connSubs)-before)
		sh.reindex(key, e)
	}
}

// SubscribedConns returns the connections that are subscribed to a service, in no particular order.
func (s *Views) SubscribedConns(key naming.Key) []string {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	if e := sh.entries[key]; e != nil && len(e.connSubs) > 0 {
		return slices.Collect(maps.Keys(e.connSubs))
	}
	return nil
}

// ExpireSubscribers drops the subscriptions that were not refreshed within ttl. Call it every few
// seconds.
func (s *Views) ExpireSubscribers(ttl time.Duration) {
	now := s.now()
	s.hosts.dropIfIdle(now)
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.expiring {
			if e.subs.Len() > 0 {
				s.countSubscribers(key, sh, e, -e.subs.Expire(now, ttl))
				sh.reindex(key, e)
			}
		}
		sh.Unlock()
	}
}

func (sh *shard) entry(key naming.Key) *entry {
	e := sh.entries[key]
	if e == nil {
		if sh.entries == nil {
			sh.entries, sh.expiring = map[naming.Key]*entry{}, map[naming.Key]*entry{}
		}
		e = &entry{}
		sh.entries[key] = e
	}
	return e
}

// reindex is called after an entry changes. It adds the entry to sh.expiring or removes it from
// there, and deletes an entry that is no longer needed.
func (sh *shard) reindex(key naming.Key, e *entry) {
	if len(e.tombstones)+len(e.withdrawn) > 0 || e.subs.Len() > 0 || e.emptiedAt != 0 {
		sh.expiring[key] = e
		return
	}
	delete(sh.expiring, key)
	e.withdrawn = nil
	if e.view == nil && len(e.connSubs) == 0 {
		delete(sh.entries, key)
		delete(sh.connected, e)
	}
}
