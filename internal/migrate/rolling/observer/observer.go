package observer

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/migrate/rolling/mirror"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Config holds the dependencies of an [Observer].
type Config struct {
	*mixed.State // written by the observer

	Logger  *slog.Logger
	Self    string          // this node's ip:port, as in the member list
	Members func() []string // addresses of all members, Java and Nactor
	Others  func() []string // members not known to be Nactor nodes
	Client  *distro.Client  // for Java nodes
	HTTP    *http.Client    // for any node

	Store    document.Store
	HasStore func() bool // whether the local store has joined a cluster
	CaughtUp func() bool // whether it has also applied what the cluster had then
	IsLeader func() bool // whether this node is the raft leader, which decides the Lead
	// IsNew reports whether this cluster has never been used. If so, and it finds Java nodes, those
	// lead.
	IsNew func() bool
	// AnyReady reports whether some Nactor node is ready, and so has all data of the Java nodes.
	AnyReady func() bool
	// CheckFailback returns an error if the lead cannot be handed back to Java nodes now. Its kind is
	// [errdefs.KindInvalid] if it never can.
	CheckFailback func() error
	// SyncStore waits until this node has applied all acknowledged writes.
	SyncStore func(context.Context) error
	// OnLeadChange is called with each new [mixed.Lead]. It must not block.
	OnLeadChange func(mixed.Lead)

	Registry naming.Registry
	Reader   naming.Reader
	Owns     func(naming.Key) bool // whether this node owns the service
	Switches func() *naming.Switches

	Embedded       *reconcile.Local // the local configs and users; nil if they are in a database
	SharesAccounts bool             // users are copied from the Java nodes while those lead
}

// Observer probes the members, and applies the decision which side leads.
type Observer struct {
	Config
	*mirror.Reconciler
	// Witness serves the Java nodes on this node's raft port.
	Witness  *distro.Witness
	failback *javanodes.Failback
	guard    *javanodes.Guard

	foundJava    atomic.Bool // by any probe, since the last that showed that none runs
	claimed      atomic.Bool // this node is about to bootstrap the store
	probed       wake.Signal // a round of probes has finished
	disconnected wake.Signal // a Java node may have exited
}

// New returns an observer that watches the lead in the local store.
func New(cfg Config) (*Observer, error) {
	o := &Observer{Config: cfg, probed: wake.New(), disconnected: wake.New()}
	o.Reconciler = mirror.NewReconciler(mirror.Config{
		State:          cfg.State,
		Logger:         cfg.Logger,
		Self:           cfg.Self,
		Members:        cfg.Members,
		Client:         cfg.Client,
		CaughtUp:       cfg.CaughtUp,
		IsLeader:       cfg.IsLeader,
		NotReadyReason: o.NotReadyReason,
		Registry:       cfg.Registry,
		Reader:         cfg.Reader,
		Owns:           cfg.Owns,
		Embedded:       cfg.Embedded,
	})
	o.failback = javanodes.NewFailback(javanodes.FailbackConfig{
		State:          cfg.State,
		Logger:         cfg.Logger,
		Self:           cfg.Self,
		Client:         cfg.Client,
		IsOnlyNactor:   func() bool { return len(cfg.Others()) == len(cfg.Members())-1 },
		CheckFailback:  cfg.CheckFailback,
		SyncStore:      cfg.SyncStore,
		SetFrozen:      o.setFrozen,
		PutLead:        o.putLead,
		Reader:         cfg.Reader,
		Switches:       cfg.Switches,
		Embedded:       cfg.Embedded,
		SharesAccounts: cfg.SharesAccounts,
	})
	o.guard = &javanodes.Guard{
		State:        cfg.State,
		Logger:       cfg.Logger,
		Client:       cfg.Client,
		Mirror:       o.CompleteMirror,
		Probed:       o.probed,
		Disconnected: o.disconnected,
	}
	o.Witness = distro.NewWitness(o.supports, func() bool { return o.Lead().Java })
	onError := func(err error) {
		o.Logger.Error("cannot decode the lead in the store; keeping the previous one", "err", err)
	}
	o.Store.OnDocument(func(name string, value []byte, _ uint64) {
		if name == freezeDocument {
			o.ApplyFreeze(value)
		}
	})
	return o, document.Watch(o.Store, leadDocument, o.applyLead, onError)
}

