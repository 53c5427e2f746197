package query

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/service"
)

// HandleSingleton makes an actor that has no messages between nodes visible to [Querier.Singleton].
func (a *Querier) HandleSingleton(identity string, describe func() service.Activation) {
	a.singletons.Store(identity, describe)
}

// Singleton describes such an actor on a node.
func (a *Querier) Singleton(ctx context.Context, node, kind, identity string) (Actor, error) {
	m, err := One[*actorpb.ActorAnswer](ctx, a, node, func(id uint64) proto.Message { return &actorpb.ActorQuery{Id: id, Identity: identity} })
	return FromActivation(kind, node, &actorpb.Activation{Identity: identity, Pid: m.GetPid(), Stats: m.GetStats()}), err
}

// singleton returns nil if the identity is not that of a singleton.
func (a *Querier) singleton(identity string) *actorpb.ActorAnswer {
	describe, found := a.singletons.Load(identity)
	if !found {
		return nil
	}
	row := ToActivation(describe.(func() service.Activation)())
	return &actorpb.ActorAnswer{Pid: row.Pid, Stats: row.Stats}
}
