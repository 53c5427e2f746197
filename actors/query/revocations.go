package query

import (
	"context"
	"reflect"

	"nactor/actors/actorpb"
)

// HandleRevocations sets what receives the other nodes' calls of [Querier.AnnounceRevocations].
func (a *Querier) HandleRevocations(receive func(batch []byte)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.handlers[reflect.TypeFor[*actorpb.ListenRevocations]()] = func(_ context.Context, m Message) Message {
		receive(m.(*actorpb.ListenRevocations).Batch)
		return (*actorpb.ListenRevocations)(nil) // no response
	}
}

// AnnounceRevocations sends the config listeners of closed connections to other nodes. It does not wait.
func (a *Querier) AnnounceRevocations(nodes []string, batch []byte) {
	for _, node := range nodes {
		a.cfg.Send(node, Inbox, &actorpb.ListenRevocations{Batch: batch})
	}
}
