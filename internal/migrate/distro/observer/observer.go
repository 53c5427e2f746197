package observer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nactor/internal/document"
	"nactor/internal/errno"
	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Config holds the dependencies of an [Observer].
type Config struct {
	Logger  *slog.Logger
	Self    string          // this node's ip:port, as in the member list
	Members func() []string // addresses of all members, Java and Nactor
	Others  func() []string // members not known to be Nactor nodes
	Client  *distro.Client  // for Java nodes
	HTTP    *http.Client    // for any node

	Store    document.Store
	HasStore func() bool // whether the local store has joined a cluster
	IsLeader func() bool // whether this node is the raft leader, which decides the Lead
	// IsNew reports whether this cluster has never been used. If so, and it finds Java nodes, those
	// lead.
	IsNew func() bool
	// AnyReady reports whether some Nactor node is ready, and so has all data of the Java nodes.
	AnyReady func() bool
	// CheckHandover returns an error if the lead cannot be handed back to Java nodes now.
	CheckHandover func(context.Context) error
	// OnLeadChange is called with each new [Lead]. It must not block.
	OnLeadChange func(Lead)

	Registry naming.Registry
	Reader   naming.Reader
	Owns     func(naming.Key) bool // whether this node owns the service
}

// Observer probes the Java nodes, decides which side leads, and mirrors their data into the
// registry.
type Observer struct {
	Config
	lead            document.Latest[Lead]
	session         atomic.Pointer[syncSession] // nil if there are no Java nodes to mirror
	peers           atomic.Pointer[[]Peer]      // nil before the first probe
	rounds          atomic.Uint64               // completed rounds of probing and deciding
	javaRestarted   bool                        // a Java node started while Nactor leads; used only by Run
	claimed         atomic.Bool
	frozen          atomic.Pointer[freezeState]
	lastConfigSync  configSync    // used only by CopyConfigs
	wake            wake.Signal   // the lead or the number of Java nodes changed
	probed          wake.Signal   // a round of probes has finished
	disconnected    wake.Signal   // a Java node has closed the connection of watchExit
	reconciling     chan struct{} // semaphore of capacity 1
	editMu          sync.Mutex    // serializes list updates; see Do
	unpushed        keySet        // lists to push to the other nodes
	written         keySet        // services written on a Java node, to be fetched
	removed         keySet        // services that may have been removed on a Java node
	seenVersion     uint64        // last Lead version that decide saw; used only by Run
	lastHandoverErr string        // why restarted Java nodes do not lead yet; used only by Run
}

// New returns an observer that watches the lead in the local store.
func New(cfg Config) (*Observer, error) {
	o := &Observer{Config: cfg, wake: wake.New(), probed: wake.New(), disconnected: wake.New(), reconciling: make(chan struct{}, 1), unpushed: newKeySet(), written: newKeySet(), removed: newKeySet()}
	onError := func(err error) {
		o.Logger.Error("cannot decode the lead in the store; keeping the previous one", "err", err)
	}
	o.Store.OnDocument(func(name string, value []byte, _ uint64) {
		if name == freezeDocument {
			o.applyFreeze(value)
		}
	})
	return o, document.Watch(o.Store, leadDocument, o.applyLead, onError)
}

// applyLead applies a new value of the lead document.
func (o *Observer) applyLead(value []byte, version uint64) error {
	next, err := decodeLead(value, version)
	if err != nil || !o.lead.Update(next, version) || !next.Decided() {
		return err
	}
	o.OnLeadChange(next)
	o.wake.Send()
	return nil
}

// Lead returns the latest [Lead] known to this node.
func (o *Observer) Lead() Lead {
	lead, _ := o.lead.Load()
	return lead
}

// Peers returns the last probe results for the members that are not known to be Nactor nodes. It
// returns nil before the first probe.
func (o *Observer) Peers() []Peer {
	if peers := o.peers.Load(); peers != nil {
		return *peers
	}
	return nil
}

