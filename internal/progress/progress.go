// Package progress lets work whose length depends on the amount of data report how far it has come,
// so that callers can show that, and time out only if it stalls.
package progress

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// Status is the progress of one task.
type Status struct {
	Task        string // such as "reading the services of 10.0.0.1:8848"
	Done, Total int    // Total is 0 if it is unknown
}

func (s Status) String() string {
	if s.Total == 0 {
		return fmt.Sprintf("%s: %d", s.Task, s.Done)
	}
	return fmt.Sprintf("%s: %d of %d", s.Task, s.Done, s.Total)
}

type contextKey struct{}

// Report passes a task's progress to the watchers of ctx, if any.
func Report(ctx context.Context, task string, done, total int) {
	if watch, ok := ctx.Value(contextKey{}).(func(Status)); ok {
		watch(Status{task, done, total})
	}
}

// ForEach calls do for the items, at most limit at a time, until one fails. It reports its progress.
func ForEach[T any](ctx context.Context, task string, items []T, limit int, do func(context.Context, T) error) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	var mu sync.Mutex // keeps the reports in order, so that the last one is complete
	done := 0
	for _, item := range items {
		if groupCtx.Err() != nil {
			break
		}
		group.Go(func() error {
			err := do(groupCtx, item)
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				done++
				Report(ctx, task, done, len(items))
			}
			return err
		})
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

// Watch returns a context whose reports go to watch, and to the watchers of parent. watch may be
// called concurrently, and must not block.
func Watch(parent context.Context, watch func(Status)) context.Context {
	return context.WithValue(parent, contextKey{}, func(s Status) {
		watch(s)
		Report(parent, s.Task, s.Done, s.Total)
	})
}

// Sample is like [Watch], but passes on at most one report per interval, the first after an interval,
// so that quick work stays silent. Calls to watch do not overlap.
func Sample(parent context.Context, interval time.Duration, watch func(Status)) context.Context {
	var mu sync.Mutex
	last := time.Now()
	return Watch(parent, func(s Status) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) >= interval {
			last = time.Now()
			watch(s)
		}
	})
}

// WithTimeout returns a context that is canceled once no task has advanced for the timeout. A task
// advances when less of it remains than ever before, so repeating it does not extend the timeout.
// The cause of the cancellation wraps [context.DeadlineExceeded].
func WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("no progress for %v: %w", timeout, context.DeadlineExceeded)) })
	var mu sync.Mutex
	remaining := map[string]int{}
	ctx = Watch(ctx, func(s Status) {
		mu.Lock()
		defer mu.Unlock()
		if least, seen := remaining[s.Task]; !seen || s.Total-s.Done < least {
			remaining[s.Task] = s.Total - s.Done
			timer.Reset(timeout)
		}
	})
	return ctx, func() {
		cancel(nil)
		timer.Stop()
	}
}
