package query

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Actor is a row in the list of actors.
type Actor struct {
	service.Activation
	Kind string
}

// Filter selects actors. The zero value of a field other than Limit matches all.
type Filter struct {
	Name   string // substring of the identity
	Node   string // id
	Active *bool
	Limit  int // maximum length of the list
}

// ToActivation returns the message for a local actor.
func ToActivation(a service.Activation) *actorpb.Activation {
	return &actorpb.Activation{Identity: a.Identity, Pid: a.PID, Stats: &actorpb.ActorStats{
		Active: a.Active, Mailbox: a.Mailbox, Handled: a.Handled, Restarts: a.Restarts, Idle: int64(a.Idle),
	}}
}

// FromActivation returns the actor that a node reported.
func FromActivation(kind, node string, m *actorpb.Activation) Actor {
	s := m.GetStats()
	return Actor{Kind: kind, Activation: service.Activation{
		Identity: m.GetIdentity(), Node: node, PID: m.GetPid(), Active: s.GetActive(),
		Mailbox: s.GetMailbox(), Handled: s.GetHandled(), Restarts: s.GetRestarts(), Idle: time.Duration(s.GetIdle()),
	}}
}

// First returns the first limit actors by identity.
func First(list []Actor, limit int) []Actor {
	slices.SortFunc(list, func(a, b Actor) int { return cmp.Or(cmp.Compare(a.Identity, b.Identity), cmp.Compare(a.Node, b.Node)) })
	return list[:min(limit, len(list))]
}

// Actors returns how many services match, active or passivated, and the first f.Limit of them by
// identity. A node that does not respond is left out; the list of members shows its state.
func (a *Querier) Actors(ctx context.Context, f Filter) (total int, list []Actor) {
	limit := min(f.Limit, maxResults)
	add := func(node string, m *actorpb.ActorsAnswer) {
		total += int(m.Total)
		for _, x := range m.Actors {
			list = append(list, FromActivation(service.Kind, node, x))
		}
	}
	newQuery := func(id uint64) *actorpb.ActorsQuery {
		return &actorpb.ActorsQuery{Id: id, Name: f.Name, Limit: uint32(limit), Active: f.Active}
	}
	if f.Node == "" || f.Node == a.cfg.Self {
		add(a.cfg.Self, a.actors(ctx, newQuery(0)))
	}
	All(ctx, a, f.Node, func(id uint64) proto.Message { return newQuery(id) }, add)
	return total, First(list, limit)
}

// actors lists the services of this node.
func (a *Querier) actors(_ context.Context, q *actorpb.ActorsQuery) *actorpb.ActorsAnswer {
	var total int
	var list []service.Activation
	if q.Active == nil {
		total, list = a.cfg.Services.List(q.Name, int(q.Limit))
	} else {
		_, list = a.cfg.Services.List(q.Name, math.MaxInt)
		list = slices.DeleteFunc(list, func(x service.Activation) bool { return x.Active != *q.Active })
		total, list = len(list), list[:min(int(q.Limit), len(list))]
	}
	out := &actorpb.ActorsAnswer{Total: uint64(total)}
	for _, x := range list {
		out.Actors = append(out.Actors, ToActivation(x))
	}
	return out
}

// maxInstances limits the instances of each data model in a detail view.
const maxInstances = 1000

// Inspect describes a service on any node without activating it. The error is of kind
// [errdefs.KindNotFound] if there is no such service, and [errdefs.KindUnavailable] on a timeout.
func (a *Querier) Inspect(ctx context.Context, identity string) (service.Info, error) {
	key, err := parseIdentity(identity)
	if err != nil {
		return service.Info{}, err
	}
	var m *actorpb.ActorAnswer
	owner := cmp.Or(a.cfg.Owner(key), a.cfg.Self)
	if owner == a.cfg.Self {
		m, err = a.inspect(ctx, identity)
	} else {
		m, err = One[*actorpb.ActorAnswer](ctx, a, owner, func(id uint64) proto.Message {
			return &actorpb.ActorQuery{Id: id, Identity: identity}
		})
	}
	if err != nil {
		return service.Info{}, err
	}
	if m.Error != "" {
		return service.Info{}, &errdefs.Error{Kind: errdefs.Kind(m.Kind), Message: m.Error}
	}
	row := FromActivation(service.Kind, owner, &actorpb.Activation{Identity: identity, Pid: m.Pid, Stats: m.Stats})
	return service.Info{
		Activation: row.Activation, Revision: m.Revision, Serves: naming.DataModel(m.Serves),
		V1: int(m.InstancesV1), V2: int(m.Instances), V1State: fromState(m.V1State), V2State: fromState(m.V2State),
		Pending: m.Pending, Committing: m.Committing, LastBeat: time.Duration(m.LastBeat),
	}, nil
}

// actor responds with the result of inspect, or with its error.
func (a *Querier) actor(ctx context.Context, q *actorpb.ActorQuery) *actorpb.ActorAnswer {
	out, err := a.inspect(ctx, q.Identity)
	if err != nil {
		return &actorpb.ActorAnswer{Kind: uint32(errdefs.KindOf(err)), Error: err.Error()}
	}
	return out
}

// inspect describes a service or a singleton of this node.
func (a *Querier) inspect(ctx context.Context, identity string) (*actorpb.ActorAnswer, error) {
	if m := a.singleton(identity); m != nil {
		return m, nil
	}
	key, err := parseIdentity(identity)
	if err != nil {
		return nil, err
	}
	i, err := a.cfg.Services.Inspect(ctx, key)
	if err != nil {
		return nil, err
	}
	return &actorpb.ActorAnswer{
		Pid: i.PID, Mailbox: i.Mailbox, Handled: i.Handled, Stats: ToActivation(i.Activation).Stats,
		Revision: i.Revision, Serves: uint32(i.Serves), InstancesV1: uint64(i.V1), Instances: uint64(i.V2),
		V1State: toState(i.V1State), V2State: toState(i.V2State),
		Pending: i.Pending, Committing: i.Committing, LastBeat: int64(i.LastBeat),
	}, nil
}

func parseIdentity(identity string) (naming.Key, error) {
	key, ok := naming.ParseIdentity(identity)
	if !ok {
		return key, errdefs.Invalid("identity %q is not of the form namespace@@group@@service", identity)
	}
	return key, nil
}

func toState(v *naming.View) *actorpb.View {
	if v == nil {
		return nil
	}
	return actorpb.FromView(&naming.View{Key: v.Key, Instances: v.Instances[:min(maxInstances, len(v.Instances))]})
}

func fromState(m *actorpb.View) *naming.View {
	if m == nil {
		return nil
	}
	return m.Naming()
}
