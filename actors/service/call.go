package service

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
)

// call is one command on its way to a grain and back. It is pooled: the caller owns it
// before it is sent and after done, the grain in between. A caller that gives up leaves
// the call to the grain and takes another next time.
type call struct {
	cmd     naming.Command
	version naming.Version
	result  naming.Result
	err     error
	state   atomic.Int32
	pool    *sync.Pool
	done    chan struct{} // for a caller that waits; capacity 1: the grain never does
	timer   *time.Timer

	expires time.Time // deadline of a call that may write

	// Of a command that another node has taken: which, who gets the answer, and what goes with it.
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

func (h *Host) newCall(cmd naming.Command, version naming.Version) *call {
	c := h.calls.Get().(*call)
	c.cmd, c.version = cmd, version
	if Durable(cmd) {
		c.expires = h.expiry(version)
	}
	return c
}

// expiry returns when the caller of a command gives up. The version tells when another node
// received it.
func (h *Host) expiry(version naming.Version) time.Time {
	left := naming.MaxRequestTime
	if version != (naming.Version{}) {
		left -= time.Duration(h.cfg.Time.Now() - version.Time)
	}
	return time.Now().Add(left)
}

// answer ends the call; the grain must not touch it afterwards.
func (c *call) answer() {
	if reply, changes := c.reply, c.changes; reply != nil {
		result, err := c.release()
		reply(result, changes, err)
		return
	}
	if !c.state.CompareAndSwap(callOpen, callAnswered) {
		c.done <- struct{}{} // the caller waits
	}
}

// wait returns the outcome of a call that was sent to the grain of key.
func (c *call) wait(ctx context.Context, key naming.Key) (naming.Result, error) {
	if !c.state.CompareAndSwap(callOpen, callAwaited) {
		return c.release() // it was answered at once
	}
	c.timer.Reset(naming.MaxRequestTime)
	select {
	case <-c.done:
		c.timer.Stop()
		return c.release()
	case <-c.timer.C:
		return naming.Result{}, naming.Unavailable("service %s did not answer within %v; the request may still be carried out", key.Grouped(), naming.MaxRequestTime)
	case <-ctx.Done():
		return naming.Result{}, naming.Unavailable("request to service %s given up: %w", key.Grouped(), ctx.Err())
	}
}

// release returns the outcome of a call that was answered, and the call to the pool.
func (c *call) release() (naming.Result, error) {
	result, err := c.result, c.err
	c.cmd, c.version, c.result, c.err, c.expires, c.from, c.reply, c.changes = nil, naming.Version{}, naming.Result{}, nil, time.Time{}, "", nil, nil
	c.state.Store(callOpen)
	c.pool.Put(c)
	return result, err
}

// States of a call.
const (
	callOpen int32 = iota
	callAnswered
	callAwaited // nobody answered before the caller began to wait
)
