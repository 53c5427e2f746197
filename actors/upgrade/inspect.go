package upgrade

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/actors/service"
)

// Actor describes the coordinator, on whichever node it is, without activating it. The error is of
// kind [errdefs.KindUnavailable] if no node owns it, or that node does not respond.
func (u *Upgrade) Actor(ctx context.Context) (query.Actor, error) {
	owner := u.owner()
	a, err := u.call(ctx, owner, func(id uint64) proto.Message { return &actorpb.UpgradeExplain{Id: id, Actor: true} })
	return query.FromActivation(Kind, owner, a.GetActor()), err
}

// Actors lists the coordinator if it matches.
func (u *Upgrade) Actors(ctx context.Context, f query.Filter) query.Listing {
	if !strings.Contains(Identity, f.Name) || f.Node != "" && f.Node != u.owner() {
		return query.Listing{}
	}
	row, err := u.Actor(ctx)
	return query.Single(f, row, err)
}

// activation describes the coordinator on this node.
func (u *Upgrade) activation() *actorpb.Activation {
	if pid := u.coordinator.Load(); pid != nil {
		return query.ToActivation(u.meter.Read(Identity, pid))
	}
	return query.ToActivation(service.Activation{Identity: Identity, Idle: -1})
}