// NotReadyReason returns what this node is waiting for before it may own services, or "" if it is
// ready. The leading side must be known and, if the Java nodes lead, their data must be fully
// mirrored.
func (o *Observer) NotReadyReason() string {
	lead := o.Lead()
	switch {
	case !lead.Decided() && o.Peers() == nil && o.IsNew():
		return "looking for Java nodes at the listed addresses"
	case !lead.Decided() && o.foundJava.Load() && o.IsNew():
		return "waiting for the decision that the Java nodes lead"
	case !lead.Decided() && (o.Peers() == nil || len(o.JavaNodes()) > 0) && !o.CaughtUp():
		return "joining the Nactor nodes, which know whether the Java nodes lead"
	case lead.Java && o.Gone() && o.Missing() != "":
		return "no Nacos in 1.x mode runs, and this node has not copied all its data: start one again if the cluster had any, " +
			"or start Nactor on all members to go on without the rest of that data"
	case lead.Java:
		return o.Missing()
	}
	return ""
}

// Members are probed every [mixed.ProbeInterval]. When no Java node is found, a second probe confirms
// that after confirmDelay. A starting Java node is probed every startingInterval, because it serves stale
// data until it is paused.
const (
	startingInterval = 50 * time.Millisecond
	confirmDelay     = 200 * time.Millisecond
	decideTimeout    = 5 * time.Second
)

// Run probes the members, decides the lead if this node is the raft leader, and reconciles the
// registry with the Java nodes, until ctx is done.
func (o *Observer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { o.Reconciler.Run(ctx) })
	wg.Go(func() { o.guard.Run(ctx) })
	wg.Go(func() { o.failback.Run(ctx) })
	wg.Go(func() { o.Witness.Run(ctx.Done()) })
	var history mixed.History
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-o.disconnected:
		case <-ctx.Done():
			return
		}
		peers := o.probeAll(ctx, o.Others())
		if ctx.Err() != nil {
			return
		}
		o.updatePeers(peers)
		o.probed.Send()
		history = o.decide(ctx, history)
		timer.Reset(o.untilNextProbe(history))
	}
}

func (o *Observer) untilNextProbe(history mixed.History) time.Duration {
	switch javaLeads := o.Lead().Java; {
	case javaLeads && history.AbsentRounds == 1:
		return confirmDelay
	case !javaLeads && history.AbsentRounds > 0 && o.Witness.Active():
		return startingInterval
	}
	return mixed.ProbeInterval
}

// updatePeers records a round of probes, and logs what has changed.
func (o *Observer) updatePeers(probed []mixed.Peer) {
	peers := mixed.MergeProbes(o.Peers(), probed)
	var running []string
	for _, peer := range peers {
		if peer.MayRunJava() {
			running = append(running, peer.Address)
		}
		for _, old := range o.Peers() {
			changed := old.Address == peer.Address && old.Kind != peer.Kind
			if changed && (peer.Kind == mixed.Java || old.Kind == mixed.Java) {
				o.Logger.Info("a Java node came up or went down", "address", peer.Address, "found", peer.Kind, "before", old.Kind)
			}
		}
	}
	before := len(o.JavaNodes())
	o.SetPeers(peers)
	o.RetainNodes(running)
	if current := o.JavaNodes(); len(current) != before {
		o.StateChanged()
		if len(current) > 0 && o.Lead().Nactor() {
			o.Logger.Warn("Java nodes are running while Nactor leads, so Nactor does not see their clients' writes. "+
				"If they do not get the lead within a minute, replace them (nactor upgrade replace), "+
				"or roll back to them (nactor upgrade return)", "nodes", current)
		}
	}
}

// decide applies [mixed.Decide] to the last round of probes, and returns the history for the next.
func (o *Observer) decide(ctx context.Context, history mixed.History) mixed.History {
	facts := mixed.Facts{
		Lead:              o.Lead(),
		Peers:             o.Peers(),
		History:           history,
		RaftLeader:        o.IsLeader(),
		AnyReady:          o.AnyReady(),
		DoubleWriteClosed: errdefs.KindOf(o.CheckFailback()) == errdefs.KindInvalid,
	}
	if !facts.Lead.Decided() && len(o.JavaNodes()) > 0 { // saves all other clusters a read of the store
		facts.NewCluster = o.IsNew()
	}
	d := mixed.Decide(facts)
	if d.Next != nil {
		if err := o.putLead(ctx, facts.Lead, *d.Next); err != nil {
			o.Logger.Warn("the lead may not have been saved; will retry if still needed", "err", err)
		}
	}
	if o.Lead().Version != facts.Lead.Version { // the rest of the decision is outdated
		return d.History
	}
	o.failback.Apply(d)
	return d.History
}

// supports reports whether the witness may serve a Java node: it must be the one that has run
// longest, because a newer one may lack data.
func (o *Observer) supports(raftAddress string) bool {
	var oldest *mixed.Peer
	for _, peer := range o.Peers() {
		running := peer.Kind == mixed.Java || peer.StalledJava()
		if running && (oldest == nil || peer.UpSince.Before(oldest.UpSince)) {
			oldest = &peer
		}
	}
	return o.Peers() != nil && (oldest == nil || distro.MemberAt(oldest.Address).RaftAddress() == raftAddress)
}
