package connections

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/internal/naming"
)

// maxResults limits the actors, publications or subscriptions in one response.
const maxResults = 10_000

// Actors returns the client actors of all nodes; see [query.Querier.Actors].
func (c *Clients) Actors(ctx context.Context, f query.Filter) (total int, list []query.Actor) {
	if f.Active != nil && !*f.Active {
		return 0, nil // a client actor is active for as long as its connection lasts
	}
	limit := min(max(f.Limit, 1), maxResults) // a limit of 0 would also skip the total
	c.queryAll(ctx, f.Node, &actorpb.ClientsQuery{Name: f.Name, Limit: uint32(limit)}, func(node string, a *actorpb.ClientsAnswer) {
		total += int(a.Total)
		for _, x := range a.Actors {
			list = append(list, query.FromActivation(ClientKind, node, x))
		}
	})
	return total, query.First(list, f.Limit)
}

// Inspect finds the actor of a connection on any node. state is nil if the actor does not respond.
func (c *Clients) Inspect(ctx context.Context, id string) (row query.Actor, state *actorpb.ClientState, found bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.queryAll(ctx, "", &actorpb.ClientsQuery{Name: id, Limit: maxResults, Inspect: true}, func(node string, a *actorpb.ClientsAnswer) {
		for _, x := range a.Actors {
			if x.Identity == id {
				row, state, found = query.FromActivation(ClientKind, node, x), a.Client, true
				cancel() // do not wait for a node that is down
			}
		}
	})
	return row, state, found
}

// queryAll queries one node, or all nodes including this one if node is "".
func (c *Clients) queryAll(ctx context.Context, node string, q *actorpb.ClientsQuery, add func(string, *actorpb.ClientsAnswer)) {
	if node == "" || node == c.cfg.Self {
		add(c.cfg.Self, c.handleQuery(q))
	}
	query.All(ctx, c.cfg.Querier, node, func(id uint64) proto.Message {
		numbered := proto.CloneOf(q)
		numbered.Id = id
		return numbered
	}, add)
}

// list adds the matching actors of this node to out.
func (c *Clients) list(q *actorpb.ClientsQuery, out *actorpb.ClientsAnswer) {
	c.mu.Lock()
	open := maps.Clone(c.open)
	c.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(open)) {
		if !strings.Contains(id, q.Name) {
			continue
		}
		if out.Total++; len(out.Actors) < int(q.Limit) {
			out.Actors = append(out.Actors, open[id].activation())
		}
	}
}

func (c *connection) activation() *actorpb.Activation {
	return query.ToActivation(c.meter.Read(c.info.ID, c.pid))
}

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
	out.Actors = []*actorpb.Activation{conn.activation()}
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
	return out[:min(maxResults, len(out))]
}

func (c *connection) subscriptions() (out []*actorpb.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range slices.SortedFunc(maps.Keys(c.subs), naming.Key.Compare) {
		out = append(out, actorpb.FromKey(key))
	}
	return out[:min(maxResults, len(out))]
}
