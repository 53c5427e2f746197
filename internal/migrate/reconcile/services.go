package reconcile

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"nactor/internal/naming"
)

// concurrency is the number of services updated in parallel. The store batches concurrent writes.
const concurrency = 64

// Services executes the [Plan] of each service on a registry, and returns how many services
// differed. views returns the wanted and the current state of a service. A service that fails does
// not stop the others.
func Services(ctx context.Context, to naming.Registry, keys []naming.Key, views func(naming.Key) (want, have *naming.View)) (int, error) {
	var wg sync.WaitGroup
	var failed atomic.Int64
	var firstErr error
	differed, slots := 0, make(chan struct{}, concurrency)
	for _, key := range keys {
		commands := Plan(views(key))
		if len(commands) == 0 {
			continue
		}
		differed++
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			err := execute(ctx, to, key, commands)
			if err != nil && failed.Add(1) == 1 {
				firstErr = fmt.Errorf("service %s: %w", key.Grouped(), err)
			}
		})
	}
	wg.Wait()
	if n := failed.Load(); n > 1 {
		return differed, fmt.Errorf("%w (and %d more services)", firstErr, n-1)
	}
	return differed, firstErr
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
