package bridge

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/wake"
)

const (
	// readBackTimeout is how long the remote may take to show a write that it has acknowledged.
	// Nacos serves tag releases and instances from caches.
	readBackTimeout  = 5 * time.Second
	readBackInterval = 250 * time.Millisecond
	// maxPasses bounds the writes to a subject in one round, in case it keeps changing.
	maxPasses = 6
)

var (
	errChanging  = errors.New("it changed while it was being synced")
	errNotStored = errors.New("the remote server acknowledged the write, but does not show it")
)

// sentWrite is a write that the remote has acknowledged.
type sentWrite struct {
	before, sent merge.Fields // sent is nil for a deletion
}

// pending reports whether the remote still shows what the write was to replace.
func (w sentWrite) pending(remote merge.Fields) bool {
	if w.sent == nil || w.before == nil || remote == nil {
		return (remote == nil) == (w.before == nil) && len(remote.Differing(w.before)) == 0
	}
	return slices.ContainsFunc(w.sent.Differing(remote), func(name string) bool { return remote[name] == w.before[name] })
}

// reconcile merges the objects of a subject and returns those that still differ. It reads the
// subject again after each pass that has written, so every write is read back. again means that the
// subject needs another look soon.
func (y *syncer) reconcile(ctx context.Context, s subject) (differences []Difference, again bool, err error) {
	sent, failed := map[string]sentWrite{}, map[string]error{} // by part
	missed := map[string]bool{}
	var deadline time.Time
	successorWaits := false
	for pass := 0; ; {
		objects, err := y.inspect(ctx, s)
		if err != nil {
			d := unreadable(s, err)
			return []Difference{d}, false, fmt.Errorf("%s %s: %w", d.Kind, d.Name, err)
		}
		reread, waiting := false, false
		again = false
		for _, o := range y.withdrawalsLast(objects) {
			o.postponed = o.withdrawal && successorWaits
			again = y.assess(o) || y.mayArrive(o) || again
			if w, ok := sent[o.part]; ok && o.unreadable == nil && !w.pending(o.Remote) {
				y.confirm(o, w)
				delete(sent, o.part)
			}
			_, pending := sent[o.part]
			switch {
			case failed[o.part] != nil:
			case pending && time.Now().Before(deadline):
				waiting = true
			case pending:
				failed[o.part] = fmt.Errorf("%s %s: %w", o.kind, o.name, errNotStored)
			case o.unreadable != nil:
			case pass == maxPasses:
				again = true
			case o.Remote == nil && o.Local != nil && !missed[o.part] && y.baseline.get(s, o.part).Fields != nil:
				// A subject takes several requests, so read it again before acting on an absence.
				missed[o.part], reread = true, true
			default:
				wrote, err := y.apply(ctx, o, sent)
				reread = reread || wrote
				if !o.withdrawal && unavailable(err) {
					successorWaits = true
				}
				if errors.Is(err, errHeld) { // no failure, which would keep the remote's last changes from being synced
					again = true
				} else if err != nil {
					failed[o.part] = fmt.Errorf("%s %s: %w", o.kind, o.name, err)
				}
			}
		}
		if reread {
			pass, deadline = pass+1, time.Now().Add(readBackTimeout)
		} else if !waiting || wake.Sleep(ctx, readBackInterval) != nil {
			var errs []error
			for _, part := range slices.Sorted(maps.Keys(failed)) {
				errs = append(errs, failed[part])
			}
			return y.differences(objects), again, firstError(errs)
		}
	}
}

// withdrawalsLast marks the instances that will get no calls after the merge, and moves them to the end: a side must
// not lose an instance before it has the successor. During a takeover, the remote accepts only some writes.
func (y *syncer) withdrawalsLast(objects []*object) []*object {
	var first, last []*object
	for _, o := range objects {
		o.withdrawal = o.kind == KindInstance && !getsCalls(y.baseline.get(o.subject, o.part).Base, o.State)
		if o.withdrawal {
			last = append(last, o)
		} else {
			first = append(first, o)
		}
	}
	return append(first, last...)
}

// getsCalls reports whether an instance is online and has a weight after the merge.
func getsCalls(base merge.Base, s merge.State) bool {
	p := merge.Merge(base, s)
	after := s.Local.With(s.Remote, p.Pull)
	return p.Action != merge.DeleteLocal && after[fieldEnabled] == "true" && after[fieldWeight] != "0"
}

