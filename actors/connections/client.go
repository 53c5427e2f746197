package connections

import (
	"context"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/naming"
)

// ClientKind is the kind of the connection actors.
const ClientKind = "client"

// client is the actor of one connection. It holds the desired state, which is the instances that
// the client has asked to publish, and reconciles the registry with it. Registry requests run in
// the background, one at a time for each service.
type client struct {
	*Clients
	*connection
	ctx      actor.Context
	pubs     map[naming.Key]*publication
	closed   bool
	detached bool   // closed, but its instances stay registered
	verified uint64 // the stamp of the last verify message; 0 if a reconciliation has ended since
}

// publication is what a client publishes in one service.
type publication struct {
	desired    []*naming.Instance
	applied    []*naming.Instance // desired, as of the last successful reconciliation
	published  []naming.Addr      // addresses that this connection may have registered
	generation uint64             // counts the changes to desired
	busy       bool               // a reconciliation is in flight
	waiters    []waiter
	partition  int
	verified   uint64 // the stamp at which [client.verify] last found nothing missing, or 0
}

// waiter waits until a generation has been sent to the registry.
type waiter struct {
	generation uint64
	reply      func(error)
}

// Messages to a client actor. reply must not block.
type (
	publish struct {
		key     naming.Key
		desired []*naming.Instance // empty to withdraw all
		reply   func(error)
	}
	reconciled struct { // a reconciliation has finished
		key        naming.Key
		generation uint64
		err        error
	}
	verify struct { // compare the registry with the desired state
		stamp uint64 // differs from the previous one if any partition has changed or a process was lost
	}
	staleInstance struct { // the registry lists this address for the connection; it may be stale
		key  naming.Key
		addr naming.Addr
	}
	disconnect struct{ detach bool } // with detach, its instances stay registered
)

// Receive implements actor.Actor.
func (c *client) Receive(ctx actor.Context) {
	c.ctx = ctx
	switch m := ctx.Message().(type) {
	case *publish:
		c.publish(m)
	case *reconciled:
		c.reconciled(m)
	case *verify:
		if c.verified != m.stamp {
			c.verified = m.stamp
			c.verify()
		}
	case *staleInstance:
		c.staleInstance(m)
	case *disconnect:
		c.disconnect(m.detach)
	case *describe:
		m.reply <- c.publications()
	case *actor.Restarting:
		// The desired state is lost. Waiting callers time out and retry.
		for key := range c.pubs {
			c.sweepAgain(key)
		}
		c.pubs = map[naming.Key]*publication{}
	}
}

func (c *client) publish(m *publish) {
	if c.closed {
		m.reply(errClosed)
		return
	}
	p := c.pubs[m.key]
	if p == nil {
		if len(m.desired) == 0 {
			m.reply(nil)
			return
		}
		p = &publication{partition: m.key.Partition()}
		c.pubs[m.key] = p
	}
	if !p.busy && len(p.applied) > 0 && slices.EqualFunc(p.applied, m.desired, (*naming.Instance).Same) && !c.anyMissing(m.key, p) {
		m.reply(nil) // repeated
		return
	}
	p.desired = m.desired
	p.generation++
	p.waiters = append(p.waiters, waiter{p.generation, m.reply})
	if !p.busy {
		c.reconcile(m.key, p)
	}
}

// reconcile sends the commands that bring a service to the desired state.
func (c *client) reconcile(key naming.Key, p *publication) {
	var commands []naming.Command
	for _, addr := range p.published {
		if !slices.ContainsFunc(p.desired, func(in *naming.Instance) bool { return in.Addr() == addr }) {
			commands = append(commands, naming.Deregister{Addr: addr, Ephemeral: true, Client: c.info.ID})
		}
	}
	view := c.cfg.Views.View(key)
	for _, in := range p.desired {
		if slices.ContainsFunc(p.applied, in.Same) && !c.isMissing(view, in) {
			continue // unchanged; every publish request repeats all instances
		}
		if !slices.Contains(p.published, in.Addr()) {
			p.published = append(p.published, in.Addr())
		}
		clone := *in // the registry takes ownership of the instance
		clone.Client = c.identity
		commands = append(commands, naming.Register{Instance: &clone})
	}
	p.busy = true
	root, self, generation := c.ctx.ActorSystem().Root, c.ctx.Self(), p.generation
	c.background(func(ctx context.Context) {
		var err error
		for _, cmd := range commands {
			reqCtx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
			if _, e := c.cfg.Registry.Do(reqCtx, key, cmd); e != nil && err == nil {
				err = e
			}
			cancel()
		}
		root.Send(self, &reconciled{key, generation, err})
	})
}

