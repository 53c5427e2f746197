package nacos

import (
	"context"
	"sync"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

const (
	talking = 16 // requests on their way over a connection
	// Pauses after a failure.
	dialPause  = 500 * time.Millisecond
	retryPause = 2 * time.Second
)

// lane is a connection over which something is said about services: what a client publishes there, or that it wants to be told of them.
// It is said again after each loss of the connection, until it is forgotten.
type lane[Fact any] struct {
	dial func(context.Context) (*api.Conn, error)
	say  func(*api.Conn, naming.Key, Fact) error
	// changed is called when there is a connection, with nil, and when there is none, with the reason.
	changed func(error)

	mu    sync.Mutex
	facts map[naming.Key]*fact[Fact]
	todo  map[naming.Key]bool
	wake  wake.Signal
}

type fact[Fact any] struct {
	Fact    Fact
	last    bool // once it is said it can be forgotten
	changes int
	busy    bool
	err     error
}

func newLane[Fact any](dial func(context.Context) (*api.Conn, error), say func(*api.Conn, naming.Key, Fact) error, changed func(error)) *lane[Fact] {
	return &lane[Fact]{dial: dial, say: say, changed: changed, facts: map[naming.Key]*fact[Fact]{}, todo: map[naming.Key]bool{}, wake: wake.New()}
}

// set changes what is to be said of a service. last: it ends what was said before, which is forgotten then.
func (l *lane[Fact]) set(key naming.Key, x Fact, last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.facts[key]
	if f == nil {
		if last {
			return
		}
		f = &fact[Fact]{}
		l.facts[key] = f
	}
	f.Fact, f.last = x, last
	f.changes++
	l.due(key)
}

// due has a service be spoken of. mu is held.
func (l *lane[Fact]) due(key naming.Key) {
	l.todo[key] = true
	l.wake.Send()
}

// take returns something to say.
func (l *lane[Fact]) take() (naming.Key, *fact[Fact], Fact, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range l.todo {
		delete(l.todo, key)
		if f := l.facts[key]; f != nil && !f.busy {
			f.busy = true
			return key, f, f.Fact, f.changes
		}
	}
	var none Fact
	return naming.Key{}, nil, none, 0
}

// said takes note of what became of it.
func (l *lane[Fact]) said(key naming.Key, f *fact[Fact], changes int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.busy, f.err = false, err
	switch {
	case f.changes != changes:
		l.due(key)
	case err == nil && f.last:
		delete(l.facts, key)
	}
}

// retry has said again what the server did not take.
func (l *lane[Fact]) retry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, f := range l.facts {
		if f.err != nil {
			l.due(key)
		}
	}
}

// has reports whether something is said of a service, and goes on.
func (l *lane[Fact]) has(key naming.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.facts[key]
	return f != nil && !f.last
}

// run keeps a connection until ctx ends.
func (l *lane[Fact]) run(ctx context.Context) {
	for ctx.Err() == nil {
		c, err := l.dial(ctx)
		if err != nil {
			l.changed(err)
			select {
			case <-time.After(dialPause):
			case <-ctx.Done():
			}
			continue
		}
		l.mu.Lock()
		for key, f := range l.facts {
			if f.last { // it ended with the connection before
				delete(l.facts, key)
				delete(l.todo, key)
			} else {
				l.due(key)
			}
		}
		l.mu.Unlock()
		l.changed(nil)
		l.talk(c)
		c.Close()
		l.changed(c.Err())
	}
}

// talk says what is to be said until the connection ends.
func (l *lane[Fact]) talk(c *api.Conn) {
	var wg sync.WaitGroup
	defer wg.Wait()
	free := make(chan struct{}, talking)
	retry := time.NewTicker(retryPause)
	defer retry.Stop()
	for {
		select {
		case <-l.wake:
		case <-retry.C:
			l.retry()
		case <-c.Done():
			return
		}
		for {
			key, f, x, changes := l.take()
			if f == nil {
				break
			}
			free <- struct{}{}
			wg.Go(func() {
				err := l.say(c, key, x)
				if api.HasCode(err, api.CodeUnregistered) { // for ever, over this connection
					c.Abort(err)
				}
				l.said(key, f, changes, err)
				<-free
			})
		}
	}
}

// problem returns why something was not said, nil if all was.
func (l *lane[Fact]) problem() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.facts {
		if f.err != nil {
			return f.err
		}
	}
	return nil
}
