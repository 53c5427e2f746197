package service

import (
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/naming/service"
)

// grain is an actor, and the service of this node that it works for at the moment; see sleep.go.
//
// Its state is a working copy of what readers are shown. Each step leaves changes; those are
// merged into the replica, told to the other nodes, and then the callers are answered. Whenever
// the replica knows more, or a write has failed, the state is made what the replica shows.
//
// Commands that come in while others wait in the mailbox are published together.
type grain struct {
	host *Host
	pid  *actor.PID
	*handle
	work
}

// memory is what a grain keeps while it sleeps.
type memory struct {
	state    service.Service
	revision *naming.Revision // of the stored records that the state includes
	begun    bool             // the state has been made

	moved  bool // another node owns the service: nothing is carried out any more
	wanted bool // this node does again: another grain has to take over

	ended naming.Instant // when an instance was last seen to end, or a bridge's to take its place

	alarm naming.Instant // that is set; 0: none
	rang  naming.Instant // when one last did

	handled uint64
	repairs int // of the state that does not serve, as the node knows of them
}

// work is what a grain has begun. It stays awake until that is done.
type work struct {
	call   *call          // being carried out
	task   task           // being run
	events []naming.Event // room for those of a step

	changes []naming.Registration // not published yet
	held    []*call               // answered once they are
	since   int                   // messages since the oldest of them

	batch            // not submitted to the store yet
	commit   *commit // in flight; nil: none
	queue    []*call // durable commands that wait for it
	followed bool    // the state was reloaded and lacks the batch or the commit

	leaving *passivate // waits for the commit under way
}

// done reports whether nothing is left to do.
func (w *work) done() bool {
	return len(w.changes)+len(w.held)+len(w.queue) == 0 && !w.writes() && w.leaving == nil
}

// writes reports whether a write is being collected or is in flight.
func (w *work) writes() bool { return w.commit != nil || !w.batch.empty() }

// maxBatch bounds how many commands are published at once, and so how long the first of them
// waits for the last.
const maxBatch = 256

// Receive implements actor.Actor.
func (g *grain) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *call:
		g.call = m
	case task:
		g.pending.Add(-1)
		g.task = m
	default:
		return
	}
	g.turn()
	if g.done() {
		g.since, g.followed = 0, false
		g.sleep()
	}
}

// turn works off the call or the task that has come.
func (g *grain) turn() {
	defer g.contain()
	if !g.begun && !g.moved {
		g.begin()
	}
	if t := g.task; t != nil {
		t.run(g)
		g.task = nil
	} else {
		g.take(g.call)
	}
	g.handled++
	g.noteRepairs()
	g.settle()
	g.rest()
}

// begin starts from what this node shows its readers.
func (g *grain) begin() {
	g.state, g.begun = service.Begin(g.host.serves(g.handle), g.key), true
	g.follow()
	g.settle()
}

// take carries out a call. A durable one waits for the commit under way, whose outcome may decide
// its own; others never wait for a disk.
func (g *grain) take(c *call) {
	g.call = c
	switch {
	case g.moved:
		c.err = ErrMoved
		g.reply(c)
	case (g.commit != nil || g.followed || g.commands[c.version]) && Durable(c.cmd):
		g.queue = append(g.queue, c)
	case g.admit(c):
		g.step(c, c.attempt())
	default:
		g.reply(c)
	}
	g.call = nil
}