func (c *client) reconciled(m *reconciled) {
	p := c.pubs[m.key]
	if p == nil {
		return
	}
	p.busy, p.applied = false, nil
	p.verified, c.verified = 0, 0
	c.sweepAgain(m.key) // the commands may have failed, and a busy publication ignores staleInstance
	switch kind := naming.KindOf(m.err); {
	case m.err == nil && m.generation == p.generation:
		p.published, p.applied = p.published[:0], p.desired
		for _, in := range p.desired {
			p.published = append(p.published, in.Addr())
		}
	case m.err != nil && m.generation == p.generation && (kind == naming.KindInvalid || kind == naming.KindRejected || kind == naming.KindNotFound):
		p.desired = nil // retries would be rejected too
	}
	p.waiters = slices.DeleteFunc(p.waiters, func(w waiter) bool {
		if w.generation > m.generation {
			return false
		}
		w.reply(m.err)
		return true
	})
	switch {
	case c.detached:
		delete(c.pubs, m.key)
		c.stopIfDone()
		return
	case m.generation != p.generation:
		c.reconcile(m.key, p)
		return
	}
	if len(p.desired) == 0 && (m.err == nil || c.closed) {
		delete(c.pubs, m.key) // sweep finds any leftovers
	}
	c.stopIfDone()
}

// verify registers missing instances again. An instance can go missing only if its partition
// changes or a process is lost, so it checks no others.
func (c *client) verify() {
	losses := c.cfg.Losses()
	for key, p := range c.pubs {
		switch stamp := 1 + losses + c.cfg.Views.Changes(p.partition); {
		case p.busy, p.verified == stamp:
		case c.anyMissing(key, p):
			c.reconcile(key, p)
		default:
			p.verified = stamp
		}
	}
}

// anyMissing reports whether the registry lacks a desired instance of this connection. That happens
// when the node that had it died or was partitioned, an operator removed it, or a bridge or an HTTP
// client registered the same address. An address that another connection on a live node publishes
// does not count as missing.
func (c *client) anyMissing(key naming.Key, p *publication) bool {
	view := c.cfg.Views.View(key)
	return slices.ContainsFunc(p.desired, func(in *naming.Instance) bool { return c.isMissing(view, in) })
}

func (c *client) isMissing(view *naming.View, in *naming.Instance) bool {
	if view == nil {
		return true
	}
	listed := view.FindClient(in.IP, in.Port, true)
	return listed == nil || listed.Client == nil || listed.Client.IsMirror() || listed.Client.ID != c.info.ID && !c.cfg.ProcessAlive(listed.Client.Node)
}

// staleInstance withdraws an instance that is in the registry but not in the desired state.
func (c *client) staleInstance(m *staleInstance) {
	p := c.pubs[m.key]
	if p == nil {
		p = &publication{partition: m.key.Partition()}
		c.pubs[m.key] = p
	}
	if p.busy || slices.ContainsFunc(p.desired, func(in *naming.Instance) bool { return in.Addr() == m.addr }) {
		return
	}
	if !slices.Contains(p.published, m.addr) {
		p.published = append(p.published, m.addr)
	}
	c.reconcile(m.key, p)
}

func (c *client) disconnect(detach bool) {
	c.closed, c.detached = true, detach
	for key, p := range c.pubs {
		p.desired = nil
		p.generation++
		switch {
		case detach && !p.busy:
			c.sweepAgain(key)
			delete(c.pubs, key)
		case !p.busy:
			c.reconcile(key, p)
		}
	}
	c.stopIfDone()
}

// stopIfDone stops the actor once the connection is closed and no work is left.
func (c *client) stopIfDone() {
	if c.closed && len(c.pubs) == 0 {
		c.ctx.Stop(c.ctx.Self())
	}
}
