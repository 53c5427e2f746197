package connections

import (
	"context"
	"maps"

	"nactor/internal/naming"
)

// sweep finds orphaned instances in the partitions [from, to) and deregisters them. An instance is
// orphaned if its connection to this process has closed or no longer publishes it, which means that
// its deregistration was lost. It skips a partition in which nothing has happened since its last
// sweep.
func (c *Clients) sweep(from, to int) {
	process := c.cfg.Process()
	c.mu.Lock()
	maps.DeleteFunc(c.detached, func(_ string, closedAt naming.Instant) bool {
		return closedAt.Add(naming.ConnectionGrace) <= c.cfg.Clock.Now()
	})
	c.mu.Unlock()
	for p := from; p < to; p++ {
		if changes := c.cfg.Views.Changes(p); c.swept[p].Swap(changes) == changes {
			continue
		}
		for _, v := range c.cfg.Views.Connected(p) {
			for _, in := range v.Instances {
				if in.Client != nil && in.Client.Node == process && !in.Client.IsMirror() { // a bridge removes its own instances
					c.sweepInstance(v.Key, in)
				}
			}
		}
	}
}

func (c *Clients) sweepInstance(key naming.Key, in *naming.Instance) {
	conn, detached := c.find(in.Client.ID)
	if conn != nil {
		c.cfg.System.Root.Send(conn.pid, &staleInstance{key, in.Addr()})
		if conn, _ = c.find(in.Client.ID); conn == nil { // its actor may have stopped first
			c.sweepAgain(key)
		}
		return
	}
	c.sweepAgain(key) // until the instance is gone
	if !detached {
		cmd := naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: in.Client.ID}
		c.tryBackground(func(ctx context.Context) {
			reqCtx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
			defer cancel()
			_, _ = c.cfg.Registry.Do(reqCtx, key, cmd)
		})
	}
}

// find returns an open connection, or nil and whether its instances are to stay for now.
func (c *Clients) find(id string) (conn *connection, detached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, detached = c.detached[id]
	return c.open[id], detached || c.detaching
}

// sweepAgain makes the next sweep visit a service's partition, even if that has not changed.
func (c *Clients) sweepAgain(key naming.Key) { c.swept[key.Partition()].Store(0) }

// tryBackground runs a request unless maxInFlight are in flight, in which case it is left to the
// next sweep.
func (c *Clients) tryBackground(request func(context.Context)) {
	select {
	case c.inFlight <- struct{}{}:
		c.wg.Go(func() {
			defer func() { <-c.inFlight }()
			request(c.quit)
		})
	default:
	}
}
