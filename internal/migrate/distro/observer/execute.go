package observer

import (
	"context"
	"maps"
	"sync"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/service"
	"nactor/internal/wake"
)

// For some seconds after a node of ours has taken the place of a Java node, the others still take it
// for responsible and send it what their clients write. To send that back would be an error there. So
// this node does what the Java node would have done: it changes the list, and tells everybody. The
// registry follows.

var _ naming.Registry = (*Observer)(nil)

const (
	fetchTime = 500 * time.Millisecond // a Java node waits 2 s for all of it
	tellTime  = 2 * time.Second
)

// Do implements [naming.Registry] for what a Java node has sent on to this one.
func (o *Observer) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if _, beat := cmd.(naming.Beat); beat && o.Waits() != "" {
		// The Java nodes take all instances for alive, or will soon hear of them at the next owner. So there is
		// nothing to do, and it has to be quick: each heartbeat holds a thread of a Java node, which has 200.
		return naming.Result{Known: true}, nil
	}
	if waits := o.hold(ctx); waits != "" {
		return naming.Result{}, naming.Unavailable("this node has just taken the place of a Java node (%s); try again", waits)
	}
	f := o.copied()
	if f == nil {
		return o.Registry.Do(ctx, key, cmd)
	}
	if _, beat := cmd.(naming.Beat); (!beat || f.Mirror.View(key) == nil) && !o.untold.has(key) {
		// What counts is the last list as a whole: it must be made from the newest one. That is this node's own while
		// the others have not been told.
		o.refresh(ctx, f, key)
	}
	o.editing.Lock()
	defer o.editing.Unlock()
	rules := naming.DefaultRules()
	now := naming.Instant(time.Now().UnixNano())
	s := service.New(naming.V1, key)
	s.Follow(now, f.Mirror.View(key).As(naming.V1))
	e := s.Step(naming.Env{Now: now, Rules: &rules}, cmd)
	switch {
	case e.Err != nil, !e.Changed:
		return e.Result, e.Err
	case len(e.Records) > 0:
		return naming.Result{}, naming.Unavailable("persistent data is written by the Java nodes, which take this node for one of theirs at the moment; try again")
	}
	if err := f.Mirror.Put(distro.Datums{key: distro.InstancesOf(s.View())}); err != nil {
		return naming.Result{}, err
	}
	o.untold.add(key)
	return e.Result, nil
}

// holdTime is for how long a request waits that comes before this node has copied everything. With what
// is left a Java node gets its answer in time.
const holdTime = 1300 * time.Millisecond

// hold waits until this node holds everything. It returns what is missing when that takes too long.
func (o *Observer) hold(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for {
		waits := o.Waits()
		if waits == "" {
			return ""
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return waits
		}
	}
}

// refresh copies a service from the Java node that is responsible for it, or else from another one. It
// reports whether one has answered.
func (o *Observer) refresh(ctx context.Context, f *distro.Follower, key naming.Key) bool {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	for _, address := range o.For(key) {
		err := f.Copy(ctx, address, key)
		if err == nil {
			return true
		}
		o.Logger.Debug("a service was not copied", "node", address, "service", key.Grouped(), "err", err)
	}
	return false
}

// tell tells all other nodes, of either make, what this one has changed, until ctx ends. A Java node that misses it learns
// it from the sums of the responsible one.
func (o *Observer) tell(ctx context.Context, m *distro.Mirror) {
	for {
		select {
		case <-o.untold.wake:
		case <-ctx.Done():
			return
		}
		keys, d := o.untold.all(), distro.Datums{}
		for key := range keys {
			if v := m.View(key); v != nil {
				d[key] = distro.InstancesOf(v)
			} else {
				d[key] = nil
			}
		}
		o.tellAll(ctx, d)
		o.untold.remove(keys)
	}
}

// tellAll gives all other nodes some lists, also those that did not answer when they were looked at last: they may be slow.
func (o *Observer) tellAll(ctx context.Context, d distro.Datums) {
	ctx, cancel := context.WithTimeout(ctx, tellTime)
	defer cancel()
	var wg sync.WaitGroup
	for _, address := range o.Listed() {
		if address == o.Self {
			continue
		}
		wg.Go(func() {
			if err := o.Client.Node(address).Send(ctx, d); err != nil {
				o.Logger.Debug("a node was not told of a change", "node", address, "err", err)
			}
		})
	}
	wg.Wait()
}

// keySet has the services that something is still to be done with.
type keySet struct {
	mu   sync.Mutex
	keys map[naming.Key]uint64 // when it was added last
	adds uint64
	wake wake.Signal
}

func newKeySet() keySet { return keySet{keys: map[naming.Key]uint64{}, wake: wake.New()} }

func (s *keySet) add(key naming.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.adds++
	s.keys[key] = s.adds
	s.wake.Send()
}

func (s *keySet) has(key naming.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys[key] > 0
}

func (s *keySet) all() map[naming.Key]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.keys)
}

// remove takes services out, but for those that were added again since.
func (s *keySet) remove(done map[naming.Key]uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.keys, func(key naming.Key, added uint64) bool { return done[key] == added })
}
