package replica

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// Views is this node's copy of the registry. What other nodes know is merged into it, what the
// node's own database holds is applied to it; readers get views that never change. Safe for
// concurrent use.
type Views struct {
	shards [naming.Partitions]shard
	names  names

	stored [naming.RevisionSlots]atomic.Pointer[naming.Revision]

	services, instances, subscribers atomic.Int64
	revision                         atomic.Uint64
	structure                        atomic.Uint32

	now      func() naming.Instant
	onChange func(Notice)
	watcher  atomic.Pointer[func(naming.Key)]
}

// shard holds the services of one partition.
type shard struct {
	sync.RWMutex
	entries   map[naming.Key]*entry
	expiring  map[naming.Key]*entry // of them, those with something that goes in time; mostly few
	changed   []naming.Key          // since [Views.TakeChanged]; some may have gone, or come again
	round     uint64                // counts the calls of that; an entry is noted once in each
	noting    bool                  // false: changed is not kept up
	sum       uint64                // over the versions and verdicts of all listed instances
	structure atomic.Uint32         // by whose rules its services are shown; changed while it is locked
}

// entry is one service: what is known of it, and its subscribers, who may come first.
type entry struct {
	view      *naming.View          // what readers are shown; nil: there is no such service
	ended     []naming.Registration // instances that are not listed any more, for a while; sorted by ip and port
	emptied   naming.Instant        // when an instance went last; an empty service is shown for a while. 0: it was removed
	noted     uint64                // the round in which it has changed last
	subs      subscribers
	followers map[string]naming.Subscriber // by connection
}

// Notice says that subscribers are to be told the present state of a service: all of
// them, or the one that has just come.
type Notice struct {
	Key naming.Key
	New *naming.Subscriber // nil: all subscribers
}

// New returns an empty store. onChange is called for each change that somebody subscribes
// to, on the goroutine that made it: it must return at once. nil: nobody wants to know.
func New(now func() naming.Instant, onChange func(Notice)) *Views {
	if onChange == nil {
		onChange = func(Notice) {}
	}
	s := &Views{now: now, onChange: onChange}
	s.structure.Store(uint32(naming.V2))
	for i := range s.shards {
		s.shards[i].structure.Store(uint32(naming.V2))
	}
	return s
}

// Watch calls f from now on with each service that readers see another view of, whether or not somebody subscribes to it; nil ends
// that. f must return at once, and must not read the store.
func (s *Views) Watch(f func(naming.Key)) {
	if f == nil {
		s.watcher.Store(nil)
		return
	}
	s.watcher.Store(&f)
}

// Structure returns by whose rules services are shown.
func (s *Views) Structure() naming.Structure { return naming.Structure(s.structure.Load()) }

// Serves returns by whose rules the services of a partition are shown.
func (s *Views) Serves(partition int) naming.Structure { return s.shards[partition].serves() }

func (sh *shard) serves() naming.Structure { return naming.Structure(sh.structure.Load()) }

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

// show puts a view in the place of the one that is shown. The shard is locked. news: readers can
// tell them apart. It reports whether subscribers are to be told.
func (s *Views) show(key naming.Key, sh *shard, e *entry, next *naming.View, news bool) bool {
	old := e.view
	if len(next.Instances) == 0 && next.Meta == nil && len(next.Overlays) == 0 && e.emptied == 0 {
		next = nil
	}
	before, after := 0, 0
	if old != nil {
		before = len(old.Instances)
	}
	if next != nil {
		after = len(next.Instances)
		if old != nil && !news {
			next.Revision = old.Revision
			next.KeepRenderings(old)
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
	sh.note(key, e)
	sh.tidy(key, e)
	if w := s.watcher.Load(); w != nil && (news || (old == nil) != (next == nil)) {
		(*w)(key)
	}
	return next != nil && (news || old == nil) && (e.subs.Len() > 0 || len(e.followers) > 0)
}

// Services implements [naming.Reader].
func (s *Views) Services(namespace string) iter.Seq[naming.Key] { return s.names.of(namespace) }

// ServicePage implements [naming.Reader].
func (s *Views) ServicePage(namespace, group string, occupied bool, no, size int) ([]naming.Key, int) {
	return s.names.page(namespace, group, occupied, no, size)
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
	fresh := e.subs.Subscribe(s.now(), sub)
	s.subscribers.Add(int64(e.subs.Len() - before))
	if before == 0 {
		sh.tidy(key, e)
	}
	sh.Unlock()
	if fresh {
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
	return slices.AppendSeq(e.subs.All(), maps.Values(e.followers))
}

// SubscribersLike returns the subscriptions of this node to services like a key; see
// [naming.Audience].
func (s *Views) SubscribersLike(like naming.Key) []naming.Subscription {
	var out []naming.Subscription
	for i := range s.shards {
		sh := &s.shards[i]
		sh.RLock()
		for key, e := range sh.entries {
			if e.subs.Len()+len(e.followers) == 0 || !key.Like(like) {
				continue
			}
			for _, sub := range slices.AppendSeq(e.subs.All(), maps.Values(e.followers)) {
				out = append(out, naming.Subscription{Key: key, Subscriber: sub})
			}
		}
		sh.RUnlock()
	}
	return out
}

// Follow records that a connection is subscribed to a service, until Unfollow. A service need
// not exist.
func (s *Views) Follow(key naming.Key, sub naming.Subscriber) {
	sh := s.shard(key)
	sh.Lock()
	defer sh.Unlock()
	e := sh.entry(key)
	if e.followers == nil {
		e.followers = map[string]naming.Subscriber{}
	}
	before := len(e.followers)
	e.followers[sub.Connection] = sub
	s.subscribers.Add(int64(len(e.followers) - before))
}

// Unfollow ends the subscription of a connection.
func (s *Views) Unfollow(key naming.Key, connection string) {
	sh := s.shard(key)
	sh.Lock()
	defer sh.Unlock()
	if e := sh.entries[key]; e != nil {
		before := len(e.followers)
		delete(e.followers, connection)
		s.subscribers.Add(int64(len(e.followers) - before))
		sh.tidy(key, e)
	}
}

// Followers returns the connections that are subscribed to a service, in no particular order.
func (s *Views) Followers(key naming.Key) []string {
	sh := s.shard(key)
	sh.RLock()
	defer sh.RUnlock()
	if e := sh.entries[key]; e != nil && len(e.followers) > 0 {
		return slices.Collect(maps.Keys(e.followers))
	}
	return nil
}

// ExpireSubscribers drops the subscriptions that were not repeated for longer than ttl. To
// be called every few seconds.
func (s *Views) ExpireSubscribers(ttl time.Duration) {
	now := s.now()
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		for key, e := range sh.expiring {
			if e.subs.Len() > 0 {
				s.subscribers.Add(-int64(e.subs.Expire(now, ttl)))
				sh.tidy(key, e)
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

// tidy follows a change of an entry: it notes whether something in it will expire, and removes it when nothing needs it
// any more.
func (sh *shard) tidy(key naming.Key, e *entry) {
	if len(e.ended) > 0 || e.subs.Len() > 0 || e.emptied != 0 {
		sh.expiring[key] = e
		return
	}
	delete(sh.expiring, key)
	if e.view == nil && len(e.followers) == 0 {
		delete(sh.entries, key)
	}
}