// JavaNodes returns the addresses of the Java nodes that responded to the last probe.
func (o *Observer) JavaNodes() []string {
	var out []string
	for _, peer := range o.Peers() {
		if peer.Kind == Java {
			out = append(out, peer.Address)
		}
	}
	return out
}

// NotReadyReason returns what this node is waiting for before it may own services, or "" if it is
// ready. The leading side must be known and, if the Java nodes lead, their data must be fully
// mirrored.
func (o *Observer) NotReadyReason() string {
	lead := o.Lead()
	switch {
	case !lead.Decided() && o.peers.Load() == nil && o.IsNew():
		return "looking for Java nodes at the listed addresses"
	case !lead.Decided() && len(o.JavaNodes()) > 0 && o.IsNew():
		return "waiting for the decision that the Java nodes lead"
	case lead.Java:
		syncer := o.activeSyncer()
		if syncer == nil {
			return "about to sync from the Java nodes"
		}
		if err := syncer.Mirror.CheckComplete(); err != nil {
			return err.Error()
		}
	}
	return ""
}

// Members are probed every probeInterval. When no Java node is found, a second probe confirms that
// after confirmDelay.
const (
	probeInterval = 500 * time.Millisecond
	confirmDelay  = 200 * time.Millisecond
	decideTimeout = 5 * time.Second
)

// Run probes the members, decides the lead if this node is the raft leader, and reconciles the
// registry with the Java nodes, until ctx is done.
func (o *Observer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { o.syncLoop(ctx) })
	wg.Go(func() { o.guard(ctx) })
	absentRounds := 0 // consecutive rounds without a Java node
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
		if allGone(peers) {
			absentRounds++
		} else {
			absentRounds = 0
		}
		o.decide(ctx, absentRounds)
		o.rounds.Add(1)
		pause := probeInterval
		if absentRounds == 1 && o.Lead().Java {
			pause = confirmDelay
		}
		timer.Reset(pause)
	}
}

// updatePeers stores probe results. For a Java node that did not respond, it keeps what was known
// before.
func (o *Observer) updatePeers(peers []Peer) {
	for i, peer := range peers {
		for _, old := range o.Peers() {
			if old.Address != peer.Address {
				continue
			}
			// An unresponsive node may never have stopped, but a starting one is unresponsive too.
			stopped := old.Kind == Down || old.starting
			peers[i].starting = stopped && peer.Kind == Unresponsive
			o.javaRestarted = o.javaRestarted || stopped && peer.Kind == Java
			if peer.Kind != old.Kind && (peer.Kind == Java || old.Kind == Java) {
				o.Logger.Info("a Java node came up or went down", "address", peer.Address, "found", peer.Kind, "before", old.Kind)
			}
			if peer.Kind == Unresponsive || peer.Kind == Down {
				peers[i].LastSeen = old.LastSeen
			}
			if peer.Kind == Java && old.Kind == Java {
				peers[i].upSince = old.upSince
			}
			if peer.Version == "" { // a Java node forgets its own version when its member list changes
				peers[i].Version = old.Version
			}
		}
	}
	o.javaRestarted = o.javaRestarted && !o.Lead().Java
	before := len(o.JavaNodes())
	o.peers.Store(&peers)
	if current := o.JavaNodes(); len(current) != before {
		o.wake.Send()
		if lead := o.Lead(); len(current) > 0 && lead.Decided() && !lead.Java {
			o.Logger.Warn("Java nodes are running while Nactor leads, so Nactor does not see their clients' writes. "+
				"Replace them (nactor upgrade replace), or roll back to them (nactor upgrade return)", "nodes", current)
		}
	}
}

// allGone reports whether it is certain that no Java node is running. A node that times out may
// still be serving clients.
func allGone(peers []Peer) bool {
	for _, peer := range peers {
		if peer.Kind == Java || peer.Kind == Unresponsive {
			return false
		}
	}
	return true
}

