package service

import (
	"slices"

	"nactor/actors/replica"
	"nactor/internal/naming"
)

// maxBatch bounds how many commands are published at once, and so how long the first of them
// waits for the last.
const maxBatch = 256

// flush publishes the changes and commits the batch, unless more commands are pending that can
// join them.
func (g *ServiceGrain) flush() {
	if len(g.changes) == 0 && (g.batch.empty() || g.commit != nil) {
		return
	}
	g.sinceFlush++
	blocked := len(g.awaitingPublish) + len(g.writers) + len(g.queue) + g.activation.committing
	if int(g.entry.pending.Load()) > blocked && len(g.awaitingPublish)+len(g.writers) < maxBatch && g.sinceFlush < maxBatch {
		return
	}
	g.sinceFlush = 0
	if len(g.changes) > 0 {
		g.publish()
	}
	if !g.batch.empty() && g.commit == nil {
		g.write()
	}
}

// publish merges the changes into the replica, replicates them, and responds to the calls that were
// waiting for that.
func (g *ServiceGrain) publish() {
	cfg := &g.host.cfg
	changes := g.changes
	persistent := slices.ContainsFunc(changes, func(r naming.Registration) bool { return !r.Ephemeral })
	merged := cfg.Views.Merge(g.entry.key, changes, replica.FromOwner, cfg.Time.Timestamp)
	g.changes = nil
	if persistent {
		g.updateHealthChecks(cfg.Views.View(g.entry.key))
	}
	if cfg.Standalone {
		clear(changes)
		g.changes = changes[:0]
		for _, c := range g.awaitingPublish {
			g.reply(c)
		}
		clear(g.awaitingPublish)
		g.awaitingPublish = g.awaitingPublish[:0]
		return
	}
	g.removesOverride = g.state.DataModel() == naming.V1 && slices.ContainsFunc(g.records, isOverrideRemoval)
	// A node that forwarded a command merges the changes in the response, so it counts as a copy.
	// A light heartbeat needs no copy, because the next one repairs a loss. Waiting for one would hold
	// up the heartbeats behind it.
	var local, forwarded, beats []*call
	for _, c := range g.awaitingPublish {
		switch beat, ok := c.cmd.(naming.Beat); {
		case ok && beat.Instance == nil:
			beats = append(beats, c)
		case c.reply == nil:
			local = append(local, c)
		default:
			forwarded = append(forwarded, c)
		}
	}
	// Replicate even what this node already had: the previous owner may have died before it reached
	// all nodes.
	seq := cfg.Replicas.Publish(g.entry.key, changes, len(local) > 0, nodeWithAllChanges(g.awaitingPublish, len(changes)))
	// From here on the calls wait for the replicas, not for the grain. Until here a panic fails them.
	g.entry.pending.Add(-int64(len(g.awaitingPublish)))
	g.awaitingPublish = nil
	for _, c := range beats {
		c.complete()
	}
	// The index is the number of copies that need no replication: 0 for local calls, and 1 for
	// forwarded ones.
	for copies, calls := range [][]*call{local, forwarded} {
		if len(calls) > 0 {
			cfg.Replicas.Await(seq, copies, func() {
				for _, c := range calls {
					c.complete()
				}
			})
		}
	}
	if len(merged.Newer) > 0 || merged.Diverged {
		g.reload() // another node had a newer version
	}
}

// nodeWithAllChanges returns the node that gets all n changes in the responses to its calls, or "".
func nodeWithAllChanges(calls []*call, n int) string {
	for _, c := range calls {
		_, publish := c.cmd.(naming.Publish)
		if _, ok := ephemeralTarget(c.cmd); !ok && !publish || c.from != calls[0].from {
			return "" // only responses to registrations carry all changes
		}
		n -= len(c.changes)
	}
	if n != 0 || len(calls) == 0 {
		return ""
	}
	return calls[0].from
}

func (g *ServiceGrain) reply(c *call) {
	c.complete()
	g.entry.pending.Add(-1)
}