// unavailable reports whether the remote has turned a write away for now.
func unavailable(err error) bool {
	if e, ok := errors.AsType[*nacosclient.StatusError](err); ok {
		return e.Status == http.StatusServiceUnavailable
	}
	return errors.Is(err, errHeld)
}

// mayArrive reports whether a deleted object's copy may still reach the remote. It must not pass for a new object.
func (y *syncer) mayArrive(o *object) bool {
	e := y.baseline.get(o.subject, o.part)
	return o.Local == nil && o.Remote == nil && e.Sent != nil && time.Since(e.sentAt) < maxWriteDelay
}

// confirm makes a write that has taken effect the base. If the remote shows other values by now,
// that is a later change, or the server has encrypted the content.
func (y *syncer) confirm(o *object, w sentWrite) {
	e := y.baseline.get(o.subject, o.part)
	if w.sent == nil {
		e = e.deleted()
	} else {
		e.Base = merge.Base{Fields: e.Fields.With(w.sent, slices.Collect(maps.Keys(w.sent)))}
	}
	y.baseline.set(o.subject, o.part, e)
}

// deleted returns what remains of an entry whose object is gone on both sides: a write that may still arrive.
func (e entry) deleted() entry { return entry{Base: merge.Base{Sent: e.Sent}, sentAt: e.sentAt} }

// apply merges one object, and reports whether it has written to either side. It adds an
// acknowledged write to the remote to sent.
func (y *syncer) apply(ctx context.Context, o *object, sent map[string]sentWrite) (wrote bool, err error) {
	e := y.baseline.get(o.subject, o.part)
	if o.kind == KindInstance && !y.trackInstance(ctx, o, &e) {
		return false, nil
	}
	exists := o.Local != nil || o.Remote != nil
	if exists && o.blocked != "" {
		return false, nil
	}
	if y.mayArrive(o) {
		y.baseline.set(o.subject, o.part, e.deleted())
		return false, nil
	}
	e.Fields = y.late.settle(o, e.Fields)
	p := merge.Merge(e.Base, o.State)
	// After a crash, a write that the baseline lacks would pass for a person's change. Only the
	// first copy of everything is saved in bulk.
	save := func() error {
		if p.Base.Early {
			return nil
		}
		return y.baseline.save(ctx)
	}
	e.Base = p.Base
	y.baseline.set(o.subject, o.part, e)
	if p.Conflict {
		if err := y.reportConflict(ctx, o, p); err != nil {
			return false, err
		}
	}
	if p.Action == merge.DeleteLocal || len(p.Pull) > 0 {
		if err := o.writeLocal(ctx, p); err != nil {
			return false, err
		}
		e.Fields, e.Early = e.Fields.With(o.Remote, p.Pull), false
		if p.Action == merge.DeleteLocal {
			e = entry{}
			y.late.drop(o) // whatever follows a deletion there is new
		}
		y.baseline.set(o.subject, o.part, e)
		return true, save() // anything to push waits for the next pass, which reads the remote afresh
	}
	if p.Action != merge.DeleteRemote && len(p.Push) == 0 {
		return false, nil
	}
	if o.postponed {
		return false, errHeld
	}
	w := sentWrite{before: o.Remote}
	if p.Action != merge.DeleteRemote {
		w.sent = merge.Fields{}.With(o.Local, p.Push)
		e.Sent, e.sentAt = w.sent, time.Now()
	}
	e.Deleting = p.Action == merge.DeleteRemote && o.kind != KindInstance // an instance's return is a claim
	y.baseline.set(o.subject, o.part, e)
	if err := save(); err != nil {
		return false, err
	}
	if o.kind == KindConfig && p.Action == merge.CreateRemote && e.Fields != nil && !e.Early {
		y.baseline.set(allNamespaces, o.Namespace, entry{}) // if its namespace was lost too, restore that
	}
	if err := o.writeRemote(ctx, p); err != nil {
		if w.sent != nil && unknownOutcome(err) {
			y.late.add(o, o.Remote.With(o.Local, p.Push))
		}
		return false, err
	}
	sent[o.part] = w
	return true, nil
}

// unreadable returns the difference for a subject that could not be read.
func unreadable(s subject, err error) Difference {
	name := map[string]string{KindConfig: s.configKey().String(), KindInstance: s.serviceKey().String() + " *", KindNamespace: "*"}[s.Kind]
	return Difference{Kind: s.Kind, Name: name, State: Unreadable, Note: err.Error(), Synced: true}
}
