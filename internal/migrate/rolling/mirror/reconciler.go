package mirror

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"nactor/internal/logging"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Config holds the dependencies of a [Reconciler].
type Config struct {
	*mixed.State

	Logger  *slog.Logger
	Self    string          // this node's ip:port, as in the member list
	Members func() []string // addresses of all members, Java and Nactor
	Client  *distro.Client

	CaughtUp       func() bool   // whether the local store has applied what the cluster had when it joined
	IsLeader       func() bool   // whether this node is the raft leader
	NotReadyReason func() string // why this node may not own services yet, or ""

	Registry naming.Registry
	Reader   naming.Reader
	Owns     func(naming.Key) bool // whether this node owns the service
	Embedded *reconcile.Local      // the local configs and users; nil if they are in a database
}

// Reconciler runs a [Syncer] while the Java nodes lead, and makes the registry equal to its mirror.
type Reconciler struct {
	Config
	session        atomic.Pointer[syncSession] // nil if there are no Java nodes to mirror
	wake           wake.Signal
	lastConfigSync configSync // used only by CopyConfigs
	reconciling    keyLocks
	editMu         sync.Mutex // serializes list updates; see Do
	unpushed       keySet     // lists to push to the other nodes
	writes         pendingWrites
	logLimit       logging.Limiter // of warnUnreconciled
	lost           keySet          // services that were lost with the only Java node that had them
	listings       Listings
}

// NewReconciler returns a reconciler that does nothing until it is run.
func NewReconciler(cfg Config) *Reconciler {
	return &Reconciler{Config: cfg, wake: wake.New(), unpushed: newKeySet(), lost: newKeySet()}
}

// StateChanged must be called when the lead or the number of Java nodes has changed.
func (r *Reconciler) StateChanged() { r.wake.Send() }

// RetainNodes forgets all Java nodes but the running ones. Services that only the others had are
// created again.
func (r *Reconciler) RetainNodes(running []string) {
	for _, key := range r.listings.Retain(running) {
		r.lost.add(key)
	}
}

// Missing describes what has yet to be loaded from the Java nodes. It returns "" if the mirror is complete.
func (r *Reconciler) Missing() string {
	syncer := r.ActiveSyncer()
	if syncer == nil {
		return "about to sync from the Java nodes"
	}
	err := syncer.Mirror.CheckComplete()
	if err == nil {
		return ""
	}
	if status := syncer.LoadProgress(); status.Total > 0 {
		return status.String()
	}
	return err.Error()
}

// CompleteMirror returns the mirror if the Java nodes lead and it is complete, or else nil.
func (r *Reconciler) CompleteMirror() javanodes.Mirror {
	if syncer := r.ActiveSyncer(); syncer != nil && syncer.Mirror.CheckComplete() == nil {
		return syncer.Mirror
	}
	return nil
}

// syncSession mirrors the Java nodes for one version of the [mixed.Lead]. Each change starts a new
// session, because the old mirror may lack what was sent to the Java nodes during the failback.
type syncSession struct {
	*Syncer
	lead mixed.Lead
}

// ActiveSyncer returns the syncer for the current lead, or nil unless the Java nodes lead.
func (r *Reconciler) ActiveSyncer() *Syncer {
	session := r.session.Load()
	if lead := r.Lead(); session == nil || !lead.Java || session.lead.Version != lead.Version {
		return nil
	}
	return session.Syncer
}

// Run mirrors the Java nodes and reconciles the registry while they lead.
func (r *Reconciler) Run(ctx context.Context) {
	for ctx.Err() == nil {
		lead, found := r.Lead(), len(r.JavaNodes()) > 0
		sessionCtx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		switch {
		case lead.Java:
			syncer := r.newSyncer()
			// A full load follows. Clear the pending keys before it starts, or new ones could be lost.
			r.lost.remove(r.lost.all())
			r.unpushed.remove(r.unpushed.all())
			r.writes.clear()
			r.session.Store(&syncSession{syncer, lead})
			wg.Go(func() { syncer.Run(sessionCtx) })
			wg.Go(func() { r.pushChanges(sessionCtx, syncer.Mirror) })
			wg.Go(func() { r.recreateAllLost(sessionCtx, syncer) })
			wg.Go(func() { r.reconcileChanges(sessionCtx, syncer) })
			wg.Go(func() { r.compareLoop(sessionCtx, syncer) })
		case found && lead.Decided():
			wg.Go(func() { r.watchListings(sessionCtx) })
		}
		for ctx.Err() == nil && r.Lead().Version == lead.Version && (lead.Java || found == (len(r.JavaNodes()) > 0)) {
			select {
			case <-r.wake:
			case <-ctx.Done():
			}
		}
		r.session.Store(nil)
		cancel()
		wg.Wait()
	}
}

func (r *Reconciler) newSyncer() (syncer *Syncer) {
	return NewSyncer(SyncerConfig{
		Client: r.Client, Listings: &r.listings, Logger: r.Logger,
		Nodes: r.sources, Settled: r.settledNode, Owns: r.Owns, Unpushed: r.hasUnpushed, Expected: r.writes.creates,
		Local: func(key naming.Key) *naming.View {
			if !r.CaughtUp() {
				return nil // its settings may be old
			}
			return r.Reader.View(key)
		},
		Fetched: func(ctx context.Context, key naming.Key) bool { return r.fetched(ctx, syncer.Mirror, key) },
	})
}
