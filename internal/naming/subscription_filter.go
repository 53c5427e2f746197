package naming

import (
	"context"
	"strings"

	"nactor/internal/sys/ipaddr"
)

// SubscriberFinder looks up subscribers, like Nacos's SubscribeManager.
type SubscriberFinder interface {
	// Subscriptions returns the subscriptions that pass a filter: those of all nodes if clusterWide is
	// set, and otherwise those of this node. The result is unordered and may contain duplicates.
	Subscriptions(ctx context.Context, f SubscriptionFilter, clusterWide bool) ([]Subscription, Coverage)
	// Hosts returns the canonical addresses that have an instance, a drain or, on any node, a
	// subscriber, in the order of [ipaddr.Compare]. It considers only the services that the resources
	// of the given permissions cover. The caller must not modify the result.
	Hosts(ctx context.Context, resources []string) ([]string, Coverage)
}

// Coverage says how complete a list is to which all nodes contribute. Of two values, the greater is worse.
type Coverage uint8

// The values of [Coverage].
const (
	Complete   Coverage = iota
	NodeSilent          // a node did not respond; if it is down, its clients are about to move
	Truncated           // a node returned only a part of what it has
)

// SubscriptionFilter selects subscriptions. Their services need not exist. The zero value selects all.
type SubscriptionFilter struct {
	Service Key  // a pattern for [Key.Like]; without a namespace, it matches all services
	Exact   bool // Service is no pattern
	// Clients, if not empty, has addresses and connection IDs, as [CanonicalClient] spells them.
	Clients []string
	UDP     bool // only subscribers without a connection
}

// MatchesService reports whether subscriptions to a service may pass the filter.
func (f SubscriptionFilter) MatchesService(k Key) bool {
	if f.Exact {
		return k == f.Service
	}
	return f.Service.Namespace == "" || k.Like(f.Service)
}

// SubscriberMatcher returns a function that reports whether a subscriber passes the filter.
func (f SubscriptionFilter) SubscriberMatcher() func(Subscriber) bool {
	clients := make(map[string]bool, len(f.Clients))
	for _, c := range f.Clients {
		clients[c] = true
	}
	return func(s Subscriber) bool {
		if f.UDP && s.Connection != "" {
			return false
		}
		return len(clients) == 0 || clients[s.Host()] || clients[CanonicalClient(s.Connection)]
	}
}

// Host returns the canonical IP address under which a subscriber is listed.
func (s Subscriber) Host() string { return s.Listed().Addr.Addr().Unmap().WithZone("").String() }

// CanonicalClient returns the text that all spellings of an address share, or all those of a
// connection ID: "<unix ms>_<ip>_<port>".
func CanonicalClient(name string) string {
	start, end := strings.IndexByte(name, '_')+1, strings.LastIndexByte(name, '_')
	if end < start || !strings.Contains(name, ":") {
		return ipaddr.Canonical(name)
	}
	return name[:start] + ipaddr.Canonical(name[start:end]) + name[end:]
}
