package service

import "nactor/naming"

// commit is a batch of records on its way to the store, and who waits for it. It outlives a
// restart of the grain.
type commit struct {
	calls []*call
	again bool // nothing is written: once the store has answered, the calls are carried out again
}

// committed tells the grain of the outcome.
type committed struct {
	*commit
	err error
}

func (m *committed) run(g *grain) { g.committed(m) }

// fail answers who still waits, when the grain has failed before it could.
func (c *commit) fail(g *grain, _ error) { g.disappoint(g.waiters(c)) }

// waiters returns who waits for a commit, once.
func (g *grain) waiters(of *commit) []*call {
	calls := of.calls
	of.calls = nil
	g.writing -= len(calls)
	return calls
}

// Durable reports whether a command is about what the store keeps.
func Durable(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.Register:
		return !c.Instance.Ephemeral
	case naming.Deregister:
		return !c.Ephemeral
	case naming.InStructure:
		return Durable(c.Command)
	case naming.Update, naming.Patch, naming.EditMetadata, naming.CreateService, naming.UpdateService, naming.RemoveService, naming.UpdateCluster:
		return true
	}
	return false
}

// write has the records written down. The state has them already; when the store has them, the
// replica of every node shows them.
func (g *grain) write() {
	records, uncovering := g.records, g.uncovering
	g.await(&commit{calls: g.writers})
	g.records, g.writers, g.uncovering = nil, nil, false
	if !uncovering {
		g.store(records)
		return
	}
	host, self, m := g.host, g.handle, &copied{g.commit, records}
	g.host.cfg.Replicas.AwaitAll(func() { go host.ask(self, m) })
}

func (g *grain) await(c *commit) {
	g.commit = c
	g.writing += len(c.calls)
}

// store hands the records of the commit under way to the store.
func (g *grain) store(records []naming.Record) {
	host, self, c := g.host, g.handle, g.commit
	// On a goroutine of its own: the store must not do the grain's work.
	g.host.cfg.Store.Commit(records, func(err error) { go host.ask(self, &committed{c, err}) })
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

func (m *copied) run(g *grain) { g.copied(m) }

// copied writes what has waited, unless the grain was restarted or is leaving: then the records might undo later
// ones, and their commands are for the next grain to carry out.
func (g *grain) copied(m *copied) {
	if g.commit != m.commit || g.leaving != nil {
		g.committed(&committed{m.commit, ErrMoved})
		return
	}
	g.store(m.records)
}

// A durable command that finds nothing to do, such as the deregistration of an instance that is
// not here, writes nothing. In a cluster that answer may be wrong: this node may not have read
// yet what another one wrote. So the store is asked, by a commit of nothing, and the command is
// carried out again on what is known then. A node without a majority cannot answer it at all.

// uncertain reports whether the outcome of a call must be confirmed by the store.
func (g *grain) uncertain(c *call, cmd naming.Command, e naming.Effects) bool {
	if in, ok := cmd.(naming.InStructure); ok && in.Structure != g.state.Structure() {
		return false // it is never written down
	}
	return !g.host.cfg.Alone && !c.confirmed && !e.Changed && e.Err == nil && Durable(cmd)
}

// confirm asks the store. What is about to be written comes first.
func (g *grain) confirm(c *call) {
	if g.commit != nil || len(g.records) > 0 {
		g.queue = append(g.queue, c)
		return
	}
	c.confirmed = true
	g.await(&commit{calls: []*call{c}, again: true})
	g.store(nil)
}

// committed answers who waited for a commit. After a failure the state goes back to what readers
// are shown: that is what the store has, also if a write that was given up turns up later.
func (g *grain) committed(m *committed) {
	calls := g.waiters(m.commit)
	if m.again && m.err == nil && g.commit == m.commit {
		calls, g.queue = nil, append(calls, g.queue...)
	}
	for _, c := range calls {
		if m.err != nil {
			c.err = m.err
		}
		g.reply(c)
	}
	if g.commit != m.commit { // of the grain before a restart
		if !g.moved {
			g.follow()
		}
		return
	}
	g.commit = nil
	if m.err != nil || m.again || g.followed {
		g.follow()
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
