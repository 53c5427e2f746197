package bridge

import (
	"context"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
)

// This file decides whether to believe that something has been deleted on the remote. A server that
// has lost its data, or is still loading it, must not take the local data with it.

// The operator's possible decisions on what has disappeared from the remote.
const (
	MissingRemoved = "removed" // it was deleted on purpose: delete it locally too
	MissingLost    = "lost"    // it was lost: restore it on the remote
)

// missingDocument holds the operator's decision until it is applied or missingTTL has passed.
const (
	missingDocument = Document + "/missing"
	missingTTL      = 5 * time.Minute
	missingNote     = "it may have been lost on the remote server: see nactor bridge missing --help"
)

// resolveMissing persists the operator's decision.
func (b *Bridge) resolveMissing(ctx context.Context, decision string) error {
	if decision != MissingRemoved && decision != MissingLost {
		return errdefs.Invalid("\"missing\" must be %s or %s, not %.100q", MissingRemoved, MissingLost, decision)
	}
	return putTimed(ctx, b.cfg.Documents, missingDocument, decision)
}

// presence is what has been observed of the remote's persistent instances since the last
// reconnect. Instances have no history that would prove a deregistration.
type presence struct {
	epoch  int // of the session's connections
	since  time.Time
	listed map[string]bool      // by the object's name
	absent map[string]time.Time // since when
}

// assess corrects the reason why the remote lacks an object, with what only the running sync knows.
// It reports whether the object needs another look soon.
func (y *syncer) assess(o *object) (again bool) {
	if o.kind == KindInstance && y.assessInstance(o) {
		o.blocked = "it may be about to reappear"
		return true
	}
	base := y.baseline.get(o.subject, o.part)
	onlyLocal := o.Local != nil && o.Remote == nil
	wasOnBothSides := base.Fields != nil && !base.Early
	if !onlyLocal || !wasOnBothSides || o.kind == KindGray {
		return false
	}
	if _, listed := y.listing.configs[o.configKey()]; o.kind == KindConfig && listed {
		o.blocked = "it has just disappeared" // the next listing shows how many others have
		return true
	}
	if o.kind == KindConfig && y.massMissing {
		o.Absence, o.holdNote = merge.Unexplained, missingNote
	}
	switch {
	case o.Absence != merge.Unexplained:
	case y.decision == MissingRemoved:
		o.Absence = merge.Deleted
	case y.decision == MissingLost:
		o.Absence = merge.Lost
	}
	return false
}

// assessInstance reports whether it is too early to say that an instance has been deregistered.
func (y *syncer) assessInstance(o *object) (tooEarly bool) {
	epoch := y.session.connectionEpoch()
	y.mu.Lock()
	defer y.mu.Unlock()
	p := &y.presence
	if p.listed == nil || p.epoch != epoch {
		*p = presence{epoch, time.Now(), map[string]bool{}, map[string]time.Time{}}
	}
	if o.Local == nil || o.Remote != nil || o.blocked != "" || o.Absence == merge.Lost {
		delete(p.absent, o.name)
		if o.Remote != nil {
			p.listed[o.name] = true
		}
		return false
	}
	if p.absent[o.name].IsZero() {
		p.absent[o.name] = time.Now()
	}
	if time.Since(p.absent[o.name]) < 2*nacos.ListLag || !p.listed[o.name] && time.Since(p.since) < services.ReconnectGrace {
		return true
	}
	if len(p.listed) == 0 {
		o.Absence, o.holdNote = merge.Unexplained, missingNote
	}
	return false
}
