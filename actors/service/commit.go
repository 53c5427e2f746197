package service

import (
	"errors"
	"time"

	"nactor/internal/naming"
)

// In a cluster the store decides every durable command, because this node's copy may be stale.
// The grain executes the command on its state and submits the records together with the revision
// that the state was loaded from. If the store has moved on, the grain reloads and executes the
// command again. A command that writes nothing, such as the deregistration of an unknown
// instance, goes the same way: its response holds only if the revision is current.

// batch collects the next write.
type batch struct {
	records  []naming.Record
	writers  []*call                 // get their responses once the store has accepted it
	commands map[naming.Version]bool // versions of the forwarded ones among them
	base     *naming.Revision        // the revision it was computed from
	deferred []naming.Registration   // changes that are published only if the store accepts it

	uncovering bool // a record removes an overlay, and a published change takes its place
}

func (b *batch) empty() bool { return len(b.records)+len(b.writers) == 0 }

// commit is a batch on its way to the store. It outlives a restart of the grain.
type commit struct {
	calls    []*call
	deferred []naming.Registration
}

// committed tells the grain of the outcome.
type committed struct {
	*commit
	err error
}

func (m *committed) run(g *ServiceGrain) { g.committed(m) }

// fail answers who still waits, when the grain has failed before it could.
func (c *commit) fail(g *ServiceGrain, _ error) { g.failCalls(g.waiters(c)) }

// waiters returns who waits for a commit, once.
func (g *ServiceGrain) waiters(of *commit) []*call {
	calls := of.calls
	of.calls = nil
	g.writing -= len(calls)
	return calls
}

// Durable reports whether a command is about what the store keeps.
func Durable(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.Register:
		return c.Instance != nil && !c.Instance.Ephemeral
	case naming.Beat: // it registers its instance, if that is unknown
		return c.Instance != nil && !c.Instance.Ephemeral
	case naming.Deregister:
		return !c.Ephemeral
	case naming.SetHealth:
		return !c.Probe
	case naming.InStructure:
		return Durable(c.Command)
	case naming.Update, naming.Patch, naming.EditMetadata, naming.CreateService, naming.UpdateService, naming.RemoveService, naming.UpdateCluster:
		return true
	}
	return false
}

// stores reports whether the store decides a command. It has no part in a write to the data model
// that does not serve.
func (g *ServiceGrain) stores(cmd naming.Command) bool {
	if in, ok := cmd.(naming.InStructure); ok && in.Structure != g.host.serves(g.entry) {
		return false
	}
	return Durable(cmd)
}

// admit reports whether a call is to be executed. If not, it has set the response.
func (g *ServiceGrain) admit(c *call) bool {
	if g.host.cfg.Alone || c.expires.IsZero() {
		return true
	}
	if g.stores(c.cmd) {
		if !g.writes() {
			g.reload()
		}
		if c.version != (naming.Version{}) && !g.checkReceipt(c) {
			return false
		}
	}
	if time.Now().After(c.expires) {
		// The caller has given up, and may have written something else since.
		c.err = naming.Unavailable("service %s could not be written within %v; nothing was written, try again", g.key.Grouped(), naming.MaxRequestTime)
		return false
	}
	return true
}

// checkReceipt reports whether a forwarded command was never executed, on any node. If it may have
// been, the response is set.
func (g *ServiceGrain) checkReceipt(c *call) bool {
	receipt, found := g.revision.Receipt(c.version)
	switch {
	case found && !receipt.OK:
		c.err = naming.Unavailable("service %s executed the request, but its response was lost; try again", g.key.Grouped())
	case found:
	case g.revision.Forgot(c.version):
		// The sender knows whether it has tried before. If not, it retries with a later version.
		g.host.cfg.Time.Observe(g.revision.Floor)
		c.err = ErrMoved
	default:
		return true
	}
	return false
}

// uncertain reports whether a command without records has to wait for the store all the same.
func (g *ServiceGrain) uncertain(cmd naming.Command, e naming.Effects) bool {
	if g.host.cfg.Alone && g.batch.empty() {
		return false // the state is what is stored
	}
	return g.stores(cmd) && !editsEphemeral(cmd, e)
}

// editsEphemeral reports whether a step without records has done all that was asked by changing
// ephemeral instances. In 1.x operators edit the registration itself, which needs no quorum.
func editsEphemeral(cmd naming.Command, e naming.Effects) bool {
	if edit, ok := cmd.(naming.EditMetadata); ok && (len(edit.Targets) == 0 || len(e.Result.Updated) < len(edit.Targets)) {
		return false // it may mean persistent instances that this node lacks
	}
	return e.Changed && !e.Empty
}

// attempt returns the command of a call for one execution. A step changes the instance that it is
// given, so a call that may be executed again hands out a copy.
func (c *call) attempt() naming.Command {
	if c.expires.IsZero() {
		return c.cmd
	}
	return withOwnInstance(c.cmd)
}

func withOwnInstance(cmd naming.Command) naming.Command {
	switch c := cmd.(type) {
	case naming.Register:
		return naming.Register{Instance: new(*c.Instance)}
	case naming.Beat:
		if c.Instance != nil {
			c.Instance = new(*c.Instance)
		}
		return c
	case naming.InStructure:
		c.Command = withOwnInstance(c.Command)
		return c
	}
	return cmd
}

