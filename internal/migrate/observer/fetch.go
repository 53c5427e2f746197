package observer

import (
	"context"
	"maps"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/mirror"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/sys/wake"
)

// sources returns the Java nodes to sync a service from. If none passes the probe, a node that is too
// busy for that is better than none.
func (o *Observer) sources(key naming.Key) []string {
	nodes := o.NodesFor(key)
	if len(nodes) > 0 {
		return nodes
	}
	for _, peer := range o.Peers() {
		if peer.StalledJava() {
			nodes = append(nodes, peer.Address)
		}
	}
	return nodes
}

// watchListings lists the services of Java nodes that do not lead yet, so that a deletion right after
// the handover is noticed. It runs until ctx is done.
func (o *Observer) watchListings(ctx context.Context) {
	for {
		start, nodes, services := time.Now(), o.JavaNodes(), 0
		for _, address := range nodes {
			if counts, err := o.Client.Node(address).Counts(ctx); err == nil { // a starting node may fail
				o.listings.Update(address, maps.Keys(counts))
				services = len(counts)
			}
		}
		if wake.Sleep(ctx, mirror.ListingPause(time.Since(start), len(nodes), services)) != nil {
			return
		}
	}
}

// recreateRetryDelay is the delay before a lost service is tried again.
const recreateRetryDelay = time.Second

// recreateAllLost gives the Java nodes the services that were lost with one of them, until ctx is done.
func (o *Observer) recreateAllLost(ctx context.Context, syncer *mirror.Syncer) {
	var retry <-chan time.Time
	for {
		select {
		case <-o.lost.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
		keys := o.lost.all()
		for key := range keys {
			if err := o.recreateLost(ctx, syncer, key); err != nil && ctx.Err() == nil {
				o.Logger.Warn("failed to create a service that the Java nodes have lost; retrying", "service", key.Grouped(), "err", err)
				retry = time.After(recreateRetryDelay)
				delete(keys, key)
			}
		}
		o.lost.remove(keys)
	}
}

// recreateTimeout is long enough for the Java nodes to notice that one of them has stopped.
const recreateTimeout = 30 * time.Second

func (o *Observer) recreateLost(ctx context.Context, syncer *mirror.Syncer, key naming.Key) error {
	java, local := o.JavaNodesByUptime(), o.Reader.View(key)
	if len(java) == 0 || local == nil {
		return nil
	}
	kept := handover.PersistentPart(local)
	if len(kept.Instances) == 0 || !fsm.ValidInV1(key, kept.Instances) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recreateTimeout)
	defer cancel()
	if err := syncer.Fetch(ctx, key); err != nil {
		return err
	}
	if v, presence := syncer.Mirror.Lookup(key); v != nil || presence != mirror.Absent {
		return nil
	}
	o.Logger.Info("the Java nodes have lost a persistent service; creating it again", "service", key.Grouped())
	return (&handover.Cluster{Client: o.Client, Nodes: java}).Recreate(ctx, kept)
}

// catchUp makes the registry equal to the Java nodes' listing, whichever Nactor node owns a service.
// It fetches only the services that differ. If thorough is set, it first looks for changes of settings,
// which the listing lacks.
func (o *Observer) catchUp(ctx context.Context, thorough bool) error {
	syncer, err := o.awaitSyncer(ctx)
	if syncer == nil {
		return err
	}
	if syncer.Mirror.CheckComplete() != nil && len(o.JavaNodes()) == 0 {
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
	keys := append(syncer.Suspects(), o.differing(syncer.Mirror)...)
	slices.SortFunc(keys, naming.Key.Compare)
	if err := syncer.FetchAll(ctx, slices.Compact(keys)); err != nil {
		return err
	}
	return o.reconcileKeys(ctx, syncer.Mirror, o.allKeys(syncer.Mirror))
}

// awaitSyncer is like activeSyncer, but waits for it if the Java nodes have just taken the lead.
func (o *Observer) awaitSyncer(ctx context.Context) (*mirror.Syncer, error) {
	for {
		if syncer := o.activeSyncer(); syncer != nil || !o.Lead().Java {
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
func (o *Observer) SyncServices(ctx context.Context, keys []naming.Key) error {
	syncer, err := o.awaitSyncer(ctx)
	if syncer == nil && err == nil {
		return errdefs.Invalid("cannot sync services from the Java nodes: they do not lead")
	}
	switch {
	case err != nil:
	case len(keys) == 0:
		err = o.catchUp(ctx, false)
	default:
		for _, key := range keys {
			syncer.Mirror.MarkDeleted(key)
		}
		if err = syncer.FetchAll(ctx, keys); err == nil {
			err = o.reconcileKeys(ctx, syncer.Mirror, keys)
		}
	}
	if err != nil {
		return errdefs.Unavailable("sync from the Java nodes: %w", err)
	}
	return nil
}
