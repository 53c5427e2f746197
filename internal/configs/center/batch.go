package center

import (
	"context"
	"slices"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// Batch is a change of several configs that takes effect as a whole, or not at all.
type Batch struct {
	// Guard is one of the configs. The batch fails with [configs.ErrStale] unless that has the MD5,
	// or is absent if MD5 is empty.
	Guard   configs.Key
	MD5     string
	Publish []*configs.Publish // stored as they are, without encryption
	Remove  []configs.Key      // they need not exist
}

// Apply executes a batch, whose writes must have passed [Service.Check].
func (e Editor) Apply(ctx context.Context, b Batch) error {
	var names []configs.Name
	for _, p := range b.Publish {
		p.By, names = e.author, append(names, p.Name)
	}
	for _, k := range b.Remove {
		names = append(names, configs.Name{Key: k})
	}
	var actions []audit.Action
	compute := func(current []*configs.Config, at int64) (all configs.Changes, err error) {
		actions = nil
		guard := current[slices.Index(names, configs.Name{Key: b.Guard})]
		if guard == nil && b.MD5 != "" || guard != nil && guard.MD5 != b.MD5 {
			return all, errdefs.Rejected("nothing was written: %w", configs.ErrStale)
		}
		for i, n := range names {
			var c configs.Changes
			if i < len(b.Publish) {
				if c, err = b.Publish[i].Apply(current[i], at); err != nil {
					return all, err
				}
				actions = append(actions, audit.PublishConfig(b.Publish[i]))
			} else if current[i] != nil {
				c, actions = configs.Remove(n, current[i], at, e.author), append(actions, audit.RemoveConfig(n))
			}
			all.Write, all.Remove = append(all.Write, c.Write...), append(all.Remove, c.Remove...)
			all.History, all.Repeated = append(all.History, c.History...), append(all.Repeated, c.Repeated...)
		}
		return all, nil
	}
	ctx = events.WithOrigin(ctx, withAuthor(events.OriginOf(ctx), e.author))
	err := e.service.admit(ctx, b.Publish, func(limits map[configs.Scope]configs.Capacity) error {
		return e.service.change(ctx, names, func(current []*configs.Config, at int64) (configs.Changes, error) {
			c, err := compute(current, at)
			c.Limits = limits
			return c, err
		})
	})
	if err != nil && len(actions) > 0 {
		actions = actions[len(actions)-1:] // the log takes all but a request's last action for done
	}
	for _, a := range actions {
		e.note(a)
	}
	return err
}
