package query

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
)

var _ naming.Audience = (*Asker)(nil)

// SubscribersLike implements [naming.Audience]. A node that does not answer in time is left
// out, as its subscribers are about to turn to another one; at most maxShown of another node
// are told.
func (a *Asker) SubscribersLike(ctx context.Context, like naming.Key, everywhere bool) []naming.Subscription {
	all := a.cfg.Views.SubscribersLike(like)
	if everywhere {
		All(ctx, a, "", func(id uint64) proto.Message {
			return &actorpb.SubscribersQuery{Id: id, Like: actorpb.FromKey(like)}
		}, func(_ string, m *actorpb.SubscribersAnswer) { all = append(all, m.Naming()...) })
	}
	return all
}
