package replica

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// hostIndexTTL is how long the index is kept after its last use.
const hostIndexTTL = 10 * time.Minute

// hostIndex finds the services of an address or a connection. Only operators ask for that, so writes do
// not maintain it: a lookup first reindexes the partitions that have changed since the last lookup.
type hostIndex struct {
	mu         sync.Mutex
	used       naming.Instant
	partitions []indexedPartition // nil while there is no index
	byName     map[string]*host
	sorted     []*host  // the listed ones; nil if outdated
	names      []string // of sorted
}

type indexedPartition struct {
	changes uint64 // of views and subscribers, when it was indexed
	hosts   []*host
}

// host is an address or a connection, as [naming.CanonicalClient] spells it.
type host struct {
	name     string
	addr     netip.Addr // invalid unless name is an IP address
	mentions []mention
	roles    role // of all mentions
}

type mention struct {
	service   *naming.Key
	partition uint16
	roles     role
}

// role is a set of reasons why a service mentions an address. An address that has one is listed.
type role uint8

const (
	provides role = 1 << iota // it has an instance, or a drain
	subscribes
)

// ServicesOf returns the services in which any of some addresses or connection IDs has an instance, an
// override or a local subscription, sorted.
func (s *Views) ServicesOf(clients ...string) (keys []naming.Key) {
	s.withHosts(func(x *hostIndex) {
		for _, name := range clients {
			if h := x.byName[naming.CanonicalClient(name)]; h != nil {
				for _, m := range h.mentions {
					keys = append(keys, *m.service)
				}
			}
		}
	})
	slices.SortFunc(keys, naming.Key.Compare)
	return slices.Compact(keys)
}

// has reports whether a host has one of some roles in a service that counts. A nil counts accepts all services.
func (h *host) has(roles role, counts func(naming.Key) bool) bool {
	if counts == nil {
		return h.roles&roles != 0
	}
	return slices.ContainsFunc(h.mentions, func(m mention) bool { return m.roles&roles != 0 && counts(*m.service) })
}

// SubscriberHosts returns the addresses of the local subscribers of the services that count, in no
// particular order. A nil counts accepts all services.
func (s *Views) SubscriberHosts(counts func(naming.Key) bool) (names []string) {
	s.withHosts(func(x *hostIndex) {
		for _, h := range x.listed() {
			if h.has(subscribes, counts) {
				names = append(names, h.name)
			}
		}
	})
	return names
}

// Hosts returns the addresses that have an instance, a drain or a local subscriber in a service that
// counts, together with others, in the order of [ipaddr.Compare]. A nil counts accepts all services.
// The caller must not modify the result.
func (s *Views) Hosts(others []string, counts func(naming.Key) bool) (names []string) {
	var local []*host
	added := map[string]*host{}
	s.withHosts(func(x *hostIndex) {
		local = x.listed()
		names = x.names
		if counts != nil {
			local = slices.DeleteFunc(slices.Clone(local), func(h *host) bool { return !h.has(provides|subscribes, counts) })
		}
		for _, name := range others {
			if h := x.byName[name]; h == nil || !h.has(provides|subscribes, counts) {
				added[name] = newHost(name)
			}
		}
	})
	if len(added) == 0 && counts == nil {
		return names
	}
	return sortHosts(slices.AppendSeq(slices.Clone(local), maps.Values(added)))
}

func newHost(name string) *host {
	addr, _ := ipaddr.Parse(name)
	return &host{name: name, addr: addr}
}

// sortHosts sorts as [ipaddr.Compare] does, but parses nothing, and returns the names.
func sortHosts(list []*host) []string {
	slices.SortFunc(list, func(a, b *host) int {
		if a.addr.IsValid() != b.addr.IsValid() {
			return b.addr.Compare(a.addr) // the invalid address is the least, but names come last
		}
		return cmp.Or(a.addr.Compare(b.addr), strings.Compare(a.name, b.name))
	})
	names := make([]string, len(list))
	for i, h := range list {
		names[i] = h.name
	}
	return names
}

