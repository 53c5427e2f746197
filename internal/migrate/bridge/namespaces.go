package bridge

import (
	"context"
	"errors"
	"maps"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/naming"
)

const (
	fieldName        = "name"
	fieldDescription = "description"
)

// inspectNamespaces returns the selected namespaces that have been created on either side.
func (c *comparer) inspectNamespaces(ctx context.Context) (objects []*object, err error) {
	if len(c.settings.Services) > 0 {
		return nil, nil
	}
	remote, err := c.api.Namespaces(ctx)
	if err != nil {
		return nil, err
	}
	states := map[string]merge.State{}
	for id := range c.baseline.of(allNamespaces) {
		states[id] = merge.State{}
	}
	for _, ns := range remote {
		states[ns.ID] = merge.State{Remote: namespaceFields(ns)}
	}
	for _, ns := range c.cfg.Contents.Settings.Namespaces() {
		states[ns.ID] = merge.State{Local: namespaceFields(ns), Remote: states[ns.ID].Remote}
	}
	keys, err := c.api.Keys(ctx)
	if err != nil {
		return nil, err
	}
	used := maps.Clone(c.listing.used)
	for _, key := range keys {
		used[key.Namespace] = true
	}
	for key := range c.cfg.Views.Services("") {
		used[key.Namespace] = true
	}
	for _, id := range slices.Sorted(maps.Keys(states)) {
		if configs.Namespace(id) == "" || !c.settings.selectsNamespace(id) {
			continue
		}
		o := &object{subject: allNamespaces, part: id, kind: KindNamespace, name: id, State: states[id],
			holdNote: "it was deleted on the other side, but still has configs or services: delete those, or create it again"}
		// Namespaces have no history, so a deletion is copied only if that loses next to nothing.
		if !used[id] && c.listing.failed[id] == nil && c.cfg.Contents.Configs.Count(id) == 0 {
			o.Absence = merge.Deleted
		}
		o.writer = &namespaceWriter{c, id, o.State}
		objects = append(objects, o)
	}
	return objects, nil
}

func namespaceFields(ns naming.Namespace) merge.Fields {
	return merge.Fields{fieldName: ns.Name, fieldDescription: ns.Description}
}

// namespaceWriter writes one namespace.
type namespaceWriter struct {
	*comparer
	id string
	merge.State
}

func (w *namespaceWriter) namespace(f merge.Fields) naming.Namespace {
	return naming.Namespace{ID: w.id, Name: f[fieldName], Description: f[fieldDescription]}
}

func (w *namespaceWriter) writeLocal(ctx context.Context, p merge.Plan) error {
	settings, ns := w.cfg.Contents.Settings, w.namespace(w.Local.With(w.Remote, p.Pull))
	switch p.Action {
	case merge.DeleteLocal:
		return settings.RemoveNamespace(ctx, w.id)
	case merge.Update:
		return settings.UpdateNamespace(ctx, ns)
	}
	created, err := settings.CreateNamespace(ctx, ns)
	if err == nil && !created {
		return errors.Join(ns.Check(), errChanging)
	}
	return err
}

func (w *namespaceWriter) writeRemote(ctx context.Context, p merge.Plan) error {
	if p.Action == merge.DeleteRemote {
		return w.api.RemoveNamespace(ctx, w.id)
	}
	return w.api.PutNamespace(ctx, w.namespace(w.Remote.With(w.Local, p.Push)), p.Action == merge.Update)
}
