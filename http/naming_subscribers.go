package http

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

var opListSubscribers = op(namingArea, clientRead, (*request).listSubscribers)

func subscriberRows() []row {
	return []row{
		{get, "/v1/ns/service/subscribers", opListSubscribers},
	}
}

// listSubscribers lists the subscribers of the services whose name and group contain the given
// strings: on all nodes, or with aggregation=false on this one.
func (r *request) listSubscribers() error {
	no, size := r.lenientInt("pageNo", 1), r.lenientInt("pageSize", 1000)
	all, err := r.subscribers()
	if err != nil {
		return err
	}
	page := pageOf(all, no, min(size, maxPageSize))
	r.json(wire.AppendSubscribers(r.begin(), page, len(all), r.emulates142()))
	return nil
}

func (r *request) subscribers() ([]naming.Subscription, error) {
	key := r.key()
	everywhere := true
	if b := r.optional("aggregation"); len(b) > 0 {
		everywhere = parseStrict(b)
	}
	if r.err != nil {
		return nil, r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	all, err := untruncated(r.s.cfg.Audience.Subscriptions(ctx, naming.SubscriptionFilter{Service: key}, everywhere))
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s naming.Subscription) bool { return !r.canRead(s.Key) })
	for i, sub := range all {
		if sub.Connection != "" { // Nacos lists 2.x clients by IP address, without the port
			all[i].Addr, all[i].Connection = netip.AddrPortFrom(sub.Addr.Addr(), 0), ""
		}
	}
	slices.SortFunc(all, func(a, b naming.Subscription) int {
		return cmp.Or(
			a.Key.Compare(b.Key),
			a.Addr.Compare(b.Addr),
			cmp.Compare(a.Agent, b.Agent),
			cmp.Compare(a.App, b.App),
			cmp.Compare(a.Clusters, b.Clusters),
		)
	})
	return slices.Compact(all), nil // a client may subscribe on several nodes or connections
}
