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

// publish merges the changes into the replica, replicates them, and responds to the held calls.
func (g *ServiceGrain) publish() {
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
	// A node that forwarded a command merges the response, so it counts as a replica.
	var own, others []*call
	for _, c := range g.held {
		if c.reply == nil {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
	}
	// Also what this node knew already: the previous owner may have died before it reached all nodes.
	place := cfg.Replicas.Publish(g.key, changes, len(own) > 0, informed(g.held, len(changes)))
	// From here on the calls wait for the replicas, not for the grain. Until here a panic fails them.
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
		g.reload() // another node had a newer version
	}
}

// informed returns the node that learns all n changes from the responses to its calls, or "".
func informed(calls []*call, n int) string {
	for _, c := range calls {
		if _, ok := client(c.cmd); !ok || c.from != calls[0].from {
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
	c.answer()
	g.pending.Add(-1)
}
