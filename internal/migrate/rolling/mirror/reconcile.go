package mirror

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// A service is reconciled only with what has just arrived from the Java nodes. If the registry differs
// from the mirror at any other time, another Nactor node may know better, so the service is fetched
// first. Once the Java nodes have stopped, nothing can revert.

const (
	// compareInterval is how often the registry is compared with the mirror.
	compareInterval = 5 * time.Second
	// maxRefetches limits the services that are fetched after one comparison.
	maxRefetches = 100
	// reconcileBatch is the number of services that are locked and reconciled together.
	reconcileBatch = 64
	// initialSyncPoll is how often the mirror is checked until its first load is complete.
	initialSyncPoll = 50 * time.Millisecond
)

// fetched reconciles a fetched service if this node owns it, has forwarded writes to it, or has seen its
// deletion, which a new owner would take for a loss. It reports whether the registry shows those writes.
func (r *Reconciler) fetched(ctx context.Context, m *Mirror, key naming.Key) bool {
	writes := r.writes.of(key)
	if _, presence := m.Lookup(key); len(writes) == 0 && !r.Owns(key) && presence != Deleted {
		return true
	}
	if removes(writes) {
		m.MarkDeleted(key)
	}
	shown := shows(m, key, writes)
	if err := r.reconcileKeys(ctx, m, []naming.Key{key}); err != nil {
		r.warnUnreconciled(ctx, err)
		return false
	}
	if shown {
		r.writes.remove(key, writes)
	}
	return shown
}

// reconcileChanges applies the mirror's changes to this node's services, until ctx is done.
func (r *Reconciler) reconcileChanges(ctx context.Context, syncer *Syncer) {
	for {
		select {
		case <-syncer.Mirror.Changed():
		case <-ctx.Done():
			return
		}
		r.warnUnreconciled(ctx, r.reconcileKeys(ctx, syncer.Mirror, r.ownedKeys(syncer.Mirror.TakeChanges())))
	}
}

func (r *Reconciler) warnUnreconciled(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && r.logLimit.Allow(time.Now(), warnInterval) {
		r.Logger.Warn("failed to reconcile the registry with the Java nodes; retrying", "err", err)
	}
}

// compareLoop reconciles this node's services once the mirror is complete. From then on, it has those
// fetched that differ, because a command has failed or a change was missed. It runs until ctx is done.
func (r *Reconciler) compareLoop(ctx context.Context, syncer *Syncer) {
	if syncer.AwaitLoad(ctx) != nil {
		return
	}
	r.warnUnreconciled(ctx, r.Reconcile(ctx))
	for pause := compareInterval; wake.Sleep(ctx, pause) == nil; {
		start := time.Now()
		keys := r.differing(syncer.Mirror)
		syncer.Suspect(keys[:min(len(keys), maxRefetches)]...)
		pause = max(compareInterval, 50*time.Since(start))
	}
}

// differing returns the services in which the registry differs from the mirror.
func (r *Reconciler) differing(m *Mirror) []naming.Key {
	return slices.DeleteFunc(r.allKeys(m), func(key naming.Key) bool { return !r.outdated(m, key) })
}

// outdated reports whether the registry differs from the mirror in a service. That includes an empty one
// that the Java nodes do not have: a late command of another node can bring it back after its deletion.
func (r *Reconciler) outdated(m *Mirror, key naming.Key) bool {
	want, have := r.views(m, key)
	_, presence := m.Lookup(key)
	return reconcile.Diff(want, have, 0) != 0 || want == nil && have != nil && presence != Present
}

// Reconcile makes all services that this node owns match the Java nodes, and returns when they do.
// It does nothing unless the Java nodes lead.
func (r *Reconciler) Reconcile(ctx context.Context) error {
	syncer := r.ActiveSyncer()
	if syncer == nil {
		return nil
	}
	return r.reconcileKeys(ctx, syncer.Mirror, r.ownedKeys(r.allKeys(syncer.Mirror)))
}

// allKeys returns the services that are in the mirror or in the registry.
func (r *Reconciler) allKeys(m *Mirror) []naming.Key {
	keys := m.Services()
	for key := range r.Reader.Services("") {
		if m.View(key) == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// ownedKeys filters keys, in place, to the services that this node owns.
func (r *Reconciler) ownedKeys(keys []naming.Key) []naming.Key {
	return slices.DeleteFunc(keys, func(key naming.Key) bool { return !r.Owns(key) })
}

// reconcileKeys reconciles the given services, and reports its [progress]. A service that fails does
// not stop the others.
func (r *Reconciler) reconcileKeys(ctx context.Context, m *Mirror, keys []naming.Key) (firstErr error) {
	done := 0
	for batch := range slices.Chunk(keys, reconcileBatch) {
		if err := r.reconciling.lock(ctx, batch); err != nil {
			return err
		}
		_, err := reconcile.Services(ctx, follower{r}, batch, func(key naming.Key) (want, have *naming.View) { return r.views(m, key) })
		r.reconciling.unlock(batch)
		firstErr = cmp.Or(firstErr, err)
		if err == nil {
			done += len(batch)
			progress.Report(ctx, "storing the services of the Java nodes", done, len(keys))
		}
	}
	return firstErr
}

// views returns what a local service should be, and what it is. Persistent instances are kept if the
// Java nodes lack the service without having deleted it: they can lose it when a node stops, and the
// local copy may be the last one.
func (r *Reconciler) views(m *Mirror, key naming.Key) (want, have *naming.View) {
	have = r.Reader.View(key)
	java, presence := m.Lookup(key)
	switch {
	case presence == Unread:
		return have, have
	case java != nil, have == nil, presence == Deleted:
		return java, have
	}
	want = javanodes.PersistentPart(have)
	if presence == Present {
		want.Instances = nil
	}
	if len(want.Instances) == 0 && have.Meta != nil {
		return nil, have
	}
	return want, have
}

// keyLocks keeps the commands of an older plan for a service from following those of a newer one.
type keyLocks struct {
	mu       sync.Mutex
	locked   map[naming.Key]bool
	unlocked wake.Broadcast
}

func (l *keyLocks) lock(ctx context.Context, keys []naming.Key) error {
	return l.unlocked.WaitUntil(ctx, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		if slices.ContainsFunc(keys, func(key naming.Key) bool { return l.locked[key] }) {
			return false
		}
		if l.locked == nil {
			l.locked = map[naming.Key]bool{}
		}
		for _, key := range keys {
			l.locked[key] = true
		}
		return true
	})
}

func (l *keyLocks) unlock(keys []naming.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		delete(l.locked, key)
	}
	l.unlocked.Notify()
}

// follower is the local registry while the Java nodes lead. It drops later commands, because the
// local data is newer from then on.
type follower struct{ r *Reconciler }

// Do implements [naming.Registry].
func (f follower) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if !f.r.Lead().Java {
		return naming.Result{}, nil
	}
	return f.r.Registry.Do(ctx, key, cmd)
}