// decide changes the lead if necessary. It does nothing unless this node is the raft leader.
func (o *Observer) decide(ctx context.Context, absentRounds int) {
	lead := o.Lead()
	var err error
	switch java := o.JavaNodes(); {
	case !o.IsLeader():
		return
	case !lead.Decided() && len(java) > 0 && o.IsNew():
		err = o.putLead(ctx, lead, Lead{Java: true, Cause: "this cluster started among the Java nodes " + strings.Join(java, ", ")})
	case len(lead.Awaited) > 0 && !slices.ContainsFunc(o.Peers(), func(peer Peer) bool { return slices.Contains(lead.Awaited, peer.Address) }):
		err = o.putLead(ctx, lead, Lead{Cause: "Nactor nodes have replaced the Java nodes"})
	case lead.Java && absentRounds > 1 && o.AnyReady():
		err = o.putLead(ctx, lead, Lead{Cause: "no Java node is left", Awaited: o.formerJavaNodes()})
	}
	if err != nil {
		o.Logger.Warn("the lead may not have been saved; will retry if still needed", "err", err)
	}
	if o.Lead().version != lead.version {
		return
	}
	if o.seenVersion != lead.version { // an operator's decision overrides an earlier restart of a Java node
		o.seenVersion, o.javaRestarted = lead.version, o.javaRestarted && lead.Cause != causeOperator
	}
	java := o.JavaNodes()
	restarted := o.javaRestarted || slices.ContainsFunc(java, func(address string) bool { return slices.Contains(lead.Awaited, address) })
	if !restarted || len(java) == 0 || !lead.Decided() || lead.Java {
		o.lastHandoverErr = ""
		return
	}
	if err := o.giveLeadToRestarted(ctx, lead, java); err != nil && err.Error() != o.lastHandoverErr {
		o.lastHandoverErr = err.Error()
		o.Logger.Warn("cannot hand the lead to the restarted Java nodes yet; retrying", "err", err)
	}
}

// giveLeadToRestarted hands the lead to Java nodes that have restarted, such as the last one after
// a crash, because clients use them whichever side leads. It is not called if an operator gave the
// lead to Nactor while they were running.
func (o *Observer) giveLeadToRestarted(ctx context.Context, lead Lead, java []string) error {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	for _, address := range java {
		if err := o.Client.Node(address).CheckServing(ctx); err != nil {
			return err
		}
	}
	return o.giveLeadToJava(ctx, lead, "a Java node has come back")
}

// giveLeadToJava sends this cluster's data to the Java nodes and then makes them lead.
func (o *Observer) giveLeadToJava(ctx context.Context, old Lead, cause string) error {
	sent, err := o.handOver(ctx)
	if err != nil {
		return err
	}
	if err := o.putLead(ctx, old, Lead{Java: true, Cause: cause}); err != nil {
		return err
	}
	if err := o.sendLateChanges(ctx, sent); err != nil {
		o.Logger.Warn("client writes of the last second may be lost for half a minute", "err", err)
	}
	return nil
}

// sendLateChanges sends the Java nodes the local changes made since the snapshot in sent was taken.
// It preserves changes made on the Java nodes in the meantime.
func (o *Observer) sendLateChanges(ctx context.Context, sent distro.Datums) error {
	current := distro.DatumsOf(o.Reader)
	for key := range sent {
		if _, exists := current[key]; !exists {
			current[key] = nil // its last instance was removed
		}
	}
	maps.DeleteFunc(current, func(key naming.Key, list []distro.Instance) bool {
		return distro.Checksum(list) == distro.Checksum(sent[key])
	})
	nodes := o.JavaNodes()
	if len(current) == 0 || len(nodes) == 0 {
		return nil
	}
	remote, err := o.Client.Node(nodes[0]).Datum(ctx, slices.Collect(maps.Keys(current))...)
	if err != nil {
		return err
	}
	for key, list := range current {
		current[key] = distro.Merge(sent[key], list, remote[key])
	}
	return o.sendToJava(ctx, current)
}

// sendToJava overwrites the given lists on all Java nodes.
func (o *Observer) sendToJava(ctx context.Context, lists distro.Datums) error {
	for _, address := range o.JavaNodes() {
		if err := o.Client.Node(address).Send(ctx, lists); err != nil {
			return err
		}
	}
	return nil
}

