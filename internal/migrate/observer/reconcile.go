package observer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/mirror"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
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

// syncSession mirrors the Java nodes for one version of the [mixed.Lead]. Each change starts a new
// session, because the old mirror may lack what was sent to the Java nodes during the handover.
type syncSession struct {
	*mirror.Syncer
	lead mixed.Lead
}

// activeSyncer returns the syncer for the current lead, or nil unless the Java nodes lead.
func (o *Observer) activeSyncer() *mirror.Syncer {
	session := o.session.Load()
	if lead := o.Lead(); session == nil || !lead.Java || session.lead.Version != lead.Version {
		return nil
	}
	return session.Syncer
}

// syncLoop mirrors the Java nodes and reconciles the registry while they lead.
func (o *Observer) syncLoop(ctx context.Context) {
	for ctx.Err() == nil {
		lead, found := o.Lead(), len(o.JavaNodes()) > 0
		sessionCtx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		switch {
		case lead.Java:
			syncer := o.newSyncer()
			// A full load follows. Clear the pending keys before it starts, or new ones could be lost.
			o.lost.remove(o.lost.all())
			o.unpushed.remove(o.unpushed.all())
			o.writes.clear()
			o.session.Store(&syncSession{syncer, lead})
			wg.Go(func() { syncer.Run(sessionCtx) })
			wg.Go(func() { o.pushChanges(sessionCtx, syncer.Mirror) })
			wg.Go(func() { o.recreateAllLost(sessionCtx, syncer) })
			wg.Go(func() { o.reconcileChanges(sessionCtx, syncer) })
			wg.Go(func() { o.compareLoop(sessionCtx, syncer) })
		case found && lead.Decided():
			wg.Go(func() { o.watchListings(sessionCtx) })
		}
		for ctx.Err() == nil && o.Lead().Version == lead.Version && (lead.Java || found == (len(o.JavaNodes()) > 0)) {
			select {
			case <-o.wake:
			case <-ctx.Done():
			}
		}
		o.session.Store(nil)
		cancel()
		wg.Wait()
	}
}

func (o *Observer) newSyncer() (syncer *mirror.Syncer) {
	return mirror.NewSyncer(mirror.SyncerConfig{
		Client: o.Client, Listings: &o.listings, Logger: o.Logger,
		Nodes: o.sources, Settled: o.settledNode, Owns: o.Owns, Unpushed: o.hasUnpushed,
		Local: func(key naming.Key) *naming.View {
			if !o.CaughtUp() {
				return nil // its settings may be old
			}
			return o.Reader.View(key)
		},
		Fetched: func(ctx context.Context, key naming.Key) bool { return o.fetched(ctx, syncer.Mirror, key) },
	})
}

// fetched reconciles a fetched service if this node owns it, has forwarded writes to it, or has seen its
// deletion, which a new owner would take for a loss. It reports whether the registry shows those writes.
func (o *Observer) fetched(ctx context.Context, m *mirror.Mirror, key naming.Key) bool {
	writes := o.writes.of(key)
	if _, presence := m.Lookup(key); len(writes) == 0 && !o.Owns(key) && presence != mirror.Deleted {
		return true
	}
	if removes(writes) {
		m.MarkDeleted(key)
	}
	shown := shows(m, key, writes)
	if err := o.reconcileKeys(ctx, m, []naming.Key{key}); err != nil {
		o.warnUnreconciled(ctx, err)
		return false
	}
	if shown {
		o.writes.remove(key, writes)
	}
	return shown
}

// reconcileChanges applies the mirror's changes to this node's services, until ctx is done.
func (o *Observer) reconcileChanges(ctx context.Context, syncer *mirror.Syncer) {
	for {
		select {
		case <-syncer.Mirror.Changed():
		case <-ctx.Done():
			return
		}
		o.warnUnreconciled(ctx, o.reconcileKeys(ctx, syncer.Mirror, o.ownedKeys(syncer.Mirror.TakeChanges())))
	}
}

// warnInterval limits the rate of warnings: when the store fails, it fails for many services.
const warnInterval = 10 * time.Second

