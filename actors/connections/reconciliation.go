package connections

import (
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// reconciliation is the command that brings a service to a connection's desired state. It blocks,
// so it is executed outside the actor: by the goroutine of the client's request, which has to wait
// for it anyway, or else by a worker.
type reconciliation struct {
	key        naming.Key
	generation uint64
	origin     events.Origin
	closed     bool // the connection has closed
	command    naming.Command
}

// tooLate ends a request's offer to execute a reconciliation, because the actor was busy.
var tooLate = &reconciliation{}

// foreground executes a reconciliation on the goroutine of its request, unless too many are in flight.
func (c *connection) foreground(r *reconciliation) {
	select {
	case c.clients.inFlight <- struct{}{}:
		defer func() { <-c.clients.inFlight }()
		c.execute(r)
	default:
		c.background(r)
	}
}

// background queues a reconciliation for a worker.
func (c *connection) background(r *reconciliation) {
	all, q := c.clients, &c.clients.updates
	if r.closed {
		q = &all.removals
	}
	if q.add(c, r) {
		all.wg.Go(func() {
			for c, r := q.next(); r != nil; c, r = q.next() {
				c.executeInTurn(r)
			}
		})
	}
}

// executeInTurn executes a reconciliation once fewer than maxInFlight are in flight.
func (c *connection) executeInTurn(r *reconciliation) {
	all := c.clients
	if r.closed && all.cfg.Admit != nil {
		defer all.cfg.Admit(all.quit, c.info.Addr.Addr())()
	}
	select {
	case all.inFlight <- struct{}{}:
		defer func() { <-all.inFlight }()
	case <-all.quit.Done():
	}
	c.execute(r)
}

var errInterrupted = errdefs.Unavailable("the request was interrupted by an internal error: retry it")

// execute executes the command, and tells the actor, even after a panic. A client that
// gives up does not cancel it, because the owner's response updates this node's replica.
func (c *connection) execute(r *reconciliation) {
	err := errInterrupted
	defer func() { c.clients.cfg.System.Root.Send(c.pid, &reconciled{r.key, r.generation, err}) }()
	ctx := events.WithOrigin(c.clients.quit, r.origin)
	_, err = c.clients.cfg.Registry.Do(ctx, r.key, r.command)
}