// formerJavaNodes returns the addresses at which a Java node has been seen.
func (o *Observer) formerJavaNodes() []string {
	var out []string
	for _, peer := range o.Peers() {
		if !peer.LastSeen.IsZero() {
			out = append(out, peer.Address)
		}
	}
	return out
}

func (o *Observer) putLead(ctx context.Context, old, next Lead) error {
	next.DecidedAt = time.Now().UTC().Truncate(time.Millisecond)
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	_, err = o.Store.PutDocument(ctx, leadDocument, old.version, value)
	if err != nil {
		return fmt.Errorf("save the lead: %w", err)
	}
	o.Logger.Info("lead changed", "java", next.Java, "cause", next.Cause)
	return nil
}

// SetLead gives the lead to the Java nodes or to Nactor at an operator's request. The new leading
// side first gets the other side's data. The error has kind [naming.KindInvalid] if there is no
// Java node to give the lead to.
func (o *Observer) SetLead(ctx context.Context, java bool) error {
	lead := o.Lead()
	if lead.Java == java && len(lead.Awaited) == 0 {
		return nil
	}
	if java {
		return o.giveLeadToJava(ctx, lead, causeOperator)
	}
	if err := o.takeOver(ctx); err != nil { // continue anyway: the Java nodes may be broken
		o.Logger.Warn("Nactor takes the lead but may lack the latest writes to the Java nodes", "err", err)
	}
	err := o.putLead(ctx, lead, Lead{Cause: causeOperator})
	if err != nil && o.Lead().version > lead.version { // a concurrent decision won, such as "no Java node is left"
		return o.SetLead(ctx, java)
	}
	return err
}

// takeOver does a final sync from the Java nodes, for the services of all Nactor nodes.
func (o *Observer) takeOver(ctx context.Context) error {
	syncer := o.activeSyncer()
	if syncer == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, takeOverTimeout)
	defer cancel()
	err := syncer.Load(ctx)
	if errno.Is(err, syscall.ECONNREFUSED) {
		err = nil // they have just stopped
	}
	return errors.Join(err, o.reconcileKeys(ctx, syncer.Mirror, o.allKeys(syncer.Mirror)))
}

// takeOverTimeout is short because clients are waiting for the change of lead.
const takeOverTimeout = 3 * time.Second

// causeOperator is the [Lead.Cause] of an operator's decision. It is stored and compared, so it
// must not change.
const causeOperator = "an operator has decided"

// handOver ensures that the Java nodes have all local data, since whatever they lack would be
// deregistered once they lead. It returns the ephemeral instances that it sent them.
func (o *Observer) handOver(ctx context.Context) (distro.Datums, error) {
	if err := o.CheckHandover(ctx); err != nil {
		return nil, err
	}
	nodes, session := o.JavaNodes(), o.session.Load()
	switch {
	case len(nodes) == 0:
		return nil, naming.Invalid("no Java node responds at the listed addresses: start one first")
	case session == nil:
		return nil, naming.Unavailable("a Java node has just started; try again in a moment")
	}
	if err := session.Mirror.CheckComplete(); err != nil {
		return nil, naming.Unavailable("still syncing from the Java nodes: %w; try again in a moment", err)
	}
	for key := range o.Reader.Services("") {
		missing := missingPersistent(session.Mirror.View(key), o.Reader.View(key))
		if missing != "" && o.syncService(ctx, session.Syncer, key) { // it may just have been created there
			missing = missingPersistent(session.Mirror.View(key), o.Reader.View(key))
		}
		if missing != "" {
			return nil, naming.Unavailable("the Java nodes lack %s of service %s: create it there (nactor upgrade return does this) and try again", missing, key.Grouped())
		}
	}
	if err := o.setFrozen(ctx, true); err != nil {
		return nil, err
	}
	all, err := o.handOverFrozen(ctx, session.Mirror)
	if err != nil {
		return nil, errors.Join(err, o.setFrozen(context.WithoutCancel(ctx), false))
	}
	return all, nil
}

