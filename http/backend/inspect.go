package backend

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/actors/connections"
	"nactor/actors/query"
	driver "nactor/actors/rollout"
	"nactor/actors/service"
	"nactor/actors/upgrade"
	"nactor/cluster/members"
	"nactor/internal/adminapi"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Inspector implements [http.Inspector] for all kinds of actors.
type Inspector struct {
	Directory *members.Directory
	Querier   *query.Querier
	Clients   *connections.Clients
	Upgrade   *upgrade.Upgrade
	Driver    *driver.Host
}

// listers returns, for each kind of actor, the function that counts and lists them.
func (in *Inspector) listers() map[string]func(context.Context, query.Filter) query.Listing {
	return map[string]func(context.Context, query.Filter) query.Listing{
		service.Kind:           in.Querier.Actors,
		connections.ClientKind: in.Clients.Actors,
		upgrade.Kind:           in.Upgrade.Actors,
		driver.Kind:            in.rolloutActors,
	}
}

// Actors implements http.Inspector.
func (in *Inspector) Actors(ctx context.Context, q adminapi.ActorQuery) (out adminapi.ActorList) {
	end := q.Page * q.Size
	f := query.Filter{Name: q.Name, Sort: q.Sort, Limit: min(end, adminapi.MaxActors)}
	if q.State != "" {
		f.Active = new(q.State == adminapi.ActorActive)
	}
	if q.Node != "" {
		f.Node = in.Directory.IDOf(q.Node)
		if f.Node == "" {
			return out
		}
	}
	var (
		wg         sync.WaitGroup
		mu         sync.Mutex
		all        []query.Actor
		incomplete = map[string]string{} // reasons, by node
	)
	if q.Summary {
		wg.Go(func() { out.Nodes = in.summary(ctx) }) // in the same second as the rows
	}
	for kind, list := range in.listers() {
		if q.Kind != "" && q.Kind != kind {
			continue
		}
		wg.Go(func() { // concurrently: a node that is down uses up the whole timeout
			l := list(ctx, f)
			mu.Lock()
			defer mu.Unlock()
			out.Count, all = out.Count+l.Total, append(all, l.Actors...)
			for _, node := range l.Silent {
				incomplete[in.Directory.AddrOf(node)] = adminapi.NodeSilent
			}
		})
	}
	wg.Wait()
	order := query.Compare(q.Sort)
	slices.SortFunc(all, func(a, b query.Actor) int { return order(a.Activation, b.Activation) })
	for i, a := range all {
		if i >= end-q.Size && i < end {
			out.Actors = append(out.Actors, in.row(a))
		}
	}
	for _, node := range slices.Sorted(maps.Keys(incomplete)) {
		out.Incomplete = append(out.Incomplete, adminapi.IncompleteNode{Node: node, Reason: incomplete[node]})
	}
	return out
}

func (in *Inspector) row(a query.Actor) adminapi.Actor {
	state := adminapi.ActorPassivated
	if a.Active {
		state = adminapi.ActorActive
	}
	row := adminapi.Actor{
		Identity: a.Identity, Kind: a.Kind, Node: in.Directory.AddrOf(a.Node), PID: a.PID, State: state,
		Mailbox: a.Mailbox, Handled: a.Handled, Restarts: a.Restarts, IdleMillis: millis(a.Idle),
	}
	if a.Measured {
		row.Rate = new(service.RoundRate(a.Rate))
	}
	if a.Measured && a.Kind == service.Kind {
		row.Instances = &a.Instances
	}
	return row
}

// millis returns nil for a negative duration, which means never.
func millis(d time.Duration) *int64 {
	if d < 0 {
		return nil
	}
	return new(d.Milliseconds())
}

// silent names the node whose query has failed by its address. Without a node, it returns err.
func (in *Inspector) silent(node string, err error) error {
	if node == "" {
		return err
	}
	return errdefs.Unavailable("node %s, which hosts the actor, did not respond in time", in.Directory.AddrOf(node))
}

// Actor implements http.Inspector. The format of the identity determines the kind.
func (in *Inspector) Actor(ctx context.Context, identity string) (adminapi.ActorDetail, error) {
	if _, ok := naming.ParseIdentity(identity); ok {
		return in.service(ctx, identity)
	}
	if identity == upgrade.Identity {
		return in.coordinator(ctx)
	}
	if identity == driver.Identity {
		list := in.rolloutActors(ctx, query.Filter{}).Actors
		if len(list) == 0 {
			return adminapi.ActorDetail{}, errdefs.NotFound("no rollout is active, or the node that drives them does not respond")
		}
		return adminapi.ActorDetail{Actor: in.row(list[0])}, nil
	}
	return in.client(ctx, identity)
}

