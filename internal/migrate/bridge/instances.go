package bridge

import (
	"context"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// The merge covers the persistent instances that both sides have, or have had. Creating and
// withdrawing copies must not wait for it, so persistent.go does that.

const (
	fieldWeight   = "weight"
	fieldEnabled  = "enabled"
	fieldMetadata = "metadata"
)

// instancePart identifies an instance within its service.
func instancePart(in *naming.Instance) string { return net.JoinHostPort(in.IP, strconv.Itoa(in.Port)) }

var markKey = naming.NewMetadata(naming.Pair{Key: naming.MetaBridge})

// instanceFields returns the fields of an instance, which may be nil. Each side checks the health
// itself.
func instanceFields(in *naming.Instance) merge.Fields {
	if in == nil {
		return nil
	}
	metadata := wire.AppendMetadata(nil, in.Metadata.Without(markKey))
	return merge.Fields{
		fieldWeight:   strconv.FormatFloat(in.Weight, 'g', -1, 64),
		fieldEnabled:  strconv.FormatBool(in.Enabled),
		fieldMetadata: fieldValue(string(metadata)),
	}
}

// withInstanceFields returns a copy of in with the named fields of from, and without a mark.
func withInstanceFields(in, from *naming.Instance, names []string) *naming.Instance {
	out := &naming.Instance{
		ID:       in.ID,
		IP:       in.IP,
		Port:     in.Port,
		Cluster:  in.Cluster,
		Weight:   in.Weight,
		Enabled:  in.Enabled,
		Healthy:  in.Healthy,
		Metadata: in.Metadata,
	}
	for _, name := range names {
		switch name {
		case fieldWeight:
			out.Weight = from.Weight
		case fieldEnabled:
			out.Enabled = from.Enabled
		case fieldMetadata:
			out.Metadata = from.Metadata
		}
	}
	out.Metadata = out.Metadata.Without(markKey)
	return out
}

func persistentByPart(list []*naming.Instance) map[string]*naming.Instance {
	out := map[string]*naming.Instance{}
	for _, in := range list {
		if !in.Ephemeral && out[instancePart(in)] == nil {
			out[instancePart(in)] = in
		}
	}
	return out
}

func (c *comparer) localInstances(key naming.Key) map[string]*naming.Instance {
	return persistentByPart(services.Applications(c.cfg.Views.View(key)))
}

func (c *comparer) remoteInstances(ctx context.Context, key naming.Key) (map[string]*naming.Instance, error) {
	service, err := c.api.Service(ctx, key)
	if service == nil {
		return nil, err
	}
	return persistentByPart(slices.Concat(service.Instances, mislabeled(service.Unverified, service.Frozen, c.cfg.Views.View(key)))), nil
}

// mislabeled returns a service's unverified instances as persistent if that is their kind here. Otherwise
// they would count as deregistered. New ones wait for a later read, unless the remote is frozen. view may be nil.
func mislabeled(unverified []*naming.Instance, frozen bool, view *naming.View) (persistent []*naming.Instance) {
	if len(persistentByPart(services.Applications(view))) == 0 {
		return nil
	}
	anyIs := func(ephemeral bool) bool {
		return slices.ContainsFunc(unverified, func(in *naming.Instance) bool { return view.FindClient(in.IP, in.Port, ephemeral) != nil })
	}
	if !anyIs(false) && anyIs(true) {
		return nil // the 1.x logic allows both kinds, and labels them rightly
	}
	for _, in := range unverified {
		if frozen || view.FindClient(in.IP, in.Port, false) != nil {
			in := *in
			in.Ephemeral = false
			persistent = append(persistent, &in)
		}
	}
	return persistent
}

// inspectService returns the persistent instances of a service.
func (c *comparer) inspectService(ctx context.Context, s subject) (objects []*object, err error) {
	key, base := s.serviceKey(), c.baseline.of(s)
	remote, err := c.remoteInstances(ctx, key)
	if err != nil {
		return nil, err
	}
	local := c.localInstances(key)
	// Read the claims after the instances, because a claim precedes its registration.
	doc, _, err := readClaims(c.cfg.Documents, c.settings, key)
	if err != nil {
		return nil, err
	}

	parts := slices.Collect(maps.Keys(local))
	parts = slices.AppendSeq(parts, maps.Keys(remote))
	parts = slices.AppendSeq(parts, maps.Keys(base))
	slices.Sort(parts)
	for _, part := range slices.Compact(parts) {
		w := &instanceWriter{
			comparer: c,
			key:      key,
			local:    local[part],
			remote:   remote[part],
			marked:   remote[part] != nil && services.HasMark(remote[part].Metadata, c.mark),
			claims:   doc.Counts[key.String()][part],
		}
		if doc.recentlyRemoved(importedName(key, part)) {
			w.removed = doc.Removed[importedName(key, part)]
		}
		o := &object{
			subject:  s,
			part:     part,
			kind:     KindInstance,
			name:     key.String() + " " + part,
			State:    merge.State{Local: instanceFields(w.local), Remote: instanceFields(w.remote), Absence: merge.Deleted},
			writer:   w,
			holdNote: "it was deregistered on the remote server: deregister it here too, or register it again",
		}
		if c.settings.MergePersistent {
			w.classifyMerged(o, base[part])
		} else {
			w.classify(o, base[part], doc.Imported[importedName(key, part)])
		}
		objects = append(objects, o)
	}
	return objects, nil
}

// instanceWriter writes one persistent instance. It never creates one.
type instanceWriter struct {
	*comparer
	key           naming.Key
	local, remote *naming.Instance // nil on a side that lacks the instance
	marked        bool             // the remote instance is this bridge's copy
	claims        int
	removed       time.Time // zero unless it is recent; see [Bridge.recordRemoval]
}

// classify records in o what the merge may do with the instance. By default it may do anything, and
// takes an absence for a deletion. agreed is the instance's baseline.
func (w *instanceWriter) classify(o *object, agreed entry, imported bool) {
	claimed := w.claimed(w.claims, agreed)
	registeredHere := agreed.Copy || !imported // by an application, as far as is known

	switch {
	case w.local != nil && w.remote != nil:
		w.blockOtherCluster(o)

	case w.local != nil: // only this cluster has it
		if agreed.Fields == nil || claimed {
			o.blocked = "it is being copied"
		} else if registeredHere {
			// A deletion on the remote must not end the application's own registration.
			o.Absence = merge.Unexplained
		}

	case w.marked: // only the bridge's copy is left
		// The session withdraws it, unless it is disabled: lists omit those, so the merge must.
		if w.remote.Enabled {
			o.blocked = "its copy is being removed"
		}

	case w.remote != nil: // only the remote has it
		importDeletedHere := !registeredHere && !claimed &&
			merge.Merge(agreed.Base, o.State).Action == merge.DeleteRemote
		if !importDeletedHere {
			o.blocked = "it is listed here only while the bridge runs: " + w.settings.importCommand("services") + " copies all that are missing"
			o.writer = nil
		}
	}
}

// blockOtherCluster blocks an instance that the sides have in different clusters.
func (w *instanceWriter) blockOtherCluster(o *object) {
	if w.local.Cluster != w.remote.Cluster {
		o.Local["cluster"], o.Remote["cluster"] = w.local.Cluster, w.remote.Cluster
		o.blocked = "it is in different clusters: deregister it on one side"
	}
}

func (w *instanceWriter) do(ctx context.Context, cmd naming.Command) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	_, err := w.cfg.Registry.Do(ctx, w.key, cmd)
	return err
}

