package mirror

import (
	"context"
	"maps"
	"sync"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/sys/wake"
)

// For a few seconds after a Nactor node has replaced a Java node, the other Java nodes still
// consider it an owner and forward their clients' writes to it. They would reject a write that is
// forwarded back. So this node does what the Java node would have done: it updates the instance
// list in the mirror and pushes it to all nodes. The registry is then reconciled with the mirror.

var _ naming.Registry = (*Reconciler)(nil)

const (
	fetchTimeout = 500 * time.Millisecond // a Java node waits 2 s for the whole request
	pushTimeout  = 2 * time.Second
)

// Do implements [naming.Registry] for commands that a Java node has forwarded to this node.
func (r *Reconciler) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if _, beat := cmd.(naming.Beat); beat && r.NotReadyReason() != "" {
		// Either the Java nodes are not expiring instances, or the next owner will get a heartbeat
		// soon. So there is nothing to do, but the response must be fast: each forwarded heartbeat
		// blocks one of a Java node's 200 threads.
		return naming.Result{Known: true}, nil
	}
	if missing := r.awaitReady(ctx); missing != "" {
		return naming.Result{}, errdefs.Unavailable("this node has just replaced a Java node (%s); try again", missing)
	}
	syncer := r.ActiveSyncer()
	if syncer == nil {
		return r.Registry.Do(ctx, key, cmd)
	}
	if _, beat := cmd.(naming.Beat); (!beat || syncer.Mirror.View(key) == nil) && !r.unpushed.has(key) {
		// Lists are replaced as a whole, so the change must be based on the newest one. That is the
		// Java owner's list, unless the local one has changes that have not been pushed yet.
		fetch, cancel := context.WithTimeout(ctx, fetchTimeout)
		if syncer.Fetch(fetch, key) != nil {
			syncer.Suspect(key)
		}
		cancel()
	}
	r.editMu.Lock()
	defer r.editMu.Unlock()
	rules := naming.DefaultRules()
	now := naming.Instant(time.Now().UnixNano())
	s := fsm.New(naming.V1, key)
	s.Sync(now, syncer.Mirror.View(key).As(naming.V1))
	e := s.Step(naming.Env{Now: now, Rules: &rules}, cmd)
	switch {
	case e.Err != nil, !e.Changed:
		return e.Result, e.Err
	case len(e.Records) > 0:
		return naming.Result{}, errdefs.Unavailable("only Java nodes can write persistent data, " +
			"and they still treat this node as one of them; try again")
	}
	if err := syncer.Mirror.Put(distro.Datums{key: distro.InstancesOf(s.View())}); err != nil {
		return naming.Result{}, err
	}
	r.unpushed.add(key)
	return e.Result, nil
}

// readyTimeout is how long a request waits for the initial sync. It leaves enough time to respond
// before the Java node times out.
const readyTimeout = 1300 * time.Millisecond

// awaitReady waits for the initial sync. It returns "" on success, or what is still missing after
// the timeout.
func (r *Reconciler) awaitReady(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for {
		missing := r.NotReadyReason()
		if missing == "" {
			return ""
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return missing
		}
	}
}

// hasUnpushed reports whether the other nodes may not have the mirror's list of a service yet.
func (r *Reconciler) hasUnpushed(key naming.Key) bool {
	r.editMu.Lock()
	defer r.editMu.Unlock()
	return r.unpushed.has(key)
}

// pushChanges pushes locally changed lists to all other nodes, Java and Nactor, until ctx is done.
// A Java node that misses a push catches up through the owner's checksums.
func (r *Reconciler) pushChanges(ctx context.Context, m *Mirror) {
	for {
		select {
		case <-r.unpushed.wake:
		case <-ctx.Done():
			return
		}
		keys, d := r.unpushed.all(), distro.Datums{}
		for key := range keys {
			if v := m.View(key); v != nil {
				d[key] = distro.InstancesOf(v)
			} else {
				d[key] = nil
			}
		}
		r.broadcast(ctx, d)
		r.unpushed.remove(keys)
	}
}

// broadcast sends lists to all other nodes, including those that failed the last probe, which may
// just be slow.
func (r *Reconciler) broadcast(ctx context.Context, d distro.Datums) {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, address := range r.Members() {
		if address == r.Self {
			continue
		}
		wg.Go(func() {
			if err := r.Client.Node(address).Send(ctx, d); err != nil {
				r.Logger.Debug("failed to push a change to a node", "node", address, "err", err)
			}
		})
	}
	wg.Wait()
}

// keySet is a set of services with pending work.
type keySet struct {
	mu   sync.Mutex
	keys map[naming.Key]uint64 // sequence number of the last add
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

// remove deletes the keys in done, except those that were added again since.
func (s *keySet) remove(done map[naming.Key]uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.keys, func(key naming.Key, added uint64) bool { return done[key] == added })
}
