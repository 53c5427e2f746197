package query

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
)

// HandleWebhookEvents sets what receives the events of other nodes. Without it, this node accepts none.
func (a *Querier) HandleWebhookEvents(receive func(batch []byte) (accepted bool)) {
	a.webhooks.Store(&receive)
}

// PassWebhookEvents sends events to another node's webhooks, and reports whether it has accepted them.
func (a *Querier) PassWebhookEvents(ctx context.Context, node string, batch []byte) bool {
	m, err := One[*actorpb.WebhookEventsAnswer](ctx, a, node, func(id uint64) proto.Message {
		return &actorpb.WebhookEvents{Id: id, Batch: batch}
	})
	return err == nil && m.Accepted
}

func (a *Querier) receiveWebhookEvents(m *actorpb.WebhookEvents) *actorpb.WebhookEventsAnswer {
	receive := a.webhooks.Load()
	return &actorpb.WebhookEventsAnswer{Id: m.Id, Accepted: receive != nil && (*receive)(m.Batch)}
}