func (o *Observer) warnUnreconciled(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && o.logLimit.Allow(time.Now(), warnInterval) {
		o.Logger.Warn("failed to reconcile the registry with the Java nodes; retrying", "err", err)
	}
}

// compareLoop reconciles this node's services once the mirror is complete. From then on, it has those
// fetched that differ, because a command has failed or a change was missed. It runs until ctx is done.
func (o *Observer) compareLoop(ctx context.Context, syncer *mirror.Syncer) {
	if syncer.AwaitLoad(ctx) != nil {
		return
	}
	o.warnUnreconciled(ctx, o.Reconcile(ctx))
	for pause := compareInterval; wake.Sleep(ctx, pause) == nil; {
		start := time.Now()
		keys := o.differing(syncer.Mirror)
		syncer.Suspect(keys[:min(len(keys), maxRefetches)]...)
		pause = max(compareInterval, 50*time.Since(start))
	}
}

// differing returns the services in which the registry differs from the mirror.
func (o *Observer) differing(m *mirror.Mirror) []naming.Key {
	return slices.DeleteFunc(o.allKeys(m), func(key naming.Key) bool { return !o.outdated(m, key) })
}

// outdated reports whether the registry differs from the mirror in a service. That includes an empty one
// that the Java nodes do not have: a late command of another node can bring it back after its deletion.
func (o *Observer) outdated(m *mirror.Mirror, key naming.Key) bool {
	want, have := o.views(m, key)
	_, presence := m.Lookup(key)
	return reconcile.Diff(want, have, 0) != 0 || want == nil && have != nil && presence != mirror.Present
}

// Reconcile makes all services that this node owns match the Java nodes, and returns when they do.
// It does nothing unless the Java nodes lead.
func (o *Observer) Reconcile(ctx context.Context) error {
	syncer := o.activeSyncer()
	if syncer == nil {
		return nil
	}
	return o.reconcileKeys(ctx, syncer.Mirror, o.ownedKeys(o.allKeys(syncer.Mirror)))
}

// allKeys returns the services that are in the mirror or in the registry.
func (o *Observer) allKeys(m *mirror.Mirror) []naming.Key {
	keys := m.Services()
	for key := range o.Reader.Services("") {
		if m.View(key) == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// ownedKeys filters keys, in place, to the services that this node owns.
func (o *Observer) ownedKeys(keys []naming.Key) []naming.Key {
	return slices.DeleteFunc(keys, func(key naming.Key) bool { return !o.Owns(key) })
}

// reconcileKeys reconciles the given services, and reports its [progress]. A service that fails does
// not stop the others.
func (o *Observer) reconcileKeys(ctx context.Context, m *mirror.Mirror, keys []naming.Key) (firstErr error) {
	done := 0
	for batch := range slices.Chunk(keys, reconcileBatch) {
		if err := o.reconciling.lock(ctx, batch); err != nil {
			return err
		}
		_, err := reconcile.Services(ctx, follower{o}, batch, func(key naming.Key) (want, have *naming.View) { return o.views(m, key) })
		o.reconciling.unlock(batch)
		if firstErr = cmp.Or(firstErr, err); err == nil {
			done += len(batch)
			progress.Report(ctx, "storing the services of the Java nodes", done, len(keys))
		}
	}
	return firstErr
}

// views returns what a local service should be, and what it is. Persistent instances are kept if the
// Java nodes lack the service without having deleted it: they can lose it when a node stops, and the
// local copy may be the last one.
func (o *Observer) views(m *mirror.Mirror, key naming.Key) (want, have *naming.View) {
	have = o.Reader.View(key)
	java, presence := m.Lookup(key)
	switch {
	case presence == mirror.Unread:
		return have, have
	case java != nil, have == nil, presence == mirror.Deleted:
		return java, have
	}
	want = handover.PersistentPart(have)
	if presence == mirror.Present {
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
type follower struct{ o *Observer }

// Do implements [naming.Registry].
func (f follower) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if !f.o.Lead().Java {
		return naming.Result{}, nil
	}
	return f.o.Registry.Do(ctx, key, cmd)
}