// step lets the state make one step. c is nil when nobody asked for it.
func (g *grain) step(c *call, cmd naming.Command) {
	now := g.host.cfg.Clock.Now()
	if g.state.Structure() != g.host.serves(g.handle) {
		g.follow() // the cluster has switched
	}
	env := naming.Env{Now: now, Rules: g.host.rules.Load(), Draw: g.host.draw, Present: g.host.cfg.Present, Away: naming.Instant(g.host.away.Load()), DoubleWrite: g.host.doubleWrite.Load(), Events: g.events}
	if c != nil {
		env.Version = c.version
		if held, ok := g.outdated(c); ok {
			c.changes = []naming.Registration{held}
			// It is told again: the owner that told this node may have died before it told others.
			g.changes, g.held = append(g.changes, held), append(g.held, c)
			return
		}
	}
	if beat, ok := cmd.(naming.Beat); ok && c != nil && g.overtaken(beat, env) {
		c.result = naming.Result{Known: true, Interval: naming.BeatInterval(beat.Instance.Metadata)}
		g.reply(c)
		return
	}
	e := g.state.Step(env, cmd)
	first := len(g.changes)
	for _, event := range e.Events {
		if event.Kind == naming.InstanceRenewed && g.host.cfg.Alone {
			continue // only its version is new, which orders what different nodes say
		}
		if r, ok := event.Registration(); ok {
			r.Ended = now
			if r.Health == naming.Expired || stoodIn(r) {
				g.ended = now
			}
			g.changes = append(g.changes, r)
		}
	}
	clear(e.Events)
	g.events = e.Events[:0]
	if c == nil {
		g.collect(e.Records, nil)
		return
	}
	if r, ok := g.tombstone(cmd, env, now); ok && e.Err == nil && len(g.changes) == first {
		g.changes = append(g.changes, r)
	}
	c.result, c.err = e.Result, e.Err
	if c.reply != nil {
		c.changes = append(c.changes, g.changes[first:]...)
	}
	switch {
	case len(e.Records) > 0 || g.uncertain(cmd, e):
		g.collect(e.Records, c)
		g.deferChanges(first)
	case len(g.changes) > first:
		c.result.Unstored = c.reply != nil
		g.held = append(g.held, c)
	default:
		g.reply(c)
	}
}

// outdated reports whether a call comes too late, or again: its instance has been deregistered since, or
// has expired. It returns what is known of it. What this node has taken itself is never late.
func (g *grain) outdated(c *call) (naming.Registration, bool) {
	addr, ok := client(c.cmd)
	if !ok || c.version == (naming.Version{}) {
		return naming.Registration{}, false
	}
	held, ok := g.host.cfg.Views.Held(g.key, addr)
	return held, ok && held.Health == naming.Expired && held.Version.Compare(c.version) >= 0
}

// onItsWay is how long a heartbeat may be. Not longer: during a network partition the client may
// have registered again on the other side, and then relies on its heartbeats here.
const onItsWay = 500 * time.Millisecond

// overtaken reports whether a heartbeat may have been on its way when its instance was deregistered.
// The first one of a 1.x client comes with the instance, and would register it again. A client that
// goes on with its heartbeats is registered by the next one.
func (g *grain) overtaken(b naming.Beat, env naming.Env) bool {
	if b.Instance == nil {
		return false
	}
	if env.Now.Since(g.ended) >= onItsWay {
		return false
	}
	held, ok := g.host.cfg.Views.Held(g.key, b.Addr)
	if stoodIn(held) {
		return time.Duration(g.host.cfg.Time.Now()-held.Version.Time) < onItsWay
	}
	return ok && held.Deregistered() && env.Now.Since(held.Ended) < onItsWay
}

// stoodIn reports whether a bridge's instance has taken the place of one that ended, or of none.
func stoodIn(r naming.Registration) bool { return r.Instance != nil && r.Instance.Client.StandsIn() }

// client returns which ephemeral instance a command registers or deregisters.
func client(cmd naming.Command) (naming.Addr, bool) {
	switch c := cmd.(type) {
	case naming.Register:
		return c.Instance.Addr(), c.Instance.Ephemeral
	case naming.Deregister:
		return c.Addr, c.Ephemeral
	}
	return naming.Addr{}, false
}

// tombstone returns what a deregistration leaves that has found nothing: the registration may be
// on its way. The end of a connection ends only what the connection has published.
func (g *grain) tombstone(cmd naming.Command, env naming.Env, now naming.Instant) (naming.Registration, bool) {
	c, ok := cmd.(naming.Deregister)
	if !ok || !c.Ephemeral || c.Client != "" || g.state.Has(c.Addr) {
		return naming.Registration{}, false
	}
	v := env.Next()
	return naming.Registration{Addr: c.Addr, Ephemeral: true, Version: v, Judged: v.Time, Health: naming.Expired, Ended: now}, true
}

