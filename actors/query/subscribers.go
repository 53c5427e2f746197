package query

import (
	"context"
	"math"
	"sync"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/auth"
	"nactor/internal/naming"
)

var _ naming.SubscriberFinder = (*Querier)(nil)

// subscriptionsPage is about how many subscriptions one message has.
const subscriptionsPage = 10_000

// Subscriptions implements [naming.SubscriberFinder].
func (a *Querier) Subscriptions(ctx context.Context, f naming.SubscriptionFilter, clusterWide bool) ([]naming.Subscription, naming.Coverage) {
	local, _ := a.cfg.Views.Subscriptions(f, 0, math.MaxInt)
	if !clusterWide {
		return local, naming.Complete
	}
	remote, coverage := fromPeers(a, func(node string) ([]naming.Subscription, naming.Coverage) { return a.subscriptionsAt(ctx, node, f) })
	return append(local, remote...), coverage
}

// Hosts implements [naming.SubscriberFinder].
func (a *Querier) Hosts(ctx context.Context, resources []string) ([]string, naming.Coverage) {
	remote, coverage := fromPeers(a, func(node string) ([]string, naming.Coverage) {
		m, err := One[*actorpb.SubscribersAnswer](ctx, a, node, func(id uint64) proto.Message {
			return &actorpb.SubscribersQuery{Id: id, Like: &actorpb.Key{}, Hosts: true, Resources: resources}
		})
		if err != nil {
			return nil, naming.NodeSilent
		}
		return m.Hosts, naming.Complete
	})
	return a.cfg.Views.Hosts(remote, auth.ServiceFilter(resources)), coverage
}

// MayHaveUDPSubscribers reports whether any node has one, or too many subscribers to tell.
func (a *Querier) MayHaveUDPSubscribers(ctx context.Context) bool {
	list, coverage := a.Subscriptions(ctx, naming.SubscriptionFilter{UDP: true}, true)
	return len(list) > 0 || coverage == naming.Truncated
}

// fromPeers calls list for all other nodes at once, and joins the results.
func fromPeers[T any](a *Querier, list func(node string) ([]T, naming.Coverage)) (all []T, worst naming.Coverage) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, node := range a.cfg.Nodes() {
		wg.Go(func() {
			part, coverage := list(node)
			mu.Lock()
			defer mu.Unlock()
			all, worst = append(all, part...), max(worst, coverage)
		})
	}
	wg.Wait()
	return all, worst
}

func (a *Querier) subscriptionsPage(ctx context.Context, node string, f naming.SubscriptionFilter, partition uint32) (*actorpb.SubscribersAnswer, error) {
	return One[*actorpb.SubscribersAnswer](ctx, a, node, func(id uint64) proto.Message {
		return &actorpb.SubscribersQuery{Id: id, Like: actorpb.FromKey(f.Service), Exact: f.Exact, Clients: f.Clients, Udp: f.UDP, Partition: partition}
	})
}

// subscriptionsAt reads all pages of another node.
func (a *Querier) subscriptionsAt(ctx context.Context, node string, f naming.SubscriptionFilter) ([]naming.Subscription, naming.Coverage) {
	m, err := a.subscriptionsPage(ctx, node, f, 0)
	if err != nil {
		return nil, naming.NodeSilent
	}
	list := m.Naming()
	for m.GetNext() != 0 {
		m, err = a.subscriptionsPage(ctx, node, f, m.GetNext())
		if err != nil {
			return list, naming.Truncated
		}
		list = append(list, m.Naming()...)
	}
	return list, naming.Complete
}

// subscribers lists the subscribers of this node.
func (a *Querier) subscribers(_ context.Context, q *actorpb.SubscribersQuery) *actorpb.SubscribersAnswer {
	if q.Hosts {
		return &actorpb.SubscribersAnswer{Hosts: a.cfg.Views.SubscriberHosts(auth.ServiceFilter(q.Resources)), Next: new(uint32(0))}
	}
	f := naming.SubscriptionFilter{Service: q.Like.Naming(), Exact: q.Exact, Clients: q.Clients, UDP: q.Udp}
	list, next := a.cfg.Views.Subscriptions(f, int(min(q.Partition, naming.Partitions)), subscriptionsPage)
	m := actorpb.FromSubscriptions(q.Id, list)
	m.Next = new(uint32(next))
	return m
}
