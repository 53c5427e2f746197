package center

import (
	"cmp"
	"context"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/timeouts"
)

// Condition decides about a write from the stored config and one of its gray releases, which are nil
// if absent. It is atomic with the write, and may be called more than once.
type Condition func(main, gray *configs.Summary) bool

// ImportCondition is the [Condition] for config i of an import. It gets the stored config and its beta
// release.
type ImportCondition func(i int, main *configs.Config, beta *configs.Summary) bool

// Check validates a write without executing it.
func (s *Service) Check(p *configs.Publish) error { return s.check(p) }

// PublishWhile is like [Service.Publish] for a config or its gray release, but fails with
// [configs.ErrStale] unless the condition holds.
func (s *Service) PublishWhile(ctx context.Context, p *configs.Publish, gray configs.Variant, holds Condition) error {
	s.writes.Add(1)
	if err := s.check(p); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	err := s.admit(ctx, []*configs.Publish{p}, func(limits map[configs.Scope]configs.Capacity) error {
		name := configs.Name{Key: p.Key, Variant: gray}
		return s.changeWhile(ctx, name, holds, func(main, gray *configs.Config, at int64) (configs.Changes, error) {
			typed, current := *p, main
			typed.Source = cmp.Or(p.Source, configs.Direct)
			if p.Variant != configs.Main {
				current = gray
			}
			if p.Type == nil && main != nil {
				typed.Type = &main.Type
			}
			c, err := typed.Apply(current, at)
			c.Limits = limits
			return c, err
		})
	})
	return s.acknowledge(ctx, err)
}

// RemoveWhile removes a gray release, but fails with [configs.ErrStale] unless the condition holds.
func (s *Service) RemoveWhile(ctx context.Context, name configs.Name, by configs.Author, holds Condition) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	err := s.changeWhile(ctx, name, holds, func(_, gray *configs.Config, at int64) (configs.Changes, error) {
		return configs.Remove(name, gray, at, by), nil
	})
	return s.acknowledge(ctx, err)
}

func (s *Service) changeWhile(ctx context.Context, gray configs.Name, holds Condition,
	compute func(main, gray *configs.Config, at int64) (configs.Changes, error),
) error {
	held := false
	err := s.change(ctx, []configs.Name{{Key: gray.Key}, gray}, func(current []*configs.Config, at int64) (configs.Changes, error) {
		held = holds(summaryOrNil(current[0]), summaryOrNil(current[1]))
		if !held {
			return configs.Changes{}, nil // no error, so that this node's copy is refreshed
		}
		return compute(current[0], current[1], at)
	})
	if err == nil && !held {
		return errdefs.Rejected("nothing was written: %w", configs.ErrStale)
	}
	return err
}

func summaryOrNil(c *configs.Config) *configs.Summary {
	if c == nil {
		return nil
	}
	return &c.Summary
}