// collect adds the records of a step to the batch. c is nil when nobody waits for them.
func (g *ServiceGrain) collect(records []naming.Record, c *call) {
	switch {
	case len(records) == 0 && c == nil:
		return
	case g.batch.empty():
		g.base = g.revision
	case g.base.Version() != g.revision.Version():
		g.base = &naming.Revision{ID: g.host.draw()} // the batch spans two revisions: force a conflict
	}
	g.records = append(g.records, records...)
	if c == nil {
		return
	}
	g.writers = append(g.writers, c)
	if c.expires.IsZero() {
		c.expires = g.host.expiry(c.version)
	}
	if c.version != (naming.Version{}) && Durable(c.cmd) {
		if g.commands == nil {
			g.commands = map[naming.Version]bool{}
		}
		g.commands[c.version] = true
	}
}

// deferChanges moves the changes from first on into the batch, unless they are about ephemeral
// instances: the health of a persistent one, and the removal of the service.
func (g *ServiceGrain) deferChanges(first int) {
	kept := g.changes[:first]
	for _, r := range g.changes[first:] {
		if r.Ephemeral {
			kept = append(kept, r)
		} else {
			g.deferred = append(g.deferred, r)
		}
	}
	g.changes = kept
}

// write submits the batch. The state has its records already; when the store has them, the
// replica of every node shows them.
func (g *ServiceGrain) write() {
	b := g.batch
	g.batch, g.commit = batch{}, &commit{b.writers, b.deferred}
	g.writing += len(b.writers)
	if !g.host.cfg.Alone {
		r := b.condition(g.key, g.host.draw())
		b.records = append(b.records, r)
		if !g.reloaded {
			g.revision = r.Revision
		}
	}
	if !b.uncovering {
		g.store(b.records)
		return
	}
	host, self, m := g.host, g.entry, &copied{g.commit, b.records}
	g.host.cfg.Replicas.AwaitAll(func() { go host.post(self, m) })
}

// condition returns the revision record, which makes the batch conditional.
func (b *batch) condition(key naming.Key, id naming.Version) naming.Record {
	basis := &naming.Basis{Revision: b.base.Version()}
	var receipts []naming.Receipt
	for _, c := range b.writers {
		if addr, ok := target(c.cmd); ok {
			basis.Read = append(basis.Read, addr)
		}
		if b.commands[c.version] {
			receipts = append(receipts, naming.Receipt{Command: c.version, OK: c.err == nil && c.result.Updated == nil && !c.result.Known})
		}
	}
	return naming.Record{Kind: naming.RecordRevision, Key: key, Revision: b.base.Next(key, id, receipts), Basis: basis}
}

// target returns the address that a command is about, if it is about one.
func target(cmd naming.Command) (naming.Addr, bool) {
	switch c := cmd.(type) {
	case naming.Register:
		return c.Instance.Addr(), true
	case naming.Beat:
		return c.Addr, true
	case naming.Deregister:
		return c.Addr, true
	case naming.Update:
		return c.Addr, true
	case naming.Patch:
		return c.Addr, true
	case naming.SetHealth:
		return c.Addr, true
	}
	return naming.Addr{}, false
}

// store hands the records of the commit under way to the store.
func (g *ServiceGrain) store(records []naming.Record) {
	host, self, c := g.host, g.entry, g.commit
	// On a goroutine of its own: the store must not do the grain's work.
	g.host.cfg.Store.Commit(records, func(err error) { go host.post(self, &committed{c, err}) })
}

// Records and registrations reach other nodes by different ways. Where a registration takes the place of an
// overlay, a node that lost the overlay first would show what lay below it: perhaps an instance that an operator
// has taken out of service. So such records wait until the other nodes have the registration.

// uncovers reports whether a record takes an overlay away.
func uncovers(r naming.Record) bool { return r.Kind == naming.RecordOverlay && r.Delete }

// copied tells the grain that records need not wait for the other nodes any longer.
type copied struct {
	*commit
	records []naming.Record
}

func (m *copied) run(g *ServiceGrain) { g.copied(m) }

// copied writes what has waited, unless the grain was restarted or is leaving: then the records might undo later
// ones, and their commands are for the next grain to carry out.
func (g *ServiceGrain) copied(m *copied) {
	if g.commit != m.commit || g.leaving != nil {
		g.committed(&committed{m.commit, ErrMoved})
		return
	}
	g.store(m.records)
}

// committed responds to the calls of a commit, or queues them again if it was stale. After a
// failure the state is reloaded from the replica, which has what the store has, also if a write
// that timed out is applied later.
func (g *ServiceGrain) committed(m *committed) {
	if m.err == nil && len(m.deferred) > 0 && !g.moved {
		g.changes = append(g.changes, m.deferred...)
		g.publish()
	}
	calls := g.waiters(m.commit)
	retry := errors.Is(m.err, naming.ErrStale) && g.commit == m.commit
	for _, c := range calls {
		if m.err != nil {
			c.result, c.err, c.changes = naming.Result{}, m.err, nil
		}
		if retry {
			c.err = nil
		} else {
			g.reply(c)
		}
	}
	if retry {
		g.queue = append(calls, g.queue...)
	}
	if g.commit != m.commit { // of the grain before a restart
		if !g.moved {
			g.reload()
		}
		return
	}
	g.commit = nil
	if m.err != nil || g.reloaded {
		g.reload()
	}
	g.watch(g.host.cfg.Views.View(g.key))
	if g.leaving != nil {
		g.depart()
	}
	for range len(g.queue) { // some may have to wait again
		c := g.queue[0]
		g.queue = g.queue[1:]
		g.take(c)
	}
}
