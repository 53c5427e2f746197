package observer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/progress"
)

// Java nodes push only ephemeral instances. A change of persistent data is fetched when this node
// has forwarded the write, or when it shows in a Java node's list of services.

const (
	// listInterval is how often the services of the Java nodes are listed. It grows if that is slow.
	listInterval = time.Second
	// fetchConcurrency is the number of services fetched in parallel.
	fetchConcurrency = 8
	// fetchRetryDelay is the delay before a failed fetch is retried.
	fetchRetryDelay = time.Second
)

// Written notifies the observer that a Java node has applied a write to a service, or removed it.
// The service is fetched immediately, so that the client can read its write locally and the write
// survives the loss of that node.
func (o *Observer) Written(key naming.Key, removed bool) {
	if removed {
		o.removed.add(key)
	} else {
		o.written.add(key)
	}
}

// watchListings queues the services that change on the Java nodes, until ctx is done.
func (o *Observer) watchListings(ctx context.Context, m *distro.Mirror) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		start := time.Now()
		if err := o.compareListings(ctx, m); err != nil && ctx.Err() == nil {
			o.Logger.Debug("cannot list the services of a Java node", "err", err)
		}
		interval := listInterval
		if len(o.JavaNodes()) == 1 { // what has not been fetched when it stops is lost
			interval /= 4
		}
		timer.Reset(max(interval, min(10*time.Since(start), 30*listInterval)))
	}
}

func (o *Observer) compareListings(ctx context.Context, m *distro.Mirror) error {
	select {
	case o.listing <- struct{}{}: // an older response must not replace a newer one
		defer func() { <-o.listing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var errs []error
	for _, address := range o.JavaNodes() {
		counts, err := o.Client.Node(address).Counts(ctx)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		differing := map[naming.Key]bool{}
		for key, n := range counts {
			if have, exists := m.Count(key); !exists || have != n {
				differing[key] = true
			}
		}
		changed, deleted := o.listings.Update(address, counts)
		for _, key := range changed {
			if differing[key] {
				o.written.add(key)
			}
		}
		for _, key := range deleted {
			o.removed.add(key)
		}
	}
	return errors.Join(errs...)
}

// ifMissing handles a service that the Java nodes turn out not to have.
type ifMissing func(context.Context, naming.Key) error

// fetchQueued fetches the services in a queue whenever it has some, until ctx is done.
func (o *Observer) fetchQueued(ctx context.Context, syncer *distro.Syncer, queue *keySet, missing ifMissing) {
	var retry <-chan time.Time
	for {
		select {
		case <-queue.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
		retry = nil
		if !o.fetchAll(ctx, syncer, queue, missing) {
			retry = time.After(fetchRetryDelay)
		}
	}
}

// fetchAll fetches the services in a queue, and reports whether it succeeded for all. The others
// stay in the queue.
func (o *Observer) fetchAll(ctx context.Context, syncer *distro.Syncer, queue *keySet, missing ifMissing) bool {
	keys := queue.all()
	var wg sync.WaitGroup
	slots := make(chan struct{}, fetchConcurrency)
	failed := make([]bool, len(keys))
	for i, key := range slices.Collect(maps.Keys(keys)) {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			failed[i] = !o.fetch(ctx, syncer, key, missing)
			if !failed[i] {
				queue.remove(map[naming.Key]uint64{key: keys[key]})
			}
		})
	}
	wg.Wait()
	return !slices.Contains(failed, true)
}

func (o *Observer) fetch(ctx context.Context, syncer *distro.Syncer, key naming.Key, missing ifMissing) (done bool) {
	if !o.syncService(ctx, syncer, key) {
		return false
	}
	if missing == nil || o.activeSyncer() != syncer || syncer.Mirror.View(key) != nil {
		return true
	}
	err := missing(ctx, key)
	if err != nil && ctx.Err() == nil {
		o.Logger.Warn("failed to sync a service that the Java nodes do not have; retrying", "err", err)
	}
	return err == nil
}

// removeDeleted removes a service that was deleted on the Java nodes. Reconciliation would keep its
// persistent instances; see [wanted].
func (o *Observer) removeDeleted(ctx context.Context, key naming.Key) error {
	_, err := reconcile.Services(ctx, follower{o}, []naming.Key{key}, func(k naming.Key) (want, have *naming.View) {
		return nil, o.Reader.View(k)
	})
	if o.Reader.View(key) == nil { // another node may have been faster
		return nil
	}
	return err
}

// recreateTimeout is long enough for the Java nodes to notice that one of them has stopped.
const recreateTimeout = 30 * time.Second

// recreateLost gives the Java nodes a service that was lost with one of them.
func (o *Observer) recreateLost(ctx context.Context, key naming.Key) error {
	java, local := o.NodesFor(naming.Key{}), o.Reader.View(key)
	if len(java) == 0 || local == nil {
		return nil
	}
	kept := handover.PersistentPart(local)
	if len(kept.Instances) == 0 || !fsm.ValidInV1(key, kept.Instances) {
		return nil
	}
	o.Logger.Info("the Java nodes have lost a persistent service; creating it again", "service", key.Grouped())
	ctx, cancel := context.WithTimeout(ctx, recreateTimeout)
	defer cancel()
	return (&handover.Cluster{Client: o.Client, Nodes: java}).Recreate(ctx, kept)
}

// catchUp makes all services equal to those of the Java nodes, whichever Nactor node owns them.
func (o *Observer) catchUp(ctx context.Context) error {
	syncer := o.activeSyncer()
	if syncer == nil {
		return nil
	}
	loadErr := errors.Join(o.compareListings(ctx, syncer.Mirror), syncer.Load(ctx))
	if loadErr == nil && !o.fetchAll(ctx, syncer, &o.removed, o.removeDeleted) {
		loadErr = errors.New("cannot remove the services that were deleted on the Java nodes")
	}
	return errors.Join(loadErr, o.reconcileKeys(ctx, syncer.Mirror, o.allKeys(syncer.Mirror)))
}

// SyncServices makes the given services equal to those of the Java nodes, whichever Nactor node owns
// them. It waits for no other work, because the Java nodes may reject writes until it returns.
func (o *Observer) SyncServices(ctx context.Context, keys []naming.Key) error {
	if !o.Lead().Java {
		return errdefs.Invalid("cannot sync services from the Java nodes: they do not lead")
	}
	syncer := o.activeSyncer()
	if syncer == nil {
		return errdefs.Unavailable("the Java nodes have just taken the lead; try again")
	}
	var wg sync.WaitGroup
	var done atomic.Int64
	slots, errs := make(chan struct{}, fetchConcurrency), make([]error, len(keys))
	for i, key := range keys {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = errors.New("no Java node responds")
			for _, address := range o.NodesFor(key) {
				if errs[i] = syncer.SyncService(ctx, address, o.settledNode(address), key); errs[i] == nil {
					progress.Report(ctx, "syncing services", int(done.Add(1)), len(keys))
					return
				}
			}
		})
	}
	wg.Wait()
	err := cmp.Or(errs...)
	if err == nil {
		_, err = reconcile.Services(ctx, follower{o}, keys, func(key naming.Key) (want, have *naming.View) {
			return syncer.Mirror.View(key), o.Reader.View(key)
		})
	}
	if err != nil {
		return errdefs.Unavailable("sync from the Java nodes: %w", err)
	}
	return nil
}