// handOverFrozen is the part of handOver that runs with configs frozen. It checks again that the
// Java nodes have the latest changes, and sends them the ephemeral instances.
func (o *Observer) handOverFrozen(ctx context.Context, m *distro.Mirror) (distro.Datums, error) {
	if err := o.CheckHandover(ctx); err != nil {
		return nil, err
	}
	all := distro.DatumsOf(o.Reader)
	for _, key := range m.Services() {
		if v := m.View(key); v != nil && o.Reader.View(key) != nil && all[key] == nil && len(distro.InstancesOf(v)) > 0 {
			all[key] = nil // its last instance was removed locally
		}
	}
	if err := o.sendToJava(ctx, all); err != nil {
		return nil, naming.Unavailable("send instances to the Java nodes: %w", err)
	}
	return all, nil
}

// missingPersistent describes a persistent part of a service that the Java nodes lack, or returns
// "". Unlike ephemeral instances, persistent data cannot be sent through Distro.
func missingPersistent(java, local *naming.View) string {
	if local == nil {
		return ""
	}
	if java == nil {
		java = &naming.View{}
	}
	for _, in := range local.Instances {
		if !in.Ephemeral && find(java, in) == nil {
			return fmt.Sprintf("the persistent instance %s:%d", in.IP, in.Port)
		}
	}
	if local.Meta != nil && java.Meta == nil && !local.Meta.Same(&naming.ServiceMeta{Selector: local.Meta.Selector}) {
		return "the settings"
	}
	return ""
}

// NodesFor returns the addresses of the responding Java nodes, with the owner of key first, which saves
// a hop. For the zero key they are ordered by uptime, longest first, because a node that has just
// started may not have all configs and persistent services yet.
func (o *Observer) NodesFor(key naming.Key) []string {
	nodes := o.JavaNodes()
	if key == (naming.Key{}) {
		upSince := map[string]time.Time{}
		for _, peer := range o.Peers() {
			upSince[peer.Address] = peer.upSince
		}
		slices.SortStableFunc(nodes, func(a, b string) int { return upSince[a].Compare(upSince[b]) })
		return nodes
	}
	for _, peer := range o.Peers() {
		if peer.Kind == Java && len(peer.Members) > 0 {
			if i := slices.Index(nodes, distro.RingOf(peer.Members).Owner(key)); i > 0 {
				nodes[0], nodes[i] = nodes[i], nodes[0]
			}
			break
		}
	}
	return nodes
}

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

// fetchConcurrency is the number of services fetched in parallel.
const fetchConcurrency = 8

// fetchRetryDelay is the delay before a failed fetch is retried. Without the retry, a removal would
// never be noticed.
const fetchRetryDelay = time.Second

// fetchWritten fetches the services queued in written until ctx is done. If removed is set, it also
// removes those that the Java nodes no longer have. Reconciliation would not remove them, because
// it keeps the persistent instances of services that the Java nodes do not know (see [Plan]).
func (o *Observer) fetchWritten(ctx context.Context, syncer *distro.Syncer, written *keySet, removed bool) {
	for {
		select {
		case <-written.wake:
		case <-ctx.Done():
			return
		}
		var wg sync.WaitGroup
		sem := make(chan struct{}, fetchConcurrency)
		keys := written.all()
		written.remove(keys)
		for key := range keys {
			sem <- struct{}{}
			wg.Go(func() {
				defer func() { <-sem }()
				if !o.syncService(ctx, syncer, key) {
					time.AfterFunc(fetchRetryDelay, func() {
						if ctx.Err() == nil {
							written.add(key)
						}
					})
					return
				}
				if !removed || o.activeSyncer() != syncer || syncer.Mirror.View(key) != nil || o.Reader.View(key) == nil {
					return
				}
				if _, err := o.Registry.Do(ctx, key, naming.RemoveService{}); err != nil {
					o.Logger.Warn("failed to remove a service that was removed on a Java node", "service", key.Grouped(), "err", err)
				}
			})
		}
		wg.Wait()
	}
}
