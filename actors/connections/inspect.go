package connections

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/actors/service"
	"nactor/internal/naming"
)

// Actors returns the client actors of all nodes; see [query.Querier.Actors].
func (c *Clients) Actors(ctx context.Context, f query.Filter) (l query.Listing) {
	if f.Active != nil && !*f.Active {
		return l // a client actor is active for as long as its connection lasts
	}
	limit := max(f.Limit, 1) // a limit of 0 would also skip the total
	l.Silent = query.Everywhere(ctx, c.cfg.Querier, f.Node, func(id uint64) proto.Message {
		return &actorpb.ClientsQuery{Id: id, Name: f.Name, Limit: uint32(limit), Sort: f.Sort}
	}, func(node string, a *actorpb.ClientsAnswer) { l.Add(ClientKind, node, a.Total, a.GetRate(), a.Actors) })
	return l
}

// Inspect finds the actor of a connection on any node. state is nil if the actor does not respond.
func (c *Clients) Inspect(ctx context.Context, id string) (row query.Actor, state *actorpb.ClientState, found bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	query.Everywhere(ctx, c.cfg.Querier, "", func(n uint64) proto.Message {
		return &actorpb.ClientsQuery{Id: n, Name: id, Limit: 1, Inspect: true}
	}, func(node string, a *actorpb.ClientsAnswer) {
		for _, x := range a.Actors {
			if x.Identity == id {
				row, state, found = query.FromActivation(ClientKind, node, x), a.Client, true
				cancel() // do not wait for a node that is down
			}
		}
	})
	return row, state, found
}

// list adds the matching actors of this node to out.
func (c *Clients) list(q *actorpb.ClientsQuery, out *actorpb.ClientsAnswer) {
	if q.Name == "" && q.Sort == "" {
		all := c.byID()
		out.Total = uint64(len(all))
		for _, conn := range all[:min(int(q.Limit), len(all))] {
			out.Actors = append(out.Actors, query.ToActivation(conn.activation()))
		}
		return
	}
	before := map[string]uint64{} // messages handled, by PID
	if q.Sort != "" {
		for _, a := range c.matching(q.Name) {
			before[a.PID] = a.Handled
		}
		time.Sleep(service.SampleTime)
	}
	list := c.matching(q.Name)
	for i := 0; q.Sort != "" && i < len(list); i++ {
		list[i].Measured = true
		list[i].Rate = float64(list[i].Handled - before[list[i].PID])
	}
	out.Total, out.Actors = uint64(len(list)), query.First(list, q.Sort, q.Limit)
	out.Rate = new(query.TotalRate(list))
}

// byID returns the open connections, sorted. They are sorted outside the lock, and only after a change.
func (c *Clients) byID() []*connection {
	c.mu.Lock()
	if c.sorted == nil {
		list := slices.Collect(maps.Values(c.open))
		c.sorted = sync.OnceValue(func() []*connection {
			slices.SortFunc(list, func(a, b *connection) int { return strings.Compare(a.info.ID, b.info.ID) })
			return list
		})
	}
	sorted := c.sorted
	c.mu.Unlock()
	return sorted()
}

// matching returns the actors of this node whose identity contains substr.
func (c *Clients) matching(substr string) (out []service.Activation) {
	for _, conn := range c.byID() {
		if strings.Contains(conn.info.ID, substr) {
			out = append(out, conn.activation())
		}
	}
	return out
}

func (c *connection) activation() service.Activation { return c.meter.Read(c.info.ID, c.pid) }

// describe asks a client actor what it publishes.
type describe struct {
	query.Inspection
	reply chan []*actorpb.Publication // capacity 1
}

// inspect adds one actor and its state to out, if it is on this node.
func (c *Clients) inspect(id string, out *actorpb.ClientsAnswer) {
	c.mu.Lock()
	conn := c.open[id]
	c.mu.Unlock()
	if conn == nil {
		return
	}
	out.Actors = []*actorpb.Activation{query.ToActivation(conn.activation())}
	m := &describe{reply: make(chan []*actorpb.Publication, 1)}
	c.cfg.System.Root.Send(conn.pid, m)
	select {
	case published := <-m.reply:
		out.Client = &actorpb.ClientState{
			Addr: conn.info.Addr.String(), Agent: conn.info.Agent, App: conn.info.App,
			Publications: published, Subscriptions: conn.subscriptions(),
		}
	case <-time.After(query.Timeout / 2): // so that the row still reaches the requesting node in time
	}
}

func (c *client) publications() (out []*actorpb.Publication) {
	for _, key := range slices.SortedFunc(maps.Keys(c.pubs), naming.Key.Compare) {
		for _, in := range c.pubs[key].desired {
			out = append(out, &actorpb.Publication{Key: actorpb.FromKey(key), Addr: actorpb.FromAddr(in.Addr())})
		}
	}
	return out
}

func (c *connection) subscriptions() (out []*actorpb.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range slices.SortedFunc(maps.Keys(c.subs), naming.Key.Compare) {
		out = append(out, actorpb.FromKey(key))
	}
	return out
}
