package reconcile

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"nactor/internal/naming"
)

// concurrency is the number of services updated in parallel. The store batches concurrent writes.
const concurrency = 64

// Services executes the [Plan] of each service on a registry, and returns how many services
// differed. views returns the wanted and the current state of a service. A service that fails does
// not stop the others.
func Services(ctx context.Context, to naming.Registry, keys []naming.Key, views func(naming.Key) (want, have *naming.View)) (int, error) {
	var group errgroup.Group
	group.SetLimit(concurrency)
	var failed atomic.Int64
	differed := 0
	for _, key := range keys {
		commands := Plan(views(key))
		if len(commands) == 0 {
			continue
		}
		differed++
		group.Go(func() error {
			if err := execute(ctx, to, key, commands); err != nil {
				failed.Add(1)
				return fmt.Errorf("service %s: %w", key.Grouped(), err)
			}
			return nil
		})
	}
	err := group.Wait()
	if n := failed.Load(); n > 1 {
		return differed, fmt.Errorf("%w (and %d more services)", err, n-1)
	}
	return differed, err
}

func execute(ctx context.Context, to naming.Registry, key naming.Key, commands []naming.Command) error {
	for _, cmd := range commands {
		if err := ctx.Err(); err != nil {
			return err
		}
		if _, err := to.Do(ctx, key, cmd); err != nil {
			return err
		}
	}
	return nil
}
