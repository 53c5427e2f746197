package connections

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
)

// Front is where clients of 2.x are connected to a node. Its methods return at once.
type Front interface {
	// Load tells how many there are. Node is left empty.
	Load() Load
	// Shrink sends so many clients to another server, at ip:port or any that they know, that
	// keep are left.
	Shrink(keep int, redirect string)
}

// Load is how many clients of 2.x a node has.
type Load struct {
	Node   string // id
	Serves bool   // takes such clients
	All    int
	SDK    int     // of them, those that say that they are an SDK
	Limits string  // the rule of limits, Nacos's JSON
	Load   float64 // of the host, a minute's average; negative: not known

	Release  string // of the program; "": not known
	DiskFree int64  // bytes that its data may still take; 0: not known
}

// Announce tells which front holds this node's connections.
func (c *Clients) Announce(f Front) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.front = f
}

func (c *Clients) announced() Front {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.front
}

// Loads returns how many clients this node and those that answer have, this node first.
func (c *Clients) Loads(ctx context.Context) []Load {
	out := []Load{loadOf(c.cfg.Self, c.answer(&actorpb.ClientsQuery{}))}
	query.All(ctx, c.cfg.Asker, "", func(id uint64) proto.Message { return &actorpb.ClientsQuery{Id: id} }, func(node string, a *actorpb.ClientsAnswer) {
		out = append(out, loadOf(node, a))
	})
	return out
}

// Shrink has a node send clients elsewhere, see [Front]. Kind [naming.KindUnavailable] when it
// did not answer.
func (c *Clients) Shrink(ctx context.Context, node string, keep int, redirect string) error {
	if node == c.cfg.Self {
		if f := c.announced(); f != nil {
			f.Shrink(keep, redirect)
		}
		return nil
	}
	_, err := query.One[*actorpb.ClientsAnswer](ctx, c.cfg.Asker, node, func(id uint64) proto.Message {
		return &actorpb.ClientsQuery{Id: id, Shrink: true, Keep: int64(keep), Redirect: redirect}
	})
	return err
}

// answer answers a question for this node's clients.
func (c *Clients) answer(q *actorpb.ClientsQuery) *actorpb.ClientsAnswer {
	out := &actorpb.ClientsAnswer{}
	switch {
	case q.Inspect:
		c.inspect(q.Name, out)
	case q.Limit > 0:
		c.list(q, out)
	}
	f := c.announced()
	if f == nil {
		return out
	}
	if q.Shrink {
		f.Shrink(int(q.Keep), q.Redirect)
	}
	l := f.Load()
	out.Serves, out.All, out.Sdk, out.Limits, out.Load = true, int64(l.All), int64(l.SDK), l.Limits, l.Load
	out.Release, out.DiskFree = l.Release, l.DiskFree
	return out
}

func loadOf(node string, a *actorpb.ClientsAnswer) Load {
	return Load{Node: node, Serves: a.Serves, All: int(a.All), SDK: int(a.Sdk), Limits: a.Limits, Load: a.Load, Release: a.Release, DiskFree: a.DiskFree}
}
