package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/logging"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/mirror"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/sys/errno"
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
	// CheckHandover returns an error if the lead cannot be handed back to Java nodes now. Its kind is
	// [errdefs.KindInvalid] if it never can.
	CheckHandover func() error
	// SyncStore waits until this node has applied all acknowledged writes.
	SyncStore func(context.Context) error
	// OnLeadChange is called with each new [mixed.Lead]. It must not block.
	OnLeadChange func(mixed.Lead)

	Registry naming.Registry
	Reader   naming.Reader
	Owns     func(naming.Key) bool // whether this node owns the service
	Switches func() *naming.Switches

	Embedded       reconcile.Target // the local configs and users; nil if they are in a database
	SharesAccounts bool             // users are copied from the Java nodes while those lead
}

// Observer probes the Java nodes, decides which side leads, and mirrors their data into the
// registry.
type Observer struct {
	Config
	session        atomic.Pointer[syncSession] // nil if there are no Java nodes to mirror
	rounds         atomic.Uint64               // completed rounds of probing and deciding
	foundJava      atomic.Bool                 // by any probe, since the last that showed that none runs
	claimed        atomic.Bool
	lastConfigSync configSync  // used only by CopyConfigs
	wake           wake.Signal // the lead or the number of Java nodes changed
	probed         wake.Signal // a round of probes has finished
	disconnected   wake.Signal // a Java node has closed the connection of watchExit
	reconciling    keyLocks
	editMu         sync.Mutex // serializes list updates; see Do
	unpushed       keySet     // lists to push to the other nodes
	writes         pendingWrites
	logLimit       logging.Limiter // of warnUnreconciled
	lost           keySet          // services that only a Java node had that has stopped
	restarted      wake.Signal     // restarted Java nodes should get the lead
	handoverDue    atomic.Bool     // restarted Java nodes do not lead yet
	listings       mirror.Listings
	base           atomic.Pointer[handover.Services] // when the Java nodes in Lead.Last stopped; nil if this node did not see that

	handoverRequests chan *handoverRequest

	// Witness serves the Java nodes on this node's raft port.
	Witness *distro.Witness
}

// New returns an observer that watches the lead in the local store.
func New(cfg Config) (*Observer, error) {
	o := &Observer{
		Config: cfg, wake: wake.New(), probed: wake.New(), disconnected: wake.New(), restarted: wake.New(),
		handoverRequests: make(chan *handoverRequest), unpushed: newKeySet(), lost: newKeySet(),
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

// applyLead applies a new value of the lead document.
func (o *Observer) applyLead(value []byte, version uint64) error {
	next, err := mixed.DecodeLead(value, version)
	if err != nil {
		return err
	}
	if old := o.Lead(); old.Java && version > old.Version && len(next.Last) > 0 && o.activeSyncer() != nil {
		o.base.Store(new(handover.ServicesOf(o.Reader)))
	}
	if !o.UpdateLead(next) || !next.Decided() {
		return nil
	}
	if len(next.Last) == 0 {
		o.base.Store(nil)
	}
	o.OnLeadChange(next)
	o.wake.Send()
	return nil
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
	case lead.Java:
		syncer := o.activeSyncer()
		if syncer == nil {
			return "about to sync from the Java nodes"
		}
		if err := syncer.Mirror.CheckComplete(); err != nil {
			if status := syncer.LoadProgress(); status.Total > 0 {
				return status.String()
			}
			return err.Error()
		}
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
	wg.Go(func() { o.syncLoop(ctx) })
	wg.Go(func() { o.guard(ctx) })
	wg.Go(func() { o.runHandovers(ctx) })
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
		o.rounds.Add(1)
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
	for _, key := range o.listings.Retain(running) {
		o.lost.add(key)
	}
	if current := o.JavaNodes(); len(current) != before {
		o.wake.Send()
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
		DoubleWriteClosed: errdefs.KindOf(o.CheckHandover()) == errdefs.KindInvalid,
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
	o.handoverDue.Store(d.HandoverDue)
	if d.StartHandover {
		o.restarted.Send()
	}
	return d.History
}

func (o *Observer) putLead(ctx context.Context, old, next mixed.Lead) error {
	next.DecidedAt = time.Now().UTC().Truncate(time.Millisecond)
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	_, err = o.Store.PutDocument(ctx, leadDocument, old.Version, value)
	if err != nil {
		return fmt.Errorf("save the lead: %w", err)
	}
	o.Logger.Info("lead changed", "java", next.Java, "cause", next.Cause)
	return nil
}

// SetLead gives the lead to the Java nodes or to Nactor at an operator's request. It returns when
// the other side is equal to the leading one, also if the Java nodes lead already. The error has
// kind [errdefs.KindInvalid] if there is no Java node to give the lead to.
func (o *Observer) SetLead(ctx context.Context, java bool) error {
	lead := o.Lead()
	switch mixed.DecideRequest(lead, java) {
	case mixed.Sync:
		if err := o.catchUp(ctx, true); err != nil {
			return errdefs.Unavailable("sync from the Java nodes: %w", err)
		}
	case mixed.HandOver:
		return o.requestHandover(ctx)
	case mixed.TakeOver:
		return o.takeOver(ctx, lead)
	}
	return nil
}

// takeOver gives Nactor the lead at an operator's request.
func (o *Observer) takeOver(ctx context.Context, lead mixed.Lead) error {
	sync, cancel := context.WithTimeout(ctx, takeOverTimeout)
	defer cancel()
	if err := o.catchUp(sync, false); err != nil && !errno.Is(err, syscall.ECONNREFUSED) { // continue anyway: the Java nodes may be broken
		o.Logger.Warn("Nactor takes the lead but may lack the latest writes to the Java nodes", "err", err)
	}
	err := o.putLead(ctx, lead, mixed.TakenOver())
	if err != nil && o.Lead().Version > lead.Version { // a concurrent decision won, such as "no Java node is left"
		return o.SetLead(ctx, false)
	}
	return err
}

// takeOverTimeout is short because clients are waiting for the change of lead.
const takeOverTimeout = 3 * time.Second

// NodesFor returns the addresses of the responding Java nodes, with the owner of key first, which saves
// a hop. For the zero key they are ordered by uptime, longest first.
func (o *Observer) NodesFor(key naming.Key) []string {
	if key == (naming.Key{}) {
		return o.JavaNodesByUptime()
	}
	nodes := o.JavaNodes()
	for _, peer := range o.Peers() {
		if peer.Kind == mixed.Java && len(peer.Members) > 0 {
			if i := slices.Index(nodes, distro.Ring(peer.Ring).Owner(key)); i > 0 {
				nodes[0], nodes[i] = nodes[i], nodes[0]
			}
			break
		}
	}
	return nodes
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
