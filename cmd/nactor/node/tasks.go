package node

import (
	"context"
	"sync"
)

// tasks manages the goroutines of one component.
type tasks struct {
	ctx    context.Context // canceled when the component stops
	cancel context.CancelFunc
	mu     sync.Mutex // serializes Go and stop
	wg     sync.WaitGroup
}

func newTasks() *tasks {
	ctx, cancel := context.WithCancel(context.Background())
	return &tasks{ctx: ctx, cancel: cancel}
}

// Go runs f in a goroutine. It does nothing once the component has stopped, because components that
// stop later may still call it.
func (t *tasks) Go(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil {
		t.wg.Go(f)
	}
}

// run is like Go, for a function that runs until its context is done.
func (t *tasks) run(f func(context.Context)) { t.Go(func() { f(t.ctx) }) }

// stop cancels the tasks and waits for them.
func (t *tasks) stop() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.wg.Wait()
}