// An operator's override hides a registration, and outlives it. So both writers register first, and
// add an override only if that has had no effect.

func (w *instanceWriter) writeLocal(ctx context.Context, p merge.Plan) error {
	current := func() merge.Fields { return instanceFields(w.localInstances(w.key)[instancePart(w.local)]) }
	if !maps.Equal(current(), instanceFields(w.local)) {
		return errChanging
	}
	if p.Action == merge.DeleteLocal {
		return w.do(ctx, naming.Deregister{Addr: w.local.Addr()})
	}
	want := withInstanceFields(w.local, w.remote, p.Pull)
	if err := w.do(ctx, naming.Register{Instance: new(*want)}); err != nil {
		return err
	}
	hiddenByOverride := len(current().Differing(instanceFields(want))) > 0
	if !hiddenByOverride {
		return nil
	}
	override := naming.Override{Weight: want.Weight, Enabled: want.Enabled, Metadata: want.Metadata}
	return w.do(ctx, naming.Update{Addr: want.Addr(), Override: override})
}

func (w *instanceWriter) writeRemote(ctx context.Context, p merge.Plan) error {
	if p.Action == merge.DeleteRemote {
		return w.api.WriteInstance(ctx, http.MethodDelete, w.key, w.remote)
	}
	want := withInstanceFields(w.remote, w.local, p.Push)
	registration := want
	if w.marked {
		registration = services.Marked(want, w.mark)
	}
	if err := w.api.WriteInstance(ctx, http.MethodPost, w.key, registration); err != nil {
		return err
	}
	if err := wake.Sleep(ctx, 2*nacos.ListLag); err != nil {
		return err
	}
	remote, err := w.remoteInstances(ctx, w.key)
	if err != nil {
		return err
	}
	before, after := instanceFields(w.remote), instanceFields(remote[instancePart(want)])
	hiddenByOverride := slices.ContainsFunc(p.Push, func(name string) bool { return after[name] == before[name] })
	if !hiddenByOverride {
		return nil
	}
	return w.api.WriteInstance(ctx, http.MethodPut, w.key, want)
}