// settle publishes what has changed and has written down what must be, unless more is on its way
// that can go with it.
func (g *grain) settle() {
	if len(g.changes) == 0 && (g.batch.empty() || g.commit != nil) {
		return
	}
	g.since++
	waits := len(g.held) + len(g.writers) + len(g.queue) + g.writing
	if int(g.pending.Load()) > waits && len(g.held)+len(g.writers) < maxBatch && g.since < maxBatch {
		return
	}
	g.since = 0
	if len(g.changes) > 0 {
		g.publish()
	}
	if !g.batch.empty() && g.commit == nil {
		g.write()
	}
}

// publish shows readers what has changed, tells the other nodes, and answers who waits for it.
func (g *grain) publish() {
	cfg := &g.host.cfg
	changes := g.changes
	persistent := slices.ContainsFunc(changes, func(r naming.Registration) bool { return !r.Ephemeral })
	merged := cfg.Views.Merge(g.key, changes, replica.FromOwner, cfg.Time.Date)
	g.changes = nil
	if persistent {
		g.watch(cfg.Views.View(g.key))
	}
	if cfg.Alone {
		clear(changes)
		g.changes = changes[:0]
		for _, c := range g.held {
			g.reply(c)
		}
		clear(g.held)
		g.held = g.held[:0]
		return
	}
	g.uncovering = slices.ContainsFunc(g.records, uncovers)
	// A node that has taken a command merges what it is answered, and so has a copy.
	var own, others []*call
	for _, c := range g.held {
		if c.reply == nil {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
	}
	// Also what this node knew already: the owner before it may have died before it told others.
	place := cfg.Replicas.Publish(g.key, changes, len(own) > 0, told(g.held, len(changes)))
	// They do not wait for this grain any more, but for another node to have the change. Not before: who
	// waits is told when that fails.
	g.pending.Add(-int64(len(g.held)))
	g.held = nil
	for have, calls := range [][]*call{own, others} {
		if len(calls) > 0 {
			cfg.Replicas.Await(place, have, func() {
				for _, c := range calls {
					c.answer()
				}
			})
		}
	}
	if len(merged.Newer) > 0 {
		g.follow() // another node knew better
	}
}

// told returns the node that learns of n changes from the answers to its calls; empty: none learns of all.
func told(calls []*call, n int) string {
	for _, c := range calls {
		if _, ok := client(c.cmd); !ok || c.from != calls[0].from {
			return "" // of what is no registration the answer is only part of the truth
		}
		n -= len(c.changes)
	}
	if n != 0 || len(calls) == 0 {
		return ""
	}
	return calls[0].from
}

func (g *grain) reply(c *call) {
	c.answer()
	g.pending.Add(-1)
}

// rest sets the alarm for the next deadline, and retires a service that needs nobody to
// look after it: one that is gone, or that has no instance and nothing to wait for.
func (g *grain) rest() {
	_, waits := g.state.Deadline()
	idle := g.state.Len() == 0 && g.state.Repairs() == 0 && len(g.changes) == 0 && !g.writes() && (!waits || !g.state.Exists())
	if (g.moved || idle) && g.retire() {
		g.disarm()
		g.release()
		if g.wanted {
			g.host.Changed(g.key)
		}
		return
	}
	if !g.moved {
		g.arm()
	}
}

// release takes a grain that has retired off the books.
func (g *grain) release() {
	defer g.host.handles.drop(g.handle) // also after a panic: senders wait for that
	g.work = work{}                     // nothing reaches it any more
	g.host.repairs.set(g.key, Repair{})
	if g.host.cfg.Health != nil {
		g.host.cfg.Health.Forget(g.key)
	}
}

// watch has the persistent instances checked that readers are shown.
func (g *grain) watch(v *naming.View) {
	if health := g.host.cfg.Health; health != nil && !g.moved {
		if v != nil {
			health.Watch(v)
		} else {
			health.Forget(g.key)
		}
	}
}
