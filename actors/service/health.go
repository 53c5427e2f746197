package service

import (
	"errors"
	"slices"
	"time"

	"nactor/internal/naming"
)

// The result of a health check is published at once and stored afterwards (write-behind), so that it
// is served even without a quorum or disk space. The replica marks the results that the store lacks,
// and whichever node owns the service writes them. No caller waits for that.

const (
	// maxHealthRecords bounds one write, and so how long a client's write waits behind it.
	maxHealthRecords = 512
	// maxHealthWrites bounds a node's writes in flight. They must leave room in the store's queue when
	// thousands of services fail at once.
	maxHealthWrites = 512
	// healthRetry is the pause after a write has failed or could not be tried.
	healthRetry = 2 * time.Second
)

// healthWriter is a grain's state of the write-behind.
type healthWriter struct {
	unsaved bool           // the replica may have results that the store lacks; the grain stays active
	saveAt  naming.Instant // no write before this
}

// hasUnsavedHealth reports whether the store lacks the health of an instance. v may be nil.
func hasUnsavedHealth(v *naming.View) bool {
	return v != nil && slices.ContainsFunc(v.All(), func(in *naming.Instance) bool { return in.Unsaved })
}

// saveHealth writes the unsaved results, or sets a reminder to do so. It waits until the grain has no
// other write, because only then the replica has what is stored: a record computed from anything older
// could undo an update or a deregistration.
func (g *ServiceGrain) saveHealth() {
	if !g.unsaved || g.activation.moved || g.leaving != nil || g.hasPendingWrite() || g.activation.committing > 0 {
		return
	}
	h := g.host
	switch now := h.cfg.Clock.Now(); {
	case now < g.saveAt:
	case !h.cfg.CanCheckHealth(g.entry.key) || h.healthWrites.Load() >= maxHealthWrites:
		g.saveAt = now.Add(reminderGap)
	case h.cfg.HasMajority != nil && !h.cfg.HasMajority():
		g.saveAt = now.Add(healthRetry)
	default:
		g.writeHealth()
		return
	}
	h.reminders(g.entry).set(g.entry, g.saveAt)
}

func (g *ServiceGrain) writeHealth() {
	if len(g.changes) > 0 { // or the records would overwrite results that are older than the write
		g.publish()
	}
	if g.host.cfg.Views.StoredRevision(g.entry.key).Version() != g.revision.Version() {
		g.reload()
	}
	var records []naming.Record
	if v := g.host.cfg.Views.View(g.entry.key); v != nil {
		for _, in := range v.All() {
			if in.Unsaved && len(records) < maxHealthRecords {
				records = append(records, in.Record(g.entry.key))
			}
		}
	}
	if g.unsaved = len(records) > 0; g.unsaved {
		g.collect(records, nil)
		g.savesHealth = true
		g.write()
	}
}

// appendHealthSetBy appends the health states that committed records have changed in the replica. On
// another node, a delayed result may arrive after the records, and these states must follow it.
func (g *ServiceGrain) appendHealthSetBy(changes []naming.Registration, records []naming.Record) []naming.Registration {
	if g.host.cfg.Standalone {
		return changes
	}
	v, written := g.host.cfg.Views.View(g.entry.key), records[len(records)-1].Revision.ID.Time
	for _, r := range records {
		if r.Instance == nil || v == nil {
			continue
		}
		if in := naming.V1.Lookup(v.All(), r.Addr, false); in != nil && in.HealthTime >= written {
			changes = append(changes, in.Registration())
		}
	}
	return changes
}

// trackHealthWrite counts a write of results as in flight, and returns done with the bookkeeping added.
func (h *Host) trackHealthWrite(done func(error)) func(error) {
	h.healthWrites.Add(1)
	return func(err error) {
		h.healthWrites.Add(-1)
		done(err)
	}
}

// postponeHealth pauses the write-behind after a failed write. A stale write is repeated at once.
func (g *ServiceGrain) postponeHealth(err error) {
	if err != nil && !errors.Is(err, naming.ErrStale) {
		g.saveAt = g.host.cfg.Clock.Now().Add(healthRetry)
	}
}
