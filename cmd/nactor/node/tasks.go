package node

import (
	"context"
	"sync"
)

// tasks are the goroutines of one part.
type tasks struct {
	ctx    context.Context // ends when the part stops
	cancel context.CancelFunc
	mu     sync.Mutex // orders Go and stop
	wg     sync.WaitGroup
}

func newTasks() *tasks {
	ctx, cancel := context.WithCancel(context.Background())
	return &tasks{ctx: ctx, cancel: cancel}
}

// Go runs f in a goroutine, unless the part has stopped: parts that stop later may still call it.
func (t *tasks) Go(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil {
		t.wg.Go(f)
	}
}

// run is Go for a function that returns when its context ends.
func (t *tasks) run(f func(context.Context)) { t.Go(func() { f(t.ctx) }) }

// stop cancels the tasks and waits for them.
func (t *tasks) stop() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.wg.Wait()
}
