package observer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
)

// reconcileEvery is how often all services are compared, should a change have been missed, or a
// command have failed.
const reconcileEvery = 5 * time.Second

// completeEvery is how often it is looked at first whether everything has been copied.
const completeEvery = 50 * time.Millisecond

// atOnce is how many services are changed at a time: the store writes together what comes together.
const atOnce = 64

// copying keeps a copy of what the Java nodes hold. Each decision who leads begins a new one: what was
// copied before may lack what they were told since.
type copying struct {
	*distro.Follower
	lead Lead
}

// copied returns what the Java nodes hold, nil where they do not lead.
func (o *Observer) copied() *distro.Follower {
	c := o.copies.Load()
	if lead := o.Lead(); c == nil || !lead.Java || c.lead.version != lead.version {
		return nil
	}
	return c.Follower
}

// observe copies what the Java nodes hold while they lead, and makes the registry the same. It copies
// too while one of them is there that does not lead yet: SetLead looks whether that one has everything.
func (o *Observer) observe(ctx context.Context) {
	for ctx.Err() == nil {
		lead := o.Lead()
		if !lead.Java && len(o.Java()) == 0 {
			select {
			case <-o.wake:
			case <-ctx.Done():
			}
			continue
		}
		oldest := func() []string { return o.For(naming.Key{}) } // it is believed first
		f := &distro.Follower{Mirror: &distro.Mirror{}, Client: o.Client, Nodes: oldest, Logger: o.Logger}
		// Everything is copied anew. Forget the old notes before that begins, or new ones get lost.
		for _, s := range []*keySet{&o.written, &o.removed, &o.untold} {
			s.remove(s.all())
		}
		o.copies.Store(&copying{f, lead})
		term, end := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() { f.Run(term) })
		wg.Go(func() { o.tell(term, f.Mirror) })
		wg.Go(func() { o.copyWritten(term, f, &o.written, false) })
		wg.Go(func() { o.copyWritten(term, f, &o.removed, true) })
		o.reconcile(term, f.Mirror, lead)
		o.copies.Store(nil)
		end()
		wg.Wait()
	}
}

// reconcile makes the registry what the Java nodes hold, until something else is decided, or no Java
// node is left that does not lead, or ctx ends.
func (o *Observer) reconcile(ctx context.Context, m *distro.Mirror, lead Lead) {
	t := time.NewTicker(completeEvery)
	defer t.Stop()
	complete := false // and so all services have been compared once
	for o.Lead().version == lead.version && (lead.Java || len(o.Java()) > 0) {
		var err error
		select {
		case <-m.Changed():
			if keys := m.TakeChanges(); lead.Java {
				err = o.reconcileSome(ctx, m, o.mine(keys))
			}
		case <-t.C:
			if !complete {
				if m.Incomplete() != nil {
					continue
				}
				complete = true
				t.Reset(reconcileEvery)
			}
			err = o.Reconcile(ctx)
		case <-o.wake:
		case <-ctx.Done():
			return
		}
		if err != nil && ctx.Err() == nil {
			o.Logger.Warn("the registry is not yet what the Java nodes hold; it is tried again", "err", err)
		}
	}
}

// Reconcile makes all services that live on this node what the Java nodes hold, and returns when they
// are. Where the Java nodes do not lead there is nothing to do.
func (o *Observer) Reconcile(ctx context.Context) error {
	f := o.copied()
	if f == nil {
		return nil
	}
	return o.reconcileSome(ctx, f.Mirror, o.mine(o.all(f.Mirror)))
}

// all returns what the Java nodes know and what this node knows.
func (o *Observer) all(m *distro.Mirror) []naming.Key {
	keys := m.Services()
	for key := range o.Reader.Services("") {
		if m.View(key) == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// mine returns those services that live on this node.
func (o *Observer) mine(keys []naming.Key) []naming.Key {
	return slices.DeleteFunc(keys, func(key naming.Key) bool { return !o.Owns(key) })
}

// reconcileSome does so for some services. Before everything was copied nothing is done: what is
// missing would be deregistered.
func (o *Observer) reconcileSome(ctx context.Context, m *distro.Mirror, keys []naming.Key) error {
	if m.Incomplete() != nil {
		return nil
	}
	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var first error
	failed := 0
	slots := make(chan struct{}, atOnce)
	for _, key := range keys {
		commands := Plan(m.View(key), o.Reader.View(key))
		if len(commands) == 0 {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			for _, cmd := range commands {
				if !o.Lead().Java || ctx.Err() != nil {
					return
				}
				if _, err := o.Registry.Do(ctx, key, cmd); err != nil {
					mu.Lock()
					defer mu.Unlock()
					if failed++; first == nil {
						first = fmt.Errorf("service %s: %w", key.Grouped(), err)
					}
					return
				}
			}
		})
	}
	wg.Wait()
	if failed > 1 {
		return errors.Join(first, fmt.Errorf("%d more services", failed-1))
	}
	return first
}
