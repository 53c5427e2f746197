package bridge

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/naming"
)

// With [Settings.MergePersistent], a persistent instance belongs to neither side. The merge alone
// creates, updates and deletes it on both, as it does a config. So there are no marked records and no
// mirrored instances of it, and either side is complete when the other is switched off.

var errHeld = errors.New("the remote server holds registrations")

// mergedWriter is an [instanceWriter] that also creates instances.
type mergedWriter struct{ *instanceWriter }

// classifyMerged is [instanceWriter.classify] for merged instances.
func (w *instanceWriter) classifyMerged(o *object, agreed entry) {
	o.writer = mergedWriter{w}
	switch {
	case w.local != nil && w.remote != nil:
		w.blockOtherCluster(o)
	case w.local != nil && (agreed.Fields == nil || w.claimed(w.claims, agreed)):
		o.Absence = merge.Lost // it is new, or was registered again here, perhaps after its deregistration there
	}
}

// track prepares the baseline entry of the instance.
func (w mergedWriter) track(ctx context.Context, part string, e *entry) {
	if w.remote != nil {
		e.Claims = w.claims
	}
	switch {
	case w.removed.IsZero() || w.local != nil:
	case w.remote != nil: // with this base, the merge sees a local deletion
		e.Base = merge.Base{Fields: instanceFields(w.remote)}
	case e.Sent == nil || time.Since(e.sentAt) >= maxWriteDelay: // otherwise the remote may list it yet
		w.endRemoval(ctx, w.key, part, w.removed)
	}
}

func (w mergedWriter) writeLocal(ctx context.Context, p merge.Plan) error {
	if p.Action != merge.CreateLocal {
		return w.instanceWriter.writeLocal(ctx, p)
	}
	doc, _, err := readClaims(w.cfg.Documents, w.settings, w.key)
	if err != nil {
		return err
	}
	if part := instancePart(w.remote); w.localInstances(w.key)[part] != nil || doc.recentlyRemoved(importedName(w.key, part)) {
		return errChanging
	}
	return w.do(ctx, naming.Register{Instance: withInstanceFields(w.remote, nil, nil)})
}

// failIfHeld is for a Nacos that is about to be switched off, and holds its clients' writes with
// "100 Continue". Waiting for the timeout of each would delay the copying of its last changes.
func failIfHeld(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(int, textproto.MIMEHeader) error { return errHeld }})
}

func (w mergedWriter) writeRemote(ctx context.Context, p merge.Plan) error {
	ctx = failIfHeld(ctx)
	if p.Action != merge.CreateRemote {
		return w.instanceWriter.writeRemote(ctx, p)
	}
	return w.api.WriteInstance(ctx, http.MethodPost, w.key, withInstanceFields(w.local, nil, nil))
}

// merged returns the test for the remote instances of a service that the merge is in charge of. view
// may be nil. Not every server's pushes say which instances are persistent.
func (y *syncer) merged(key naming.Key, view *naming.View) func(*naming.Instance) bool {
	y.mu.Lock()
	c := y.loaded
	y.mu.Unlock()
	return func(in *naming.Instance) bool {
		var e entry
		if c != nil {
			e = c.baseline.get(serviceSubject(key), instancePart(in))
		}
		return e.Fields != nil || e.Sent != nil || view != nil && view.FindClient(in.IP, in.Port, false) != nil
	}
}
