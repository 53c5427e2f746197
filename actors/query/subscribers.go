package query

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
)

var _ naming.SubscriberFinder = (*Querier)(nil)

// SubscribersLike implements [naming.SubscriberFinder]. A node that does not respond in time is
// skipped, since its subscribers are about to move to another. Each remote node returns at most
// maxResults.
func (a *Querier) SubscribersLike(ctx context.Context, like naming.Key, everywhere bool) []naming.Subscription {
	all := a.cfg.Views.SubscribersLike(like)
	if everywhere {
		All(ctx, a, "", func(id uint64) proto.Message {
			return &actorpb.SubscribersQuery{Id: id, Like: actorpb.FromKey(like)}
		}, func(_ string, m *actorpb.SubscribersAnswer) { all = append(all, m.Naming()...) })
	}
	return all
}

// MayHaveUDPSubscribers reports whether any node has one, or too many subscribers to tell.
func (a *Querier) MayHaveUDPSubscribers(ctx context.Context) bool {
	return slices.ContainsFunc(a.cfg.Views.Namespaces(), func(namespace string) bool {
		all := a.SubscribersLike(ctx, naming.Key{Namespace: namespace}, true)
		return len(all) >= maxResults || slices.ContainsFunc(all, func(s naming.Subscription) bool { return s.Connection == "" })
	})
}

// subscribers lists the subscribers of this node.
func (a *Querier) subscribers(_ context.Context, q *actorpb.SubscribersQuery) *actorpb.SubscribersAnswer {
	list := a.cfg.Views.SubscribersLike(q.Like.Naming())
	return actorpb.FromSubscriptions(q.Id, list[:min(maxResults, len(list))])
}
