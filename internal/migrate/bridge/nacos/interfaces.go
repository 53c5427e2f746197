package nacos

import (
	"context"
	"time"

	"nactor/internal/naming"
)

// Publisher registers instances on a remote server.
type Publisher interface {
	// Publish replaces the registered instances of a service and keeps them registered. It does not
	// block.
	Publish(key naming.Key, all []*naming.Instance)
	// Problem returns why an instance is not registered, or nil if all are.
	Problem() error
	// Withdraw deregisters everything, and returns when that is done or ctx is done. The server
	// would also expire the instances by itself within half a minute.
	Withdraw(ctx context.Context)
	// Park keeps all instances registered for [ParkedHealthy] after the publisher has stopped.
	Park(ctx context.Context) Parked
	// Wait blocks until the publisher has stopped, which it does when its context is done.
	Wait()
}

// After its last heartbeat, an instance stays healthy on the server for ParkedHealthy and has been
// removed by ParkedExpiry.
const (
	ParkedHealthy = 15 * time.Second
	ParkedExpiry  = 40 * time.Second
)

// Watcher watches services on a remote server.
type Watcher interface {
	// Watch starts watching a service, which need not exist yet. It is idempotent.
	Watch(key naming.Key)
	// Unwatch stops watching a service.
	Unwatch(key naming.Key)
	// Wait blocks until the watcher has stopped, which it does when its context is done.
	Wait()
}

// Listener receives the callbacks of a [Watcher]. Its methods must not block.
type Listener interface {
	// Connected reports that the watcher is connected and will deliver the instance lists of a
	// namespace.
	Connected(namespace string)
	// Disconnected reports that the connection for a namespace is lost, and why.
	Disconnected(namespace string, cause error)
	// Listed delivers all instances of a service.
	Listed(key naming.Key, all []*naming.Instance)
}

// NewPublisher returns a publisher that runs until ctx is done. A gRPC publisher calls onState with
// nil when it connects and with the cause when it disconnects. parked means that a previous
// publisher parked its instances within the last [ParkedExpiry].
func (s *Server) NewPublisher(ctx context.Context, parked bool, onState func(error)) Publisher {
	if s.OverHTTP {
		return newHTTPPublisher(ctx, s)
	}
	p := &grpcPublisher{server: s, onState: onState, ctx: ctx, slots: map[naming.Key][]*naming.Instance{}}
	if parked {
		p.parkedUntil = time.Now().Add(ParkedExpiry)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn(0) // the first connection reports to onState
	return p
}

// NewWatcher returns a watcher that runs until ctx is done.
func (s *Server) NewWatcher(ctx context.Context, listener Listener) Watcher {
	if s.OverHTTP {
		return newPoller(ctx, s, listener)
	}
	return &subscriber{server: s, listener: listener, ctx: ctx, namespaces: map[string]*redoConn[bool]{}, newest: map[naming.Key]int64{}}
}
