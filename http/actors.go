package http

import (
	"context"
	"slices"
	"strings"

	"nactor/internal/adminapi"
	"nactor/internal/errdefs"
)

func actorRows() []row {
	return []row{
		{get, "/v1/core/ops/actors", op(coreArea, admin, (*request).listActors).with(nactorOnly)},
		{get, "/v1/core/ops/actors/detail", op(coreArea, admin, (*request).actorDetail).with(nactorOnly)},
	}
}

// Inspector gives access to the state of the cluster's actors.
type Inspector interface {
	// Actors returns a page of the matching actors.
	Actors(ctx context.Context, q adminapi.ActorQuery) adminapi.ActorList
	// Actor describes one actor without activating it. The error kind is errdefs.KindInvalid for a
	// malformed identity, errdefs.KindNotFound if there is no such actor, and errdefs.KindUnavailable
	// if it does not respond before ctx ends.
	Actor(ctx context.Context, identity string) (adminapi.ActorDetail, error)
}

func (r *request) listActors() error {
	q := adminapi.ActorQuery{
		Kind:  r.name("kind", ""),
		Node:  r.name("node", ""),
		Name:  r.name("name", ""),
		State: r.name("state", ""),
		Sort:  r.name("sort", ""),
	}
	q.Page, q.Size = r.page(1, 50)
	q.Summary = r.springBool("summary", false)
	if r.err != nil {
		return r.err
	}
	if q.State != "" && q.State != adminapi.ActorActive && q.State != adminapi.ActorPassivated {
		return errdefs.Invalid("state %.40q is neither %s nor %s", q.State, adminapi.ActorActive, adminapi.ActorPassivated)
	}
	if q.Sort != "" && !slices.Contains(adminapi.ActorSorts(), q.Sort) {
		return errdefs.Invalid("sort %.40q is not one of %s", q.Sort, strings.Join(adminapi.ActorSorts(), ", "))
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	var list adminapi.ActorList
	if r.s.cfg.Inspector != nil {
		list = r.s.cfg.Inspector.Actors(ctx, q)
	}
	if min(q.Page*q.Size, list.Count) > adminapi.MaxActors {
		return errdefs.Invalid("only the first %d actors can be listed: select some by name, kind or node", adminapi.MaxActors)
	}
	list.Sort, list.Actors = q.Sort, append([]adminapi.Actor{}, list.Actors...) // never null
	return r.result(list)
}

func (r *request) actorDetail() error {
	identity := r.requiredName("identity")
	if r.err != nil {
		return r.err
	}
	if r.s.cfg.Inspector == nil {
		return errdefs.NotFound("actor %s is not active", identity)
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	a, err := r.s.cfg.Inspector.Actor(ctx, identity)
	if err != nil {
		return err
	}
	return r.result(a)
}