// listed returns the addresses that have a role, sorted.
func (x *hostIndex) listed() []*host {
	if x.sorted == nil {
		for _, h := range x.byName {
			if h.roles != 0 {
				x.sorted = append(x.sorted, h)
			}
		}
		x.names = sortHosts(x.sorted)
	}
	return x.sorted
}

// withHosts calls read with the index, which is locked and current.
func (s *Views) withHosts(read func(*hostIndex)) {
	x := &s.hosts
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.partitions == nil {
		x.partitions, x.byName = make([]indexedPartition, naming.Partitions), map[string]*host{}
	}
	touched := map[*host]bool{}
	for p := range s.shards {
		sh, indexed := &s.shards[p], &x.partitions[p]
		if changes := sh.changes.Load() + sh.subscribed.Load(); changes != indexed.changes {
			indexed.changes = changes
			x.reindex(uint16(p), sh, touched)
		}
	}
	for h := range touched {
		wasListed := h.roles != 0
		h.roles = 0
		for _, m := range h.mentions {
			h.roles |= m.roles
		}
		if wasListed != (h.roles != 0) {
			x.sorted = nil
		}
		if len(h.mentions) == 0 {
			delete(x.byName, h.name)
		}
	}
	x.used = s.now()
	read(x)
}

// reindex replaces the mentions of one partition, and adds their hosts to touched.
func (x *hostIndex) reindex(p uint16, sh *shard, touched map[*host]bool) {
	indexed := &x.partitions[p]
	for _, h := range indexed.hosts {
		h.mentions = slices.DeleteFunc(h.mentions, func(m mention) bool { return m.partition == p })
		touched[h] = true
	}
	indexed.hosts = nil
	for _, service := range sh.withClients() {
		key := new(service.key)
		service.eachClient(func(name string, r role) {
			h := x.byName[name]
			if h == nil {
				h = newHost(name)
				x.byName[name] = h
			}
			last := len(h.mentions) - 1
			if last >= 0 && h.mentions[last].service == key {
				h.mentions[last].roles |= r
				return
			}
			if last < 0 || h.mentions[last].partition != p {
				indexed.hosts, touched[h] = append(indexed.hosts, h), true
			}
			h.mentions = append(h.mentions, mention{key, p, r})
		})
	}
}

// serviceClients is what the index needs of an entry.
type serviceClients struct {
	key         naming.Key
	view        *naming.View // may be nil
	subscribers []naming.Subscriber
}

// withClients copies the entries, so that writers do not wait for the indexing.
func (sh *shard) withClients() []serviceClients {
	sh.RLock()
	defer sh.RUnlock()
	list := make([]serviceClients, 0, len(sh.entries))
	for key, e := range sh.entries {
		subscribers := make([]naming.Subscriber, 0, e.subs.Len()+len(e.connSubs))
		list = append(list, serviceClients{key, e.view, slices.AppendSeq(subscribers, e.allSubscribers)})
	}
	return list
}

func (c serviceClients) eachClient(visit func(name string, r role)) {
	for _, sub := range c.subscribers {
		visit(sub.Host(), subscribes)
		if sub.Connection != "" {
			visit(naming.CanonicalClient(sub.Connection), 0)
		}
	}
	if c.view == nil {
		return
	}
	for _, in := range c.view.Instances {
		visit(naming.CanonicalClient(in.IP), provides)
		if in.Client != nil {
			visit(naming.CanonicalClient(in.Client.ID), 0)
		}
	}
	for a, o := range c.view.Overrides {
		r := role(0)
		if o.Offline() && c.view.DataModel != naming.V1 { // 1.x brings a registration online
			r = provides
		}
		visit(naming.CanonicalClient(a.IP), r)
	}
}

// dropIfIdle frees an index that nobody uses.
func (x *hostIndex) dropIfIdle(now naming.Instant) {
	if !x.mu.TryLock() { // it is in use
		return
	}
	defer x.mu.Unlock()
	if now.Since(x.used) > hostIndexTTL {
		x.partitions, x.byName, x.sorted, x.names = nil, nil, nil, nil
	}
}
