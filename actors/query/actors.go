package query

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/service"
	"nactor/internal/naming"
)

// Active returns the active services whose identity contains part, on this node and on
// those that answer, sorted by identity: how many there are, and the first limit of them.
// node, when it is not empty, is the id of the only node to ask.
func (a *Asker) Active(ctx context.Context, part, node string, limit int) (int, []service.Activation) {
	limit = min(limit, maxShown)
	total, list := 0, []service.Activation(nil)
	if node == "" || node == a.cfg.Self {
		total, list = a.cfg.Services.Active(part, limit)
		for i := range list {
			list[i].Node = a.cfg.Self
		}
	}
	// A node that does not answer is shown by its absence; its state is in the list of members.
	All(ctx, a, node, func(id uint64) proto.Message {
		return &actorpb.ActorsQuery{Id: id, Name: part, Limit: uint32(limit)}
	}, func(node string, m *actorpb.ActorsAnswer) {
		total += int(m.Total)
		list = append(list, Activations(node, m.Actors)...)
	})
	return total, First(list, limit)
}

// Activations returns the actors of a node's answer.
func Activations(node string, all []*actorpb.Activation) []service.Activation {
	out := make([]service.Activation, 0, len(all))
	for _, x := range all {
		out = append(out, service.Activation{Identity: x.Identity, PID: x.Pid, Node: node})
	}
	return out
}

// First returns the first limit actors by identity.
func First(list []service.Activation, limit int) []service.Activation {
	slices.SortFunc(list, func(a, b service.Activation) int { return strings.Compare(a.Identity, b.Identity) })
	return list[:min(limit, len(list))]
}

// Inspect asks an active service about itself, wherever it lives; it does not activate one.
// Kind [naming.KindNotFound] when it is not active, [naming.KindUnavailable] when it did not
// answer in time.
func (a *Asker) Inspect(ctx context.Context, identity string) (service.Info, error) {
	key, ok := naming.ParseIdentity(identity)
	if !ok {
		return service.Info{}, naming.Invalid("identity %q is not of the form namespace@@group@@service", identity)
	}
	owner := a.cfg.Owner(key)
	if owner == a.cfg.Self || owner == "" {
		return a.inspect(ctx, identity)
	}
	m, err := One[*actorpb.ActorAnswer](ctx, a, owner, func(id uint64) proto.Message { return &actorpb.ActorQuery{Id: id, Identity: identity} })
	if err != nil {
		return service.Info{}, err
	}
	if m.Error != "" {
		return service.Info{}, &naming.Error{Kind: naming.Kind(m.Kind), Message: m.Error}
	}
	return service.Info{
		Activation: service.Activation{Identity: identity, Node: owner, Active: true, PID: m.Pid, Mailbox: m.Mailbox, Handled: m.Handled, Idle: -1},
		Revision:   m.Revision, V2: int(m.Instances), V1: int(m.InstancesV1),
		Serves: naming.Structure(m.Serves), Pending: m.Pending,
		Committing: m.Committing, LastBeat: time.Duration(m.LastBeat),
	}, nil
}

// inspect asks a service of this node.
func (a *Asker) inspect(ctx context.Context, identity string) (service.Info, error) {
	key, ok := naming.ParseIdentity(identity)
	if !ok {
		return service.Info{}, naming.Invalid("identity %q is not of the form namespace@@group@@service", identity)
	}
	info, err := a.cfg.Services.Inspect(ctx, key)
	if err != nil {
		return service.Info{}, err
	}
	info.Node = a.cfg.Self
	return *info, nil
}

func fromInfo(id uint64, i service.Info, err error) *actorpb.ActorAnswer {
	if err != nil {
		return &actorpb.ActorAnswer{Id: id, Kind: uint32(naming.KindOf(err)), Error: err.Error()}
	}
	return &actorpb.ActorAnswer{
		Id: id, Pid: i.PID, Revision: i.Revision, Instances: uint64(i.V2), InstancesV1: uint64(i.V1),
		Serves: uint32(i.Serves), Pending: i.Pending,
		Mailbox: i.Mailbox, Committing: i.Committing, LastBeat: int64(i.LastBeat), Handled: i.Handled,
	}
}
