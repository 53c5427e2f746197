package query

import (
	"cmp"
	"context"
	"slices"
	"strings"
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
	Sort   string // see [Compare]. Unless it is empty, each node first measures for [service.SampleTime]
	Limit  int    // maximum length of each node's list
}

// Listing is what the nodes have reported, in no particular order.
type Listing struct {
	Total  int // matches, which may be more than are listed
	Actors []Actor
	Silent []string         // ids of the nodes that did not respond
	Nodes  map[string]Share // by id; only for services and clients
}

// Share is one node's part of a [Listing].
type Share struct {
	Total int
	Rate  uint64 // of all matches, if the list is sorted by rate
}

// Add adds the response of a node.
func (l *Listing) Add(kind, node string, total, rate uint64, actors []*actorpb.Activation) {
	share := Share{Total: int(total), Rate: rate}
	for _, m := range actors {
		l.Actors = append(l.Actors, FromActivation(kind, node, m))
	}
	if l.Nodes == nil {
		l.Nodes = map[string]Share{}
	}
	l.Nodes[node] = share
	l.Total += share.Total
}

// TotalRate returns the sum of the actors' rates.
func TotalRate(list []service.Activation) uint64 {
	sum := 0.0
	for _, a := range list {
		sum += a.Rate
	}
	return service.RoundRate(sum)
}

// Single lists the only actor of a kind, if it is in the state that f selects. err is from the query
// to a.Node, which is "" if it has none.
func Single(f Filter, a Actor, err error) Listing {
	switch {
	case err != nil && a.Node != "":
		return Listing{Silent: []string{a.Node}}
	case err != nil || f.Active != nil && a.Active != *f.Active:
		return Listing{}
	}
	return Listing{Total: 1, Actors: []Actor{a}}
}

// ToActivation returns the message for a local actor.
func ToActivation(a service.Activation) *actorpb.Activation {
	return &actorpb.Activation{Identity: a.Identity, Pid: a.PID, Stats: &actorpb.ActorStats{
		Active: a.Active, Mailbox: a.Mailbox, Handled: a.Handled, Restarts: a.Restarts, Idle: int64(a.Idle),
		Measured: a.Measured, Rate: service.RoundRate(a.Rate), Instances: a.Instances,
	}}
}

// FromActivation returns the actor that a node reported.
func FromActivation(kind, node string, m *actorpb.Activation) Actor {
	s := m.GetStats()
	return Actor{Kind: kind, Activation: service.Activation{
		Identity: m.GetIdentity(), Node: node, PID: m.GetPid(), Active: s.GetActive(),
		Mailbox: s.GetMailbox(), Handled: s.GetHandled(), Restarts: s.GetRestarts(), Idle: time.Duration(s.GetIdle()),
		Measured: s.GetMeasured(), Rate: float64(s.GetRate()), Instances: s.GetInstances(),
	}}
}

// Compare returns the order of a list of actors: the greatest rate, mailbox, restarts or instances
// first, as sort says, and otherwise by identity.
func Compare(sort string) func(a, b service.Activation) int {
	return func(a, b service.Activation) int {
		c := 0
		switch sort {
		case "rate":
			c = cmp.Compare(service.RoundRate(b.Rate), service.RoundRate(a.Rate)) // as other nodes get it
		case "mailbox":
			c = cmp.Compare(b.Mailbox, a.Mailbox)
		case "restarts":
			c = cmp.Compare(b.Restarts, a.Restarts)
		case "instances":
			c = cmp.Compare(b.Instances, a.Instances)
		}
		return cmp.Or(c, strings.Compare(a.Identity, b.Identity), strings.Compare(a.Node, b.Node))
	}
}

// First returns the messages for the first limit of a node's actors. It reorders list.
func First(list []service.Activation, sort string, limit uint32) (out []*actorpb.Activation) {
	n, order := min(int(limit), len(list)), Compare(sort)
	if n == 0 {
		return nil
	}
	// Only candidates are sorted. They gather behind the best n so far, until there are as many.
	slices.SortFunc(list[:n], order)
	end := n
	for i := n; i < len(list); i++ {
		if order(list[i], list[n-1]) < 0 {
			list[end], list[i] = list[i], list[end]
			end++
		}
		if end == 2*n || i == len(list)-1 {
			slices.SortFunc(list[:end], order)
			end = n
		}
	}
	for _, a := range list[:n] {
		out = append(out, ToActivation(a))
	}
	return out
}

// Actors lists the services that match, active or passivated.
func (a *Querier) Actors(ctx context.Context, f Filter) Listing {
	var l Listing
	l.Silent = Everywhere(ctx, a, f.Node, func(id uint64) proto.Message {
		return &actorpb.ActorsQuery{Id: id, Name: f.Name, Limit: uint32(f.Limit), Active: f.Active, Sort: f.Sort}
	}, func(node string, m *actorpb.ActorsAnswer) { l.Add(service.Kind, node, m.Total, m.GetRate(), m.Actors) })
	return l
}

// actors lists the services of this node.
func (a *Querier) actors(_ context.Context, q *actorpb.ActorsQuery) *actorpb.ActorsAnswer {
	if q.Name == "" && q.Sort == "" && q.Active == nil {
		list, total := a.cfg.Services.Head(int(q.Limit))
		return &actorpb.ActorsAnswer{Total: uint64(total), Actors: First(list, "", q.Limit)}
	}
	var rates map[naming.Key]uint64
	if q.Sort != "" {
		rates = a.cfg.Services.Rates()
	}
	list := slices.DeleteFunc(a.cfg.Services.List(q.Name, rates), func(x service.Activation) bool {
		return q.Active != nil && x.Active != *q.Active
	})
	return &actorpb.ActorsAnswer{Total: uint64(len(list)), Rate: new(TotalRate(list)), Actors: First(list, q.Sort, q.Limit)}
}

// maxInstances limits the instances of each data model in a detail view.
const maxInstances = 1000

// Inspect describes a service on any node without activating it. The error is of kind
// [errdefs.KindNotFound] if there is no such service, and [errdefs.KindUnavailable] on a timeout.
// If the owner does not respond, the result still has its Node.
func (a *Querier) Inspect(ctx context.Context, identity string) (service.Info, error) {
	key, err := parseIdentity(identity)
	if err != nil {
		return service.Info{}, err
	}
	owner := cmp.Or(a.cfg.Owner(key), a.cfg.Self)
	m, err := One[*actorpb.ActorAnswer](ctx, a, owner, func(id uint64) proto.Message { return &actorpb.ActorQuery{Id: id, Identity: identity} })
	if err != nil {
		return service.Info{Activation: service.Activation{Node: owner}}, err
	}
	if m.Error != "" {
		return service.Info{}, &errdefs.Error{Kind: errdefs.Kind(m.Kind), Message: m.Error}
	}
	row := FromActivation(service.Kind, owner, &actorpb.Activation{Identity: identity, Pid: m.Pid, Stats: m.Stats})
	return service.Info{
		Activation: row.Activation, Revision: m.Revision, Serves: naming.DataModel(m.Serves),
		V1: int(m.InstancesV1), V2: int(m.Instances), V1State: fromState(m.V1State), V2State: fromState(m.V2State),
		Pending: m.Pending, LastBeat: time.Duration(m.LastBeat),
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
		Pending: i.Pending, LastBeat: int64(i.LastBeat),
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
