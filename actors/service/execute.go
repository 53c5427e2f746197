package service

import (
	"time"

	"nactor/internal/naming"
)

// dispatch executes, queues or rejects a call. A durable call is queued behind the commit in
// flight, whose outcome may affect it; other calls never wait for the disk.
func (g *ServiceGrain) dispatch(c *call) {
	g.call = c
	switch {
	case g.activation.moved:
		c.err = ErrMoved
		g.reply(c)
	case (g.commit != nil || g.reloaded || g.forwardedVersions[c.version]) && Durable(c.cmd):
		g.queue = append(g.queue, c)
	case g.admit(c):
		g.step(c, c.commandForAttempt())
	default:
		g.reply(c)
	}
	g.call = nil
}

// step applies a command to the state. c is nil when no caller waits for it.
func (g *ServiceGrain) step(c *call, cmd naming.Command) {
	now := g.host.cfg.Clock.Now()
	g.convert() // the command may have overtaken the switch
	env := g.host.env(now)
	env.Events = g.events
	env.WritePending = g.hasPendingWrite()
	if c != nil {
		env.Version = c.version
		if known, ok := g.outdated(c); ok {
			c.sendBack(known)
			// Publish it again: the previous owner may have died before it reached all nodes.
			g.changes, g.awaitingPublish = append(g.changes, known), append(g.awaitingPublish, c)
			return
		}
	}
	if beat, ok := cmd.(naming.Beat); ok && c != nil && g.staleBeat(beat, env) {
		c.result = naming.Result{Known: true, Interval: naming.BeatInterval(beat.Instance.Metadata)}
		g.reply(c)
		return
	}
	e := g.state.Step(env, cmd)
	if e.Overdue {
		g.host.backlog.add(now)
	}
	first := len(g.changes)
	for _, event := range e.Events {
		if event.Kind == naming.InstanceRenewed && g.host.cfg.Standalone {
			continue // only its version is new, which matters only between nodes
		}
		if r, ok := event.Registration(); ok {
			r.RemovedAt, r.Twin = now, r.Ephemeral && naming.HasTwin(g.state.Instances(), r.Addr, true)
			if r.Health == naming.Expired || mirrored(r) {
				g.lastRemoval = now
			}
			g.changes = append(g.changes, r)
		}
	}
	stores := c != nil && (len(e.Records) > 0 || g.needsStore(cmd, e))
	g.recordStep(c, cmd, e, stores && Durable(cmd))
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
	c.sendBack(g.changes[first:]...)
	switch {
	case stores:
		g.collect(e.Records, c)
		g.deferChanges(first)
	case len(g.changes) > first:
		c.result.MemoryOnly = c.reply != nil
		g.awaitingPublish = append(g.awaitingPublish, c)
	default:
		g.reply(c)
	}
}

// outdated reports whether a forwarded call is late or a duplicate: its instance has been
// deregistered or has expired since. It returns the tombstone.
func (g *ServiceGrain) outdated(c *call) (naming.Registration, bool) {
	if publish, ok := c.cmd.(naming.Publish); ok {
		return g.withdrawn(publish.Publication)
	}
	addr, ok := ephemeralTarget(c.cmd)
	if !ok || c.version == (naming.Version{}) {
		return naming.Registration{}, false
	}
	known, ok := g.host.cfg.Views.Lookup(g.entry.key, addr)
	return known, ok && known.Health == naming.Expired && known.Version.Compare(c.version) >= 0
}

// withdrawn returns the tombstone that supersedes a publication, if there is one.
func (g *ServiceGrain) withdrawn(p *naming.Publication) (naming.Registration, bool) {
	for _, r := range g.changes {
		if o := r.Publication; o != nil && o.Withdrawn() && o.Client.Same(p.Client) && o.Supersedes(p) {
			return r, true
		}
	}
	r, ok := g.host.cfg.Views.Withdrawal(g.entry.key, p.Client)
	return r, ok && r.Publication.Supersedes(p)
}

// maxBeatDelay is how long a heartbeat may be in flight. It is short because during a network
// partition the client may have registered again on the other side, and relies on its heartbeats.
const maxBeatDelay = 500 * time.Millisecond

// staleBeat reports whether a full heartbeat may have been in flight when its instance was
// deregistered. Applying it would register the instance again. A client that keeps sending
// heartbeats is registered by the next one.
func (g *ServiceGrain) staleBeat(b naming.Beat, env naming.Env) bool {
	if b.Instance == nil {
		return false
	}
	if env.Now.Since(g.lastRemoval) >= maxBeatDelay {
		return false
	}
	known, ok := g.host.cfg.Views.Lookup(g.entry.key, b.Addr)
	if mirrored(known) {
		return time.Duration(g.host.cfg.Time.Now()-known.Version.Time) < maxBeatDelay
	}
	return ok && known.Deregistered() && env.Now.Since(known.RemovedAt) < maxBeatDelay
}

// mirrored reports whether a registration is a bridge's copy of an instance in another registry.
func mirrored(r naming.Registration) bool { return r.Instance != nil && r.Instance.Client.IsMirror() }

// ephemeralTarget returns the ephemeral instance that a command registers or deregisters, if any.
func ephemeralTarget(cmd naming.Command) (naming.Addr, bool) {
	switch c := cmd.(type) {
	case naming.Register:
		return c.Instance.Addr(), c.Instance.Ephemeral
	case naming.Deregister:
		return c.Addr, c.Ephemeral
	}
	return naming.Addr{}, false
}

// tombstone records a deregistration that found no instance, so that a registration still in flight
// loses against it. The deregistration for a closed connection leaves no tombstone, because it
// removes only what that connection registered.
func (g *ServiceGrain) tombstone(cmd naming.Command, env naming.Env, now naming.Instant) (naming.Registration, bool) {
	c, ok := cmd.(naming.Deregister)
	if !ok || !c.Ephemeral || c.Client != "" || g.state.Has(c.Addr) {
		return naming.Registration{}, false
	}
	v := env.StepVersion()
	return naming.Registration{
		Addr: c.Addr, Ephemeral: true, Twin: naming.HasTwin(g.state.Instances(), c.Addr, true),
		Version: v, HealthTime: v.Time, Health: naming.Expired, RemovedAt: now,
	}, true
}
