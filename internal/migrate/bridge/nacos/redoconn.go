package nacos

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

const (
	maxInFlight = 16 // concurrent requests per connection
	// Delays after a failure.
	dialBackoff  = 500 * time.Millisecond
	retryBackoff = 2 * time.Second
)

// redoConn is a gRPC connection that maintains one value per service on the server: a registration
// or a subscription. Like the redo service of the Nacos SDK, it reconnects and resends all values
// when the connection is lost.
type redoConn[Value any] struct {
	dial func(context.Context) (*api.Conn, error)
	send func(*api.Conn, naming.Key, Value) error
	// onState is called with nil on connect, and with the cause on disconnect or a failed dial.
	onState func(error)

	mu      sync.Mutex
	entries map[naming.Key]*redoEntry[Value]
	dirty   map[naming.Key]bool
	wake    wake.Signal
}

type redoEntry[Value any] struct {
	Value   Value
	final   bool // the entry is deleted once it has been sent
	version int
	busy    bool
	err     error
}

func newRedoConn[Value any](
	dial func(context.Context) (*api.Conn, error),
	send func(*api.Conn, naming.Key, Value) error,
	onState func(error),
) *redoConn[Value] {
	return &redoConn[Value]{
		dial:    dial,
		send:    send,
		onState: onState,
		entries: map[naming.Key]*redoEntry[Value]{},
		dirty:   map[naming.Key]bool{},
		wake:    wake.New(),
	}
}

// set changes the value to send for a service. A final value cancels the previous one (it
// deregisters or unsubscribes), and is not replayed.
func (rc *redoConn[Value]) set(key naming.Key, value Value, final bool) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	e := rc.entries[key]
	if e == nil {
		if final {
			return
		}
		e = &redoEntry[Value]{}
		rc.entries[key] = e
	}
	e.Value, e.final = value, final
	e.version++
	rc.markDirty(key)
}

// markDirty schedules a service for sending. mu must be held.
func (rc *redoConn[Value]) markDirty(key naming.Key) {
	rc.dirty[key] = true
	rc.wake.Send()
}

// take returns the next entry to send, with its value and version, or a nil entry.
func (rc *redoConn[Value]) take() (naming.Key, *redoEntry[Value], Value, int) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for key := range rc.dirty {
		delete(rc.dirty, key)
		if e := rc.entries[key]; e != nil && !e.busy {
			e.busy = true
			return key, e, e.Value, e.version
		}
	}
	var zero Value
	return naming.Key{}, nil, zero, 0
}

// finish records the result of sending a version of an entry.
func (rc *redoConn[Value]) finish(key naming.Key, e *redoEntry[Value], version int, err error) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	e.busy, e.err = false, err
	switch {
	case e.version != version:
		rc.markDirty(key)
	case err == nil && e.final:
		delete(rc.entries, key)
	}
}

// retry schedules the entries that failed.
func (rc *redoConn[Value]) retry() {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for key, e := range rc.entries {
		if e.err != nil {
			rc.markDirty(key)
		}
	}
}

// sending reports whether a value is waiting to be sent, or for its response.
func (rc *redoConn[Value]) sending() bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for _, e := range rc.entries {
		if e.busy {
			return true
		}
	}
	return len(rc.dirty) > 0
}

// has reports whether a service has a value that is not final.
func (rc *redoConn[Value]) has(key naming.Key) bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	e := rc.entries[key]
	return e != nil && !e.final
}

// run keeps the connection open until ctx is done.
func (rc *redoConn[Value]) run(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := rc.dial(ctx)
		if err != nil {
			rc.onState(err)
			select {
			case <-time.After(dialBackoff):
			case <-ctx.Done():
			}
			continue
		}
		rc.mu.Lock()
		for key, e := range rc.entries {
			if e.final { // the old connection's close already canceled it
				delete(rc.entries, key)
				delete(rc.dirty, key)
			} else {
				rc.markDirty(key)
			}
		}
		rc.mu.Unlock()
		rc.onState(nil)
		rc.sendLoop(c)
		c.Close()
		rc.onState(c.Err())
	}
}

// sendLoop sends dirty entries until the connection closes.
func (rc *redoConn[Value]) sendLoop(c *api.Conn) {
	var sends errgroup.Group
	sends.SetLimit(maxInFlight)
	defer sends.Wait()
	retry := time.NewTicker(retryBackoff)
	defer retry.Stop()
	for {
		select {
		case <-rc.wake:
		case <-retry.C:
			rc.retry()
		case <-c.Done():
			return
		}
		for {
			key, e, value, version := rc.take()
			if e == nil {
				break
			}
			sends.Go(func() error {
				err := rc.send(c, key, value)
				if api.HasCode(err, api.CodeUnregistered) { // this connection will never recover
					c.Abort(err)
				}
				rc.finish(key, e, version, err)
				return nil // the entry keeps its error
			})
		}
	}
}

// problem returns the error of a failed entry, or nil if there is none.
func (rc *redoConn[Value]) problem() error {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for _, e := range rc.entries {
		if e.err != nil {
			return e.err
		}
	}
	return nil
}
