package service

import (
	"errors"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// In a cluster the store validates every durable command (optimistic concurrency), because this
// node's replica may be stale. The grain executes the command on its state and submits the records
// together with the revision that the state was loaded from. If the store has a newer revision, the
// grain reloads and executes the command again. A command that writes nothing, such as the
// deregistration of an unknown instance, is validated too: its response is correct only if the
// revision is current.

// batch collects the next write.
type batch struct {
	records           []naming.Record
	writers           []*call                 // calls to respond to once the store has accepted the batch
	forwardedVersions map[naming.Version]bool // versions of the writers that were forwarded
	base              *naming.Revision        // the revision it was computed from
	deferred          []naming.Registration   // changes that are published only if the store accepts it

	removesOverride bool // a record removes an override that a published change replaces, as in 1.x
	savesHealth     bool // the records are results of health checks
}

func (b *batch) empty() bool { return len(b.records)+len(b.writers) == 0 }

// commit is a batch in flight to the store. It outlives a restart of the grain.
type commit struct {
	calls       []*call
	deferred    []naming.Registration
	savesHealth bool
	records     []naming.Record // in a cluster, with the revision last
}

// committed delivers the outcome of a commit to the grain.
type committed struct {
	*commit
	err error
}

// fail responds to the calls that are still waiting after the grain has panicked.
func (c *commit) fail(g *ServiceGrain, _ error) { g.failCalls(g.takeWaiters(c)) }

// takeWaiters removes and returns the calls that wait for a commit.
func (g *ServiceGrain) takeWaiters(c *commit) []*call {
	calls := c.calls
	c.calls = nil
	g.activation.committing -= len(calls)
	return calls
}

// Durable reports whether a command concerns data that the store persists.
func Durable(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.Register:
		return c.Instance != nil && !c.Instance.Ephemeral
	case naming.Beat: // a full heartbeat registers an unknown instance
		return c.Instance != nil && !c.Instance.Ephemeral
	case naming.Deregister:
		return !c.Ephemeral
	case naming.SetHealth:
		return !c.Probe
	case naming.InDataModel:
		return Durable(c.Command)
	case naming.Update, naming.Patch, naming.Reset, naming.EditMetadata, naming.CreateService, naming.UpdateService,
		naming.RemoveService, naming.UpdateCluster:
		return true
	}
	return false
}

// storeDecides reports whether a command goes through the store. A write to the data model that is
// not serving does not.
func (g *ServiceGrain) storeDecides(cmd naming.Command) bool {
	if in, ok := cmd.(naming.InDataModel); ok && in.DataModel != g.host.servingModel(g.entry) {
		return false
	}
	return Durable(cmd)
}

// admit reports whether a call is to be executed. If not, it has set the response.
func (g *ServiceGrain) admit(c *call) bool {
	if g.host.cfg.Standalone || c.expires.IsZero() {
		return true
	}
	if g.storeDecides(c.cmd) {
		if !g.hasPendingWrite() {
			g.reload()
		}
		if c.version != (naming.Version{}) && !g.checkReceipt(c) {
			return false
		}
	}
	if time.Now().After(c.expires) {
		// The caller has timed out, and may have written something else since.
		c.err = errdefs.Unavailable("service %s could not be written within %v; nothing was written, try again",
			g.entry.key.Grouped(), timeouts.Request)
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
		c.err = errdefs.Unavailable("service %s executed the request, but its response was lost; try again", g.entry.key.Grouped())
	case found:
	case g.revision.MayHaveDropped(c.version):
		// Only the sender knows whether an earlier attempt may have been executed. If none was, it
		// retries with a later version.
		g.host.cfg.Time.Observe(g.revision.Floor)
		c.err = ErrMoved
	default:
		return true
	}
	return false
}

// needsStore reports whether a command that produced no records must still be confirmed by the
// store.
func (g *ServiceGrain) needsStore(cmd naming.Command, e naming.Effects) bool {
	if g.host.cfg.Standalone && g.batch.empty() {
		return false // the state equals what is stored
	}
	return g.storeDecides(cmd) && !editsEphemeral(cmd, e)
}

// editsEphemeral reports whether a step without records fulfilled the whole request by changing
// ephemeral instances. In 1.x, operators edit the registration itself, which needs no quorum.
func editsEphemeral(cmd naming.Command, e naming.Effects) bool {
	if edit, ok := cmd.(naming.EditMetadata); ok && (len(edit.Targets) == 0 || len(e.Result.Updated) < len(edit.Targets)) {
		return false // it may target persistent instances that this node has not seen yet
	}
	return e.Changed && !e.Empty
}

// commandForAttempt returns the call's command for one execution. A step modifies the instance that
// it is given, so a call that may be retried returns a copy.
func (c *call) commandForAttempt() naming.Command {
	if c.expires.IsZero() {
		return c.cmd
	}
	return cloneInstance(c.cmd)
}

func cloneInstance(cmd naming.Command) naming.Command {
	switch c := cmd.(type) {
	case naming.Register:
		return naming.Register{Instance: new(*c.Instance)}
	case naming.Beat:
		if c.Instance != nil {
			c.Instance = new(*c.Instance)
		}
		return c
	case naming.InDataModel:
		c.Command = cloneInstance(c.Command)
		return c
	}
	return cmd
}

