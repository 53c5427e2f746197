package service

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// call is a command in flight to a grain, and holds its response. Calls are pooled: the caller owns
// one before sending it and after it completes, the grain in between. A caller that times out
// abandons the call to the grain, and it does not return to the pool.
type call struct {
	cmd     naming.Command
	version naming.Version
	result  naming.Result
	err     error
	state   atomic.Int32
	pool    *sync.Pool
	done    chan struct{} // capacity 1, so that the grain never blocks
	timer   *time.Timer

	expires time.Time // deadline of a call that may write

	origin      events.Origin
	uncommitted []events.Event // recorded once the store has accepted the command

	// For a forwarded command: the sending node, its callback, and the changes to send back.
	from    string
	reply   func(naming.Result, []naming.Registration, error)
	changes []naming.Registration
}

func newCalls() *sync.Pool {
	pool := &sync.Pool{}
	pool.New = func() any {
		t := time.NewTimer(time.Hour)
		t.Stop()
		return &call{pool: pool, done: make(chan struct{}, 1), timer: t}
	}
	return pool
}

func (h *Host) newCall(cmd naming.Command, version naming.Version, origin events.Origin) *call {
	c := h.calls.Get().(*call)
	c.cmd, c.version, c.origin = cmd, version, origin
	if Durable(cmd) {
		c.expires = h.expiry(version)
	}
	return c
}

// expiry returns the caller's deadline. The version of a forwarded command holds the time at which
// the other node received it.
func (h *Host) expiry(version naming.Version) time.Time {
	remaining := timeouts.Request
	if version != (naming.Version{}) {
		remaining -= time.Duration(h.cfg.Time.Now() - version.Time)
	}
	return time.Now().Add(remaining)
}

// sendBack adds changes to the response of a forwarded call, unless its connection is [naming.Publish.Closed].
func (c *call) sendBack(changes ...naming.Registration) {
	if publish, _ := c.cmd.(naming.Publish); c.reply != nil && !publish.Closed {
		c.changes = append(c.changes, changes...)
	}
}

// complete delivers the response. The grain must not touch the call afterwards.
func (c *call) complete() {
	if reply, changes := c.reply, c.changes; reply != nil {
		result, err := c.release()
		reply(result, changes, err)
		return
	}
	if !c.state.CompareAndSwap(callOpen, callCompleted) {
		c.done <- struct{}{} // the caller is already waiting
	}
}

// wait returns the outcome of a call that was sent to the grain of key.
func (c *call) wait(ctx context.Context, key naming.Key) (naming.Result, error) {
	if !c.state.CompareAndSwap(callOpen, callAwaited) {
		return c.release() // completed synchronously
	}
	c.timer.Reset(timeouts.Request)
	select {
	case <-c.done:
		c.timer.Stop()
		return c.release()
	case <-c.timer.C:
		return naming.Result{}, errdefs.Unavailable("service %s did not respond within %v; the request may still be executed",
			key.Grouped(), timeouts.Request)
	case <-ctx.Done():
		return naming.Result{}, errdefs.Unavailable("request to service %s canceled: %w", key.Grouped(), ctx.Err())
	}
}

// release returns the outcome of a completed call and puts the call back in the pool.
func (c *call) release() (naming.Result, error) {
	result, err := c.result, c.err
	c.cmd, c.version, c.result, c.err, c.expires = nil, naming.Version{}, naming.Result{}, nil, time.Time{}
	c.origin, c.uncommitted = events.Origin{}, nil
	c.from, c.reply, c.changes = "", nil, nil
	c.state.Store(callOpen)
	c.pool.Put(c)
	return result, err
}

// States of a call.
const (
	callOpen int32 = iota
	callCompleted
	callAwaited // the caller began to wait before the call completed
)
