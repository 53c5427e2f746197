package center

import (
	"context"
	"slices"

	"nactor/internal/audit"
	"nactor/internal/configs"
)

// Editor makes the changes that a client requests, over HTTP or gRPC. It puts their author in the
// history, and describes them for the audit log.
type Editor struct {
	service *Service
	author  configs.Author
	note    func(audit.Action)

	While Condition // for Publish, on the config and its beta release; may be nil
}

// Editor returns the editor for one request. note gets an action for each change.
func (s *Service) Editor(author configs.Author, note func(audit.Action)) Editor {
	return Editor{service: s, author: author, note: note}
}

// Publish is [Service.Publish].
func (e Editor) Publish(ctx context.Context, p *configs.Publish) error {
	p.By = e.author
	if p.ExceedsAPILimits() && e.service.repeatsEarlierVersion(p) {
		p.FromClient = false
	}
	p, err := e.service.Encrypt(p)
	e.note(audit.PublishConfig(p))
	if err != nil {
		return err
	}
	if e.While != nil {
		return e.service.PublishWhile(ctx, p, configs.Beta, e.While)
	}
	return e.service.Publish(ctx, p)
}

// Remove is [Service.RemoveIf].
func (e Editor) Remove(ctx context.Context, n configs.Name, md5 string) error {
	e.note(audit.RemoveConfig(n))
	return e.service.RemoveIf(ctx, n, md5, e.author)
}

// Import is [Service.Import]. Only the configs that were written are noted.
func (e Editor) Import(ctx context.Context, list []*configs.Publish, policy configs.Policy) (configs.ImportResult, error) {
	list = slices.Clone(list)
	for i, p := range list {
		p.By = e.author
		encrypted, err := e.service.Encrypt(p)
		if err != nil {
			return configs.ImportResult{}, err
		}
		list[i] = encrypted
	}
	result, err := e.service.Import(ctx, list, policy)
	if err != nil {
		return result, err
	}
	unwritten := map[configs.Key]bool{}
	for _, k := range slices.Concat(result.Failed, result.Skipped) {
		unwritten[k] = true
	}
	for _, p := range list {
		if !unwritten[p.Key] {
			e.note(audit.PublishConfig(p))
		}
	}
	return result, nil
}
