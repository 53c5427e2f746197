package connections

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// ClientKind is the kind of the connection actors.
const ClientKind = "client"

// client is the actor of one connection. It holds the desired state, which is the instances that
// the client has asked to publish, and reconciles the registry with it. Registry requests run
// outside the actor, one at a time for each service.
type client struct {
	*Clients
	*connection
	ctx      actor.Context
	pubs     map[naming.Key]*publication
	closed   bool
	detached bool   // closed, but its instances stay registered
	verified uint64 // the stamp of the last verify message; 0 if there may be work nevertheless
}

// publication is what a client publishes in one service.
type publication struct {
	desired    []*naming.Instance
	named      *naming.Addr       // by the request for desired
	origin     events.Origin      // of the request for desired
	accepted   []*naming.Instance // desired, as of the last successful reconciliation
	settled    bool               // the last reconciliation succeeded
	version    naming.Version     // of the last [naming.Publication] sent
	generation uint64             // counts the changes to desired
	busy       bool               // a reconciliation is in flight
	waiters    []waiter
	partition  int
	verified   uint64 // the stamp at which [client.verify] last found nothing missing, or 0
}

// waiter waits until a generation has been sent to the registry.
type waiter struct {
	generation uint64
	reply      chan<- error
}

// Messages to a client actor. A reply channel has room for the reply.
type (
	publish struct {
		key     naming.Key
		desired []*naming.Instance // empty to withdraw all
		named   *naming.Addr       // see [naming.Publish]
		origin  events.Origin
		reply   chan<- error
		handoff *atomic.Pointer[reconciliation] // while it is nil, the sender offers to execute one
	}
	reconciled struct { // a reconciliation has finished
		key        naming.Key
		generation uint64
		err        error
	}
	verify struct { // compare the registry with the desired state
		stamp uint64 // differs from the previous one if any partition or the cluster has changed
	}
	found struct { // the registry has this instance of the connection; it may be stale
		key      naming.Key
		instance *naming.Instance
	}
	disconnect struct {
		detach  bool   // its instances stay registered
		failure string // why the server has closed it, if it has
	}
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
	case *found:
		c.found(m)
	case *disconnect:
		c.disconnect(m)
	case *describe:
		m.reply <- c.publications()
	case *actor.Restarting:
		// The desired state is lost. Waiting callers time out, and the client registers again.
		for key := range c.pubs {
			c.sweepAgain(key)
		}
		c.pubs = map[naming.Key]*publication{}
		c.reset()
	}
}

// reset asks the client to reconnect, which is the only way to tell it that a registration is gone.
func (c *client) reset() {
	if c.info.Reset != nil && !c.closed {
		c.info.Reset()
	}
}

func (c *client) publication(key naming.Key) *publication {
	if c.pubs[key] == nil {
		c.pubs[key] = &publication{partition: key.Partition()}
	}
	return c.pubs[key]
}

func (c *client) publish(m *publish) {
	switch {
	case c.closed:
		m.reply <- errClosed
		return
	case len(m.desired) == 0 && c.pubs[m.key] == nil && m.named == nil:
		m.reply <- nil
		return
	}
	p := c.publication(m.key)
	if !p.busy && slices.EqualFunc(p.desired, m.desired, (*naming.Instance).Same) && c.inSync(m.key, p) {
		m.reply <- nil // repeated
		return
	}
	p.desired, p.named, p.origin, p.version = m.desired, m.named, m.origin, c.cfg.Version()
	p.generation++
	p.waiters = append(p.waiters, waiter{p.generation, m.reply})
	if p.busy {
		return
	}
	if r := c.plan(m.key, p); !m.handoff.CompareAndSwap(nil, r) {
		c.background(r)
	}
}

// plan begins the reconciliation that brings a service to the desired state.
func (c *client) plan(key naming.Key, p *publication) *reconciliation {
	if r, ended := c.cfg.Views.Withdrawal(key, c.identity); ended && len(p.desired) > 0 && r.Version.Compare(p.version) > 0 {
		p.version = r.Version
	}
	// Only a request gets a new version. A repair or a close must not outrank what the client has
	// published over another connection since.
	p.version = p.version.Next()
	return c.begin(key, p, naming.Publish{Publication: naming.NewPublication(c.identity, p.version, p.desired), Named: p.named, Closed: c.closed})
}