func (in *Inspector) service(ctx context.Context, identity string) (adminapi.ActorDetail, error) {
	s, err := in.Querier.Inspect(ctx, identity)
	if err != nil {
		return adminapi.ActorDetail{}, in.silent(s.Node, err)
	}
	row := in.row(query.Actor{Activation: s.Activation, Kind: service.Kind})
	d := &adminapi.ServiceDetail{
		Mode: s.Serves.String(), Revision: s.Revision, V1Instances: s.V1, V2Instances: s.V2, LastBeatMillisAgo: millis(s.LastBeat),
		V1: serviceState(s.V1State, s.Serves == naming.V1), V2: serviceState(s.V2State, s.Serves == naming.V2),
	}
	if s.Pending {
		d.PendingDoubleWrite = 1
	}
	return adminapi.ActorDetail{Actor: row, ServiceDetail: d}, nil
}

func serviceState(v *naming.View, serves bool) *adminapi.ServiceState {
	if v == nil {
		return nil
	}
	s := &adminapi.ServiceState{Serves: serves, Instances: make([]adminapi.ActorInstance, len(v.Instances))}
	for i, x := range v.Instances {
		s.Instances[i] = adminapi.ActorInstance{
			IP: x.IP, Port: x.Port, Cluster: x.Cluster, Weight: x.Weight, Healthy: x.Healthy, Enabled: x.Enabled, Ephemeral: x.Ephemeral,
		}
		if x.Client != nil && !x.Client.IsMirror() { // a mirrored instance has no actor
			s.Instances[i].Client = x.Client.ID
		}
	}
	return s
}

func (in *Inspector) coordinator(ctx context.Context) (adminapi.ActorDetail, error) {
	if !in.Directory.Clustered() {
		return adminapi.ActorDetail{}, errdefs.NotFound("a standalone server has no upgrade coordinator")
	}
	a, err := in.Upgrade.Actor(ctx)
	if err != nil {
		return adminapi.ActorDetail{}, in.silent(a.Node, err)
	}
	if !a.Active { // querying the votes would activate it
		return adminapi.ActorDetail{Actor: in.row(a)}, nil
	}
	e, err := in.Upgrade.Explain(ctx)
	if err != nil {
		return adminapi.ActorDetail{}, err
	}
	d := &adminapi.CoordinatorDetail{Phase: e.Phase, WaitsFor: e.WaitsFor, Votes: make([]adminapi.Vote, len(e.Members))}
	if e.Epoch > 0 {
		d.LastDecision = &e.State
	}
	for i, m := range e.Members {
		d.Votes[i] = adminapi.Vote{Node: m.Address, Version: m.Version, Status: m.Status, Ready: m.Ready, Reasons: m.Reasons}
		if m.Ready != nil {
			d.Votes[i].Epoch, d.Votes[i].Age = &m.Epoch, &m.ReportAge
		}
	}
	return adminapi.ActorDetail{Actor: in.row(a), CoordinatorDetail: d}, nil
}

func (in *Inspector) client(ctx context.Context, identity string) (adminapi.ActorDetail, error) {
	a, state, found := in.Clients.Inspect(ctx, identity)
	if !found {
		return adminapi.ActorDetail{}, errdefs.Invalid("identity %q is not of the form namespace@@group@@service, "+
			"and no connected client has it", identity)
	}
	if state == nil {
		return adminapi.ActorDetail{Actor: in.row(a)}, nil
	}
	d := &adminapi.ClientDetail{
		Address: state.Addr, Agent: state.Agent, App: state.App,
		Publications:  make([]adminapi.ClientInstance, len(state.Publications)),
		Subscriptions: make([]adminapi.ClientSubscription, len(state.Subscriptions)),
	}
	for i, p := range state.Publications {
		addr := p.Addr.Naming()
		d.Publications[i] = adminapi.ClientInstance{Service: p.Key.Naming().String(), IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster}
	}
	for i, key := range state.Subscriptions {
		d.Subscriptions[i].Service = key.Naming().String()
	}
	return adminapi.ActorDetail{Actor: in.row(a), ClientDetail: d}, nil
}