// trackInstance reports whether the merge decides on an instance, and if so prepares its baseline
// entry e. An instance that only one side has, and that was not deleted on the other, is left to the
// session, and loses its baseline.
func (y *syncer) trackInstance(ctx context.Context, o *object, e *entry) (useMerge bool) {
	forget := func() { y.baseline.set(o.subject, o.part, entry{}) }

	if w, merged := o.writer.(mergedWriter); merged {
		w.track(ctx, o.part, e)
		return true
	}
	w, synced := o.writer.(*instanceWriter)
	if !synced { // it belongs to the remote, and the session mirrors it
		forget()
		return false
	}

	onlyCopyLeft := w.local == nil && w.marked
	onlyLocal := w.local != nil && w.remote == nil
	onBothSides := w.local != nil && w.remote != nil
	switch {
	case onlyCopyLeft && o.blocked != "": // the session withdraws the copy
		forget()
		return false

	case onlyCopyLeft:
		// The copy is disabled, so the session cannot see it. With the copy as its base, the merge
		// sees a local deletion, and withdraws it.
		e.Base = merge.Base{Fields: o.Remote}

	case onlyLocal && w.needsCopy(o, *e):
		forget() // without a baseline, permits lets the session create the copy
		y.session.changed(w.key)
		return false

	case onBothSides && o.blocked == "":
		w.recordCopy(o, e)
	}
	return true
}

// needsCopy reports whether an instance that the remote lacks must be registered there.
func (w *instanceWriter) needsCopy(o *object, e entry) bool {
	neverCopied := e.Fields == nil
	changedSinceEarlier := e.Early && len(e.Fields.Differing(o.Local)) > 0
	return neverCopied || changedSinceEarlier || o.Absence == merge.Lost || w.claimed(w.claims, e)
}

// recordCopy notes in the entry of an instance that both sides have whether the remote's is a copy.
func (w *instanceWriter) recordCopy(o *object, e *entry) {
	if !w.marked {
		e.Copy, e.Claims = false, 0
		return
	}
	if !e.Copy { // a new copy: whatever differs has changed locally since
		e.Base = merge.Base{Fields: o.Remote}
	}
	e.Copy, e.Claims = true, w.claims
}

// permits returns what the session may do with the records of a service's persistent instances, or
// nil if that is not known yet, or left to the merge.
func (y *syncer) permits(key naming.Key) func(*naming.Instance) services.Permit {
	y.mu.Lock()
	c := y.loaded
	y.mu.Unlock()
	if c == nil || c.settings.MergePersistent {
		return nil
	}
	claims := sync.OnceValues(func() (map[string]int, error) { return c.claims(key) })
	return func(in *naming.Instance) services.Permit {
		counts, err := claims()
		base := c.baseline.get(serviceSubject(key), instancePart(in))
		switch {
		case err != nil:
			return services.MayNot
		case c.claimed(counts[instancePart(in)], base):
			return services.MayReregister
		case base.Fields == nil:
			return services.MayCreate
		}
		return services.MayNot
	}
}
