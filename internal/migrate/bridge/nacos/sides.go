package nacos

import (
	"context"
	"time"

	"nactor/internal/naming"
)

// Publisher registers instances at a server.
type Publisher interface {
	// Publish makes instances all that is registered in a service. It returns at once, and sees to it that they stay.
	Publish(key naming.Key, all []*naming.Instance)
	// Problem returns why something is not registered, nil if all is.
	Problem() error
	// Withdraw takes back everything. It returns when that is done, or ctx ends. A server forgets it by itself, too, within half a minute.
	Withdraw(ctx context.Context)
	// Park has everything stay for [Parked] after the publisher has ended.
	Park(ctx context.Context)
	// Wait returns when the publisher has ended, after its context has.
	Wait()
}

// Parked is for how long a server lists an instance as healthy without heartbeats, and Forgotten when it lists it no more.
const (
	Parked    = 15 * time.Second
	Forgotten = 40 * time.Second
)

// Watcher follows the services of a server.
type Watcher interface {
	// Watch has a service followed, which need not exist there yet. Repeating it does nothing.
	Watch(key naming.Key)
	// Unwatch ends that.
	Unwatch(key naming.Key)
	// Wait returns when the watcher has ended, after its context has.
	Wait()
}

// Told is who hears what a server lists. Its methods return soon.
type Told interface {
	// Connected says that lists of a namespace come from now on.
	Connected(namespace string)
	// Disconnected says that none comes, and why.
	Disconnected(namespace string, why error)
	// Listed has all instances of a service.
	Listed(key naming.Key, all []*naming.Instance)
}

// NewPublisher returns a publisher that runs until ctx ends. It says with changed whether it has a connection, if it needs one: nil, or the
// reason why not. parked: another one has parked what it had registered, not longer ago than [Forgotten].
func (s *Server) NewPublisher(ctx context.Context, parked bool, changed func(error)) Publisher {
	if s.OverHTTP {
		return newBeating(ctx, s)
	}
	p := &connected{server: s, changed: changed, ctx: ctx, places: map[naming.Key][]*naming.Instance{}}
	if parked {
		p.parked = time.Now().Add(Forgotten)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lane(0) // it tells whether there is a connection
	return p
}

// NewWatcher returns a watcher that runs until ctx ends.
func (s *Server) NewWatcher(ctx context.Context, told Told) Watcher {
	if s.OverHTTP {
		return newReader(ctx, s, told)
	}
	return &subscriber{server: s, told: told, ctx: ctx, namespaces: map[string]*lane[bool]{}, newest: map[naming.Key]int64{}}
}
