package connections

import (
	"context"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// sweep finds orphaned instances in the partitions [from, to) and deregisters them. An instance is
// orphaned if its connection to this process has closed or no longer publishes it, which means that
// its deregistration was lost. It skips a partition in which nothing has happened since its last
// sweep.
func (c *Clients) sweep(ctx context.Context, from, to int) {
	process := c.cfg.Process()
	for p := from; p < to; p++ {
		if changes := c.cfg.Views.Changes(p); c.swept[p].Swap(changes) == changes {
			continue
		}
		for _, v := range c.cfg.Views.Connected(p) {
			for _, in := range v.All() {
				// One instance stands for its publication. A bridge removes its own instances.
				if in.Ordinal == 1 && in.Client.Node == process && !in.Client.IsMirror() {
					c.sweepInstance(ctx, v, in)
				}
			}
		}
	}
}

func (c *Clients) sweepInstance(ctx context.Context, v *naming.View, in *naming.Instance) {
	conn, detached := c.find(in.Client.ID)
	if conn != nil {
		c.cfg.System.Root.Send(conn.pid, &found{v.Key, in})
		conn, _ = c.find(in.Client.ID)
		if conn == nil { // its actor may have stopped first
			c.sweepAgain(v.Key)
		}
		return
	}
	c.sweepAgain(v.Key) // until the instance is gone
	var cmd naming.Command
	switch p := v.Publications.Find(in.Client); {
	case !detached:
		cmd = naming.Publish{Publication: p.Withdrawal(), Closed: true}
	case !p.Detached:
		cmd = naming.Publish{Publication: p.Detach()}
	default:
		return
	}
	c.whenFree(ctx, func(ctx context.Context) {
		_, _ = c.cfg.Registry.Do(events.WithCause(ctx, events.ConnectionClosed), v.Key, cmd)
	})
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

// whenFree waits until fewer than maxInFlight requests are in flight, and then starts one.
func (c *Clients) whenFree(ctx context.Context, request func(context.Context)) {
	select {
	case c.inFlight <- struct{}{}:
		c.wg.Go(func() {
			defer func() { <-c.inFlight }()
			request(c.quit)
		})
	case <-ctx.Done():
	}
}
