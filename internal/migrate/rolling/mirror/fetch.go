package mirror

import (
	"context"
	"maps"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/sys/wake"
)

// watchListings lists the services of Java nodes that do not lead yet, so that a deletion right after
// the failback is noticed. It runs until ctx is done.
func (r *Reconciler) watchListings(ctx context.Context) {
	for {
		start, nodes, services := time.Now(), r.JavaNodes(), 0
		for _, address := range nodes {
			if counts, err := r.Client.Node(address).Counts(ctx); err == nil { // a starting node may fail
				r.listings.Update(address, start, maps.Keys(counts))
				services = len(counts)
			}
		}
		if wake.Sleep(ctx, ListingPause(time.Since(start), len(nodes), services)) != nil {
			return
		}
	}
}

// recreateRetryDelay is the delay before a lost service is tried again.
const recreateRetryDelay = time.Second

// recreateAllLost gives the Java nodes the services that were lost with one of them, until ctx is done.
func (r *Reconciler) recreateAllLost(ctx context.Context, syncer *Syncer) {
	var retry <-chan time.Time
	for {
		select {
		case <-r.lost.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
		keys := r.lost.all()
		for key := range keys {
			if err := r.recreateLost(ctx, syncer, key); err != nil && ctx.Err() == nil {
				r.Logger.Warn("failed to create a service that the Java nodes have lost; retrying", "service", key.Grouped(), "err", err)
				retry = time.After(recreateRetryDelay)
				delete(keys, key)
			}
		}
		r.lost.remove(keys)
	}
}

// recreateTimeout is long enough for the Java nodes to notice that one of them has stopped.
const recreateTimeout = 30 * time.Second

func (r *Reconciler) recreateLost(ctx context.Context, syncer *Syncer, key naming.Key) error {
	java, local := r.JavaNodesByUptime(), r.Reader.View(key)
	if len(java) == 0 || local == nil {
		return nil
	}
	kept := javanodes.PersistentPart(local)
	if len(kept.Instances) == 0 || !fsm.ValidInV1(key, kept.Instances) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recreateTimeout)
	defer cancel()
	if err := syncer.Fetch(ctx, key); err != nil {
		return err
	}
	if v, presence := syncer.Mirror.Lookup(key); v != nil || presence != Absent {
		return nil
	}
	r.Logger.Info("the Java nodes have lost a persistent service; creating it again", "service", key.Grouped())
	return (&javanodes.Cluster{Client: r.Client, Nodes: java}).RecreateService(ctx, kept)
}

// SyncAll makes the registry equal to the Java nodes' listing, whichever Nactor node owns a service.
// It fetches only the services that differ. If thorough is set, it first looks for changes of settings,
// which the listing lacks.
func (r *Reconciler) SyncAll(ctx context.Context, thorough bool) error {
	syncer, err := r.awaitSyncer(ctx)
	if syncer == nil {
		return err
	}
	if syncer.Mirror.CheckComplete() != nil && len(r.JavaNodes()) == 0 {
		return syncer.Mirror.CheckComplete()
	}
	if err := syncer.AwaitLoad(ctx); err != nil {
		return context.Cause(ctx)
	}
	if thorough {
		if err := syncer.CheckSettings(ctx); err != nil {
			return err
		}
	}
	if err := syncer.Poll(ctx); err != nil {
		return err
	}
	keys := append(syncer.Suspects(), r.differing(syncer.Mirror)...)
	slices.SortFunc(keys, naming.Key.Compare)
	if err := syncer.FetchAll(ctx, slices.Compact(keys)); err != nil {
		return err
	}
	return r.reconcileKeys(ctx, syncer.Mirror, r.allKeys(syncer.Mirror))
}

// awaitSyncer is like ActiveSyncer, but waits for it if the Java nodes have just taken the lead.
func (r *Reconciler) awaitSyncer(ctx context.Context) (*Syncer, error) {
	for {
		if syncer := r.ActiveSyncer(); syncer != nil || !r.Lead().Java {
			return syncer, nil
		}
		if err := wake.Sleep(ctx, initialSyncPoll); err != nil {
			return nil, err
		}
	}
}

// SyncServices makes the given services equal to those of the Java nodes, whichever Nactor node owns
// them. It waits for no other work, because the Java nodes may reject writes until it returns. Without
// keys, it syncs the services that differ from their listing.
func (r *Reconciler) SyncServices(ctx context.Context, keys []naming.Key) error {
	syncer, err := r.awaitSyncer(ctx)
	if syncer == nil && err == nil {
		return errdefs.Invalid("cannot sync services from the Java nodes: they do not lead")
	}
	switch {
	case err != nil:
	case len(keys) == 0:
		err = r.SyncAll(ctx, false)
	default:
		for _, key := range keys {
			syncer.Mirror.MarkDeleted(key)
		}
		err = syncer.FetchAll(ctx, keys)
		if err == nil {
			err = r.reconcileKeys(ctx, syncer.Mirror, keys)
		}
	}
	if err != nil {
		return errdefs.Unavailable("sync from the Java nodes: %w", err)
	}
	return nil
}