// begin marks a publication as busy until the reconciliation that it returns has been executed.
func (c *client) begin(key naming.Key, p *publication, cmd naming.Publish) *reconciliation {
	p.busy = true
	return &reconciliation{key: key, generation: p.generation, origin: p.origin, closed: c.closed, command: cmd}
}

func (c *client) reconciled(m *reconciled) {
	p := c.pubs[m.key]
	if p == nil {
		return
	}
	p.busy, p.settled = false, m.err == nil
	p.verified, c.verified = 0, 0
	c.sweepAgain(m.key) // the command may have failed, and a busy publication ignores found
	switch kind := errdefs.KindOf(m.err); {
	case m.generation != p.generation:
	case m.err == nil:
		p.accepted = p.desired
	case kind != errdefs.KindInvalid && kind != errdefs.KindRejected && kind != errdefs.KindNotFound: // verify retries
	case len(p.waiters) > 0:
		p.desired = p.accepted
	default: // a repair, of which the client knows nothing
		p.desired, p.accepted = nil, nil
		c.reset()
	}
	p.waiters = slices.DeleteFunc(p.waiters, func(w waiter) bool {
		if w.generation > m.generation {
			return false
		}
		w.reply <- m.err
		return true
	})
	switch {
	case m.generation != p.generation:
		c.advance(m.key, p)
	case c.closed, len(p.desired) == 0 && p.settled:
		delete(c.pubs, m.key) // sweep finds any leftovers
	}
	c.stopIfDone()
}

// advance starts what a publication that is not busy has to do after a change of its generation.
func (c *client) advance(key naming.Key, p *publication) {
	if !c.detached {
		c.background(c.plan(key, p))
		return
	}
	for _, w := range p.waiters {
		w.reply <- errClosed
	}
	p.waiters = nil
	// Mark it as detached, so that the client's next connection ends it.
	if listed := c.listed(key); listed != nil {
		c.background(c.begin(key, p, naming.Publish{Publication: listed.Detach()}))
		return
	}
	c.sweepAgain(key)
	delete(c.pubs, key)
}

// inSync reports whether the registry has the desired state. It may have lost it if the node that
// had it died, this node was paused, or an operator removed the service.
func (c *client) inSync(key naming.Key, p *publication) bool {
	if !p.settled {
		return false
	}
	listed := c.listed(key)
	return listed != nil && listed.Version == p.version
}

// verify repairs the publications that are not in sync. That can change only with their partition
// or with the cluster, so it checks no others.
func (c *client) verify() {
	changes := c.cfg.Views.ClusterChanges()
	for key, p := range c.pubs {
		switch stamp := 1 + changes + c.cfg.Views.Changes(p.partition); {
		case p.busy, p.verified == stamp:
		case c.inSync(key, p):
			p.verified = stamp
		case len(p.desired) > 0 && c.mayBeGone(key):
			c.verified = 0 // wait for a sign of life
		default:
			c.background(c.plan(key, p))
		}
	}
}

// maxIdle is how long a live client can be silent. SDKs send a health check every 5 s.
const maxIdle = 20 * time.Second

// mayBeGone reports whether a repair could bring back a client that has died or moved: it has been
// silent for long, or ever since its publication was ended.
func (c *client) mayBeGone(key naming.Key) bool {
	limit := maxIdle
	if r, ended := c.cfg.Views.Withdrawal(key, c.identity); ended {
		limit = min(limit, c.cfg.Clock.Now().Since(r.RemovedAt))
	}
	return c.info.Idle != nil && c.info.Idle() >= limit
}

// found withdraws an instance that is in the registry but not in the desired state. If it belongs to
// an outdated publication, verify replaces that.
func (c *client) found(m *found) {
	if p := c.pubs[m.key]; c.detached || p != nil && (p.busy || len(p.desired) > 0) {
		return
	}
	p := c.publication(m.key)
	if m.instance.Version.Compare(p.version) > 0 {
		p.version = m.instance.Version
	}
	c.background(c.plan(m.key, p))
}

func (c *client) disconnect(m *disconnect) {
	c.closed, c.detached = true, m.detach
	origin := events.Origin{Cause: events.ConnectionClosed, Source: c.info.Addr.Addr(), Failure: m.failure}
	for key, p := range c.pubs {
		p.desired, p.origin = nil, origin
		if p.generation++; !p.busy {
			c.advance(key, p)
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