// collect adds the records of a step to the batch. c is nil if no caller waits for them.
func (g *ServiceGrain) collect(records []naming.Record, c *call) {
	switch {
	case len(records) == 0 && c == nil:
		return
	case g.batch.empty():
		g.base = g.revision
	case g.base.Version() != g.revision.Version():
		g.base = &naming.Revision{ID: g.host.newVersion()} // the batch spans two revisions: force a conflict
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
		if g.forwardedVersions == nil {
			g.forwardedVersions = map[naming.Version]bool{}
		}
		g.forwardedVersions[c.version] = true
	}
}

// deferChanges moves those of g.changes[first:] that depend on the commit into the batch: the
// health of a persistent instance, and the removal of the service. Ephemeral changes stay.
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

// write submits the batch. The grain's state already includes the records; the replicas of all
// nodes apply them once the store has committed them.
func (g *ServiceGrain) write() {
	b := g.batch
	g.batch, g.commit = batch{}, &commit{calls: b.writers, deferred: b.deferred, savesHealth: b.savesHealth}
	g.activation.committing += len(b.writers)
	if g.host.cfg.Standalone {
		now := g.host.newVersion().Time
		for i := range b.records {
			b.records[i].Time = now
		}
	} else {
		r := b.revisionRecord(g.entry.key, g.host.newVersion())
		b.records = append(b.records, r)
		if !g.reloaded {
			g.revision = r.Revision
		}
	}
	g.commit.records = b.records
	if !b.removesOverride {
		g.store()
		return
	}
	host, self, m := g.host, g.entry, &replicated{g.commit}
	g.host.cfg.Replicas.AwaitAll(func() { go host.post(self, m) })
}

// revisionRecord returns the record that makes the batch a conditional write.
func (b *batch) revisionRecord(key naming.Key, id naming.Version) naming.Record {
	precondition := &naming.Precondition{Revision: b.base.Version()}
	var receipts []naming.Receipt
	for _, c := range b.writers {
		if b.forwardedVersions[c.version] {
			receipts = append(receipts, naming.Receipt{Command: c.version, OK: c.err == nil && c.result.Updated == nil && !c.result.Known})
		}
	}
	return naming.Record{Kind: naming.RecordRevision, Key: key, Revision: b.base.Next(key, id, receipts), Precondition: precondition}
}

// store submits the records of the current commit.
func (g *ServiceGrain) store() {
	host, self, c := g.host, g.entry, g.commit
	// Post from a new goroutine, or the mailbox would run the grain on the store's goroutine.
	done := func(err error) { go host.post(self, &committed{c, err}) }
	if c.savesHealth {
		done = host.trackHealthWrite(done)
	}
	host.cfg.Store.Commit(c.records, done)
}

// Records and registrations reach other nodes by different paths. When a registration replaces an
// override, a node that removed the override first would expose the old instance beneath it, which
// an operator may have disabled. So such records wait until the other nodes have the registration.

// isOverrideRemoval reports whether a record deletes an override.
func isOverrideRemoval(r naming.Record) bool { return r.Kind == naming.RecordOverride && r.Delete }

// replicated tells the grain that delayed records no longer have to wait for the other nodes.
type replicated struct{ *commit }

// replicated submits the delayed records, unless the grain has restarted or is leaving. Then they
// could undo later writes, so their commands are left to the next grain.
func (g *ServiceGrain) replicated(m *replicated) {
	if g.commit != m.commit || g.leaving != nil {
		g.committed(&committed{m.commit, ErrMoved})
		return
	}
	g.store()
}

// committed responds to the calls of a commit, or requeues them if its revision was stale. After a
// failure the state is reloaded from the replica. That mirrors the store, even if a write that
// timed out is applied later.
func (g *ServiceGrain) committed(m *committed) {
	if m.err == nil && !g.activation.moved {
		if changes := g.appendHealthSetBy(m.deferred, m.records); len(changes) > 0 {
			g.changes = append(g.changes, changes...)
			g.publish()
		}
	}
	calls := g.takeWaiters(m.commit)
	retry := errors.Is(m.err, naming.ErrStale) && g.commit == m.commit
	for _, c := range calls {
		if m.err != nil {
			c.result, c.err, c.changes, c.uncommitted = naming.Result{}, m.err, nil, nil
		}
		g.host.record(c.uncommitted)
		if retry {
			c.err = nil
		} else {
			g.reply(c)
		}
	}
	if retry {
		g.queue = append(calls, g.queue...)
	}
	if g.commit != m.commit { // submitted before a restart
		if !g.activation.moved {
			g.reload()
		}
		return
	}
	g.commit = nil
	g.postponeHealth(m.err)
	if m.err != nil || g.reloaded {
		g.reload()
	}
	g.updateHealthChecks(g.host.cfg.Views.View(g.entry.key))
	if g.leaving != nil {
		g.relinquish()
	}
	if !m.savesHealth { // take turns with the queue, which a busy service never empties
		g.saveHealth()
	}
	for range len(g.queue) { // some may have to wait again
		c := g.queue[0]
		g.queue = g.queue[1:]
		g.dispatch(c)
	}
}
