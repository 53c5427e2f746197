package node

import (
	"context"
	"slices"
	"strings"

	"nactor/actors/connections"
	"nactor/actors/service"
	"nactor/http"
)

// inspector implements http.Inspector.
type inspector struct {
	membership *membership
	registry   *registry
}

// Actors implements http.Inspector.
func (in *inspector) Actors(ctx context.Context, q http.ActorQuery) ([]http.Actor, int, error) {
	node := ""
	if q.Node != "" {
		if node = in.membership.idOf(q.Node); node == "" {
			return nil, 0, nil
		}
	}
	limit := q.Page * q.Size
	count, list := 0, []http.Actor(nil)
	for kind, active := range map[string]func(ctx context.Context, part, node string, limit int) (int, []service.Activation){
		service.Kind: in.registry.services.Asker.Active, connections.ClientKind: in.registry.clients.Active,
	} {
		if q.Kind != "" && q.Kind != kind {
			continue
		}
		total, some := active(ctx, q.Name, node, limit)
		count += total
		for _, a := range some {
			list = append(list, http.Actor{Identity: a.Identity, Kind: kind, Node: in.membership.addrOf(a.Node), PID: a.PID})
		}
	}
	slices.SortFunc(list, func(a, b http.Actor) int { return strings.Compare(a.Identity, b.Identity) })
	return list[min((q.Page-1)*q.Size, len(list)):min(limit, len(list))], count, nil
}

// Actor implements http.Inspector.
func (in *inspector) Actor(ctx context.Context, identity string) (http.ActorDetail, error) {
	info, err := in.registry.services.Asker.Inspect(ctx, identity)
	if err != nil {
		return http.ActorDetail{}, err
	}
	pending := 0
	if info.Pending {
		pending = 1
	}
	return http.ActorDetail{
		Actor: http.Actor{Identity: info.Identity, Kind: service.Kind, Node: in.membership.addrOf(info.Node), PID: info.PID},
		Mode:  info.Serves.String(), Revision: info.Revision, V1Instances: info.V1, V2Instances: info.V2, PendingDoubleWrite: pending,
		Mailbox: info.Mailbox, Handled: info.Handled, LastBeat: info.LastBeat,
	}, nil
}
