// Package wake wakes goroutines that wait for something to happen.
package wake

import (
	"context"
	"sync"
)

// Signal wakes one goroutine, which receives from it. What is sent while that works is one signal for it.
type Signal chan struct{}

// New returns a signal that nobody has sent.
func New() Signal { return make(Signal, 1) }

// Send wakes the goroutine, now or as soon as it waits. It returns at once.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Change wakes all who wait for the next change of something. Its zero value is ready for use.
type Change struct {
	mu   sync.Mutex
	next chan struct{} // nil: nobody waits
}

// Next returns a channel that is closed at the next change. Ask for it before you look at what may change.
func (c *Change) Next() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = make(chan struct{})
	}
	return c.next
}

// Await waits until ok holds, which is asked now and after each change.
func (c *Change) Await(ctx context.Context, ok func() bool) error {
	for {
		next := c.Next()
		if ok() {
			return nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Tell wakes those who wait.
func (c *Change) Tell() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next != nil {
		close(c.next)
		c.next = nil
	}
}
