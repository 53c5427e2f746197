package http

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/timeouts"
)

var (
	opListNamespaces  = op(namespaceArea, authenticated, (*request).listNamespaces)
	opCreateNamespace = op(namespaceArea, admin, (*request).createNamespace)
	opUpdateNamespace = op(namespaceArea, admin, (*request).updateNamespace)
	opRemoveNamespace = op(namespaceArea, admin, (*request).removeNamespace)
)

func namespaceRows() []row {
	return []row{
		{get, "/v1/console/namespaces", opListNamespaces},
		{post, "/v1/console/namespaces", opCreateNamespace},
		{put, "/v1/console/namespaces", opUpdateNamespace},
		{deleteAny, "/v1/console/namespaces", opRemoveNamespace},
		{get, "/v1/console/namespaces/usage", op(coreArea, authenticated, (*request).listNamespaceUsage)},
	}
}

// listNamespaces serves three operations: check whether an ID is taken, get one namespace, or list
// all. An exact parameter value selects one, as with the params of a Spring mapping.
func (r *request) listNamespaces() error {
	list := r.visibleNamespaces(r.s.cfg.Settings.Namespaces())
	switch {
	case string(r.raw("checkNamespaceIdExist")) == "true":
		id := r.springString("customNamespaceId")
		if r.err != nil {
			return r.err
		}
		_, found := findNamespace(list, id)
		return r.respondBool(id != "" && found)
	case string(r.raw("show")) == "all":
		id := r.springString("namespaceId")
		if r.err != nil {
			return r.err
		}
		return r.showNamespace(list, strings.TrimSpace(id))
	}
	b := append(r.begin(), `{"code":200,"message":null,"data":[{"namespace":"","namespaceShowName":"public","quota":200`...)
	b = fmt.Appendf(b, `,"configCount":%d,"type":0`, r.configCount(""))
	if !r.emulates142() {
		b = append(b, `,"namespaceDesc":null`...)
	}
	for _, ns := range list {
		b = wire.AppendString(append(b, `},{"namespace":`...), ns.ID)
		b = wire.AppendString(append(b, `,"namespaceShowName":`...), ns.Name)
		b = append(b, `,"quota":200,"configCount":`+itoa(r.configCount(ns.ID))+`,"type":2`...)
		if !r.emulates142() {
			b = wire.AppendString(append(b, `,"namespaceDesc":`...), ns.Description)
		}
	}
	r.json(append(b, `}]}`...))
	return nil
}

// visibleNamespaces returns the namespaces in which the caller has any permission.
func (r *request) visibleNamespaces(all []naming.Namespace) []naming.Namespace {
	if !r.authRequired() || r.caller.Admin() {
		return all
	}
	var out []naming.Namespace
	for _, ns := range all {
		if r.caller.CanAccessNamespace(ns.ID) {
			out = append(out, ns)
		}
	}
	return out
}

func (r *request) showNamespace(list []naming.Namespace, id string) error {
	ns, kind := naming.Namespace{Name: "Public", Description: "Public Namespace"}, 0
	if id != "" {
		var found bool
		if ns, found = findNamespace(list, id); !found {
			return errdefs.NotFound("namespace %s does not exist", echo([]byte(id)))
		}
		kind = 2
	}
	b := wire.AppendString(append(r.begin(), `{"namespace":`...), ns.ID)
	b = wire.AppendString(append(b, `,"namespaceShowName":`...), ns.Name)
	b = append(b, `,"quota":200,"configCount":`+itoa(r.configCount(ns.ID))+`,"type":`+itoa(kind)...)
	b = wire.AppendString(append(b, `,"namespaceDesc":`...), ns.Description)
	r.json(append(b, '}'))
	return nil
}

func findNamespace(list []naming.Namespace, id string) (naming.Namespace, bool) {
	for _, ns := range list {
		if ns.ID == id {
			return ns, true
		}
	}
	return naming.Namespace{}, false
}

func (r *request) createNamespace() error {
	ns := naming.Namespace{
		ID:          strings.TrimSpace(r.springString("customNamespaceId")),
		Name:        r.springString("namespaceName"),
		Description: r.stringOr("namespaceDesc", ""),
	}
	if r.err != nil {
		return r.err
	}
	ok, err := r.addNamespace("customNamespaceId", ns)
	if err != nil {
		return err
	}
	return r.respondBool(ok)
}

// addNamespace creates a namespace, and notes that for the audit log. param is the name of its ID.
func (r *request) addNamespace(param string, ns naming.Namespace) (created bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	created, err = r.s.cfg.Settings.CreateNamespace(ctx, ns)
	if created || err != nil { // the v1 API reports a taken ID with status 200
		action := audit.New("namespace.create").With(param, ns.ID).With("namespaceName", ns.Name)
		r.note(action.WithOptional("namespaceDesc", ns.Description))
	}
	return created, err
}

func (r *request) updateNamespace() error {
	ns := naming.Namespace{
		ID:          r.springString("namespace"),
		Name:        r.springString("namespaceShowName"),
		Description: r.stringOr("namespaceDesc", ""),
	}
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	r.note(audit.New("namespace.update").With("namespace", ns.ID).With("namespaceShowName", ns.Name).With("namespaceDesc", ns.Description))
	if err := r.s.cfg.Settings.UpdateNamespace(ctx, ns); err != nil {
		return err
	}
	return r.respondBool(true)
}

func (r *request) removeNamespace() error {
	id := r.springString("namespaceId")
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	r.note(audit.New("namespace.remove").With("namespaceId", id))
	if err := r.s.cfg.Settings.RemoveNamespace(ctx, id); err != nil {
		return err
	}
	return r.respondBool(true)
}

// listNamespaceUsage counts the services and configs that the caller may read, in each namespace that
// has any. That includes namespaces that were never created, since clients may use any ID.
func (r *request) listNamespaceUsage() error {
	type usage struct {
		Namespace string `json:"namespace"` // "" for public, as in the list of namespaces
		Services  int    `json:"serviceCount"`
		Configs   int    `json:"configCount"`
	}
	ids := slices.Concat(mapSlice(r.s.cfg.Reader.Namespaces(), configs.Namespace), r.s.cfg.Configs.Namespaces())
	slices.Sort(ids)
	out := []usage{}
	for _, id := range slices.Compact(ids) {
		u := usage{id, r.serviceCount(cmp.Or(id, naming.DefaultNamespace)), r.configCount(id)}
		if u.Services+u.Configs > 0 {
			out = append(out, u)
		}
	}
	return r.result(out)
}

// serviceCount returns the number of services in a namespace that the caller may read.
func (r *request) serviceCount(namespace string) (count int) {
	switch {
	case r.canReadGroup(namespace, "*"):
		_, count = r.s.cfg.Reader.ServicePage(namespace, "", false, 1, 1)
	case r.caller.CanList(auth.ServiceResource(naming.Key{Namespace: namespace, Group: "*", Name: "*"})):
		_, count = naming.PageOf(r.readable(r.s.cfg.Reader.Services(namespace)), 1, 1)
	}
	return count
}
