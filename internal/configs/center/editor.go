package center

import (
	"cmp"
	"context"
	"slices"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// Editor makes the changes that a client requests, over HTTP or gRPC. It puts their author in the
// history, describes them for the audit log, and waits for the other nodes to serve them.
type Editor struct {
	service *Service
	author  configs.Author
	note    func(audit.Action)

	While       Condition       // for Publish, on the config and its beta release; may be nil
	ImportWhile ImportCondition // for Import; may be nil
}

// Editor returns the editor for one request. note gets an action for each change.
func (s *Service) Editor(author configs.Author, note func(audit.Action)) Editor {
	return Editor{service: s, author: author, note: note}
}

// Publish is [Service.Publish].
func (e Editor) Publish(ctx context.Context, p *configs.Publish) error {
	p.By, p.Source = e.author, cmp.Or(p.Source, configs.Direct)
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
	return e.service.acknowledge(ctx, e.service.Publish(ctx, p))
}

// Remove is [Service.RemoveIf].
func (e Editor) Remove(ctx context.Context, n configs.Name, md5 string) error {
	e.note(audit.RemoveConfig(n))
	return e.service.acknowledge(ctx, e.service.RemoveIf(ctx, n, md5, e.author))
}

// RemoveAll removes configs one by one, up to the first error.
func (e Editor) RemoveAll(ctx context.Context, keys []configs.Key) error {
	for _, k := range keys {
		name := configs.Name{Key: k}
		e.note(audit.RemoveConfig(name))
		if err := e.service.Remove(ctx, name, e.author); err != nil {
			return err
		}
	}
	e.service.AwaitPeers(ctx)
	return nil
}

// Import is [Service.Import]. Only the configs that were written are noted.
func (e Editor) Import(ctx context.Context, list []*configs.Publish, policy configs.Policy) (configs.ImportResult, error) {
	list = slices.Clone(list)
	for i, p := range list {
		p.By, p.Source = e.author, configs.Direct
		encrypted, err := e.service.Encrypt(p)
		if err != nil {
			return configs.ImportResult{}, err
		}
		list[i] = encrypted
	}
	result, err := e.service.importWhile(ctx, list, policy, e.ImportWhile)
	if err != nil {
		return result, err
	}
	unwritten := map[configs.Key]bool{}
	for _, k := range slices.Concat(result.Failed, result.Skipped) {
		unwritten[k] = true
	}
	if e.ImportWhile != nil { // its preview has promised to leave these alone
		for _, k := range result.Unchanged {
			unwritten[k] = true
		}
	}
	for _, p := range list {
		if !unwritten[p.Key] {
			e.note(audit.PublishConfig(p))
		}
	}
	e.service.AwaitPeers(ctx)
	return result, nil
}

// Apply changes configs in one transaction, without encryption. An entry without content removes its
// config; the others must have passed [Service.Check]. Apply fails with [configs.ErrStale] unless the
// last config has the MD5, or is absent if that is empty.
func (e Editor) Apply(ctx context.Context, list []*configs.Publish, md5 string) error {
	names, actions := make([]configs.Name, len(list)), []audit.Action{}
	for i, p := range list {
		p.By, p.Source, names[i] = e.author, configs.Direct, p.Name
	}
	ctx = events.WithOrigin(ctx, withAuthor(events.OriginOf(ctx), e.author))
	writes := slices.DeleteFunc(slices.Clone(list), func(p *configs.Publish) bool { return p.Content == "" })
	err := e.service.admit(ctx, writes, func(limits map[configs.Scope]configs.Capacity) error {
		return e.service.change(ctx, names, func(current []*configs.Config, at int64) (configs.Changes, error) {
			all, last := configs.Changes{Limits: limits}, current[len(list)-1]
			actions = nil
			if last == nil && md5 != "" || last != nil && last.MD5 != md5 {
				return all, errdefs.Rejected("nothing was written: %w", configs.ErrStale)
			}
			for i, p := range list {
				var c configs.Changes
				if p.Content != "" {
					c, _ = p.Apply(current[i], at) // only a condition of its own would fail it
					actions = append(actions, audit.PublishConfig(p))
				} else if current[i] != nil {
					c, actions = configs.Remove(p.Name, current[i], at, e.author), append(actions, audit.RemoveConfig(p.Name))
				}
				all.Write, all.Remove = append(all.Write, c.Write...), append(all.Remove, c.Remove...)
				all.History, all.Repeated = append(all.History, c.History...), append(all.Repeated, c.Repeated...)
			}
			return all, nil
		})
	})
	for i, a := range actions {
		if err == nil || i == len(actions)-1 { // the log takes all but a request's last action for done
			e.note(a)
		}
	}
	return e.service.acknowledge(ctx, err)
}
