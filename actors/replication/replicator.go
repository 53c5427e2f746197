package replication

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// The inboxes for replication. Acknowledgements have their own, so that they do not queue behind
// merges.
const (
	InboxReplica = "replica"
	InboxMerged  = "merged"
)

// Config holds the dependencies of a [Replicator].
type Config struct {
	Logger  *slog.Logger
	Clock   clock.Clock
	Time    *clock.Cluster
	Views   *replica.Views
	MinAcks int // other nodes that must have a change before it is acknowledged

	// Send sends a message to an inbox of another node. It does not block, and the message may be
	// lost.
	Send func(to, inbox string, message proto.Message)
	// Owner returns the id of a partition's owner, as this node sees it. Self is this node's id.
	Owner func(partition int) string
	Self  string
	// Changed is called when another node has changed a service that this node owns.
	Changed func(naming.Key)
	// OnUnresponsive is called when a node stops responding, and when it responds again. It must
	// not block, and may be nil.
	OnUnresponsive func(id string, unresponsive bool)
	// Arriving reports whether a node's messages wait behind one that is arriving slowly. It may be nil.
	Arriving func(from string) bool
	// Paused reports whether this node was paused and has not yet rejoined. It may be nil.
	Paused func() bool
}

// Replicator replicates registrations between this node and its peers.
type Replicator struct {
	cfg         Config
	feed        *feed
	process     uint64
	ids         atomic.Uint64
	graceUntil  atomic.Int64 // naming.Instant until which heartbeat timeouts are suspended
	recompareAt atomic.Int64 // when to run anti-entropy with all peers, or 0
	deferUntil  atomic.Int64 // naming.Instant before which no new digest is served
	holdUntil   atomic.Int64 // naming.Instant until which peers are asked to hold their tombstones

	mu          sync.Mutex
	links       map[string]*link // by node
	order       []*link          // the links, in order of preference for awaited changes
	stopped     bool
	wg          sync.WaitGroup
	onExchanged func() // called when an exchange has ended
}

// New returns a replicator without peers. exchanged is called whenever an anti-entropy exchange
// ends, and must not block.
func New(cfg Config, exchanged func()) *Replicator {
	r := &Replicator{cfg: cfg, feed: newFeed(cfg.MinAcks), process: cfg.Time.Timestamp(), links: map[string]*link{}, onExchanged: exchanged}
	r.ids.Store(r.process)
	return r
}

// Publish implements service.Replicas. Awaited changes are sent immediately to MinAcks nodes, and
// to the others with the next batch.
func (r *Replicator) Publish(key naming.Key, changes []naming.Registration, awaited bool, skipNode string) uint64 {
	awaited = awaited || r.cfg.MinAcks > 1
	r.mu.Lock()
	noPeers := len(r.links) == 0
	r.mu.Unlock()
	seq := uint64(0)
	for part := range chunks(changes) {
		c := change{key: key, registrations: part, awaited: awaited, skipNode: skipNode}
		if !noPeers && c.cacheable() {
			c.encoded = r.encode(c)
		}
		seq = r.feed.append(c)
	}
	if seq == 0 {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, l := range r.order {
		switch {
		case awaited && i < r.cfg.MinAcks:
			l.sendNow.Send()
		case awaited || l.peer.ID != skipNode: // its message would be empty, and can wait for the link's tick
			l.sendSoon.Send()
		}
	}
	return seq
}

// encode returns the wire form of a change.
func (r *Replicator) encode(c change) []byte {
	return actorpb.EncodeService(c.key, c.registrations, r.cfg.Clock.Now())
}

// Await implements service.Replicas.
func (r *Replicator) Await(seq uint64, copies int, done func()) { r.feed.await(seq, copies, done) }

// AwaitAll implements service.Replicas.
func (r *Replicator) AwaitAll(done func()) {
	r.feed.awaitAll(done)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.order {
		l.sendNow.Send()
	}
}

// UnderReplicated returns how many changes were acknowledged with fewer copies than configured.
func (r *Replicator) UnderReplicated() uint64 {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	return r.feed.underReplicated
}

// SetPeers opens and closes links to match peers. gained says that this node is taking over
// services. In that case, and when a node has joined, heartbeat timeouts are suspended until this
// node has synced with the others.
func (r *Replicator) SetPeers(peers []Peer, gained bool) {
	present := map[string]Peer{}
	var ended, toSync []*link
	until := r.cfg.Clock.Now().Add(timeouts.MaxPause + timeouts.NewOwnerGrace)
	r.mu.Lock()
	if !r.stopped {
		for _, p := range peers {
			present[p.ID] = p
		}
	}
	for id, l := range r.links {
		if p, ok := present[id]; !ok || p.Process != l.peer.Process {
			delete(r.links, id)
			close(l.quit)
			ended = append(ended, l)
		}
	}
	for id, p := range present {
		l := r.links[id]
		joined := l == nil || l.peer.Suspect && !p.Suspect
		if l == nil {
			l = newLink(r, p)
			r.links[id] = l
			r.wg.Go(l.run)
		}
		l.peer.Suspect = p.Suspect
		if joined || gained && !p.Suspect {
			toSync = append(toSync, l)
			l.mu.Lock()
			l.pull.until = until // or the link would be sure of itself until its exchange starts
			l.mu.Unlock()
		}
	}
	r.order = slices.SortedFunc(maps.Values(r.links), r.compareLinks)
	r.mu.Unlock()
	for _, l := range ended {
		r.feed.leave(l)
	}
	for _, p := range present {
		r.feed.setSuspect(r.link(p.ID), p.Suspect)
	}
	if len(toSync) > 0 || gained {
		r.SuspendHealthChecks(timeouts.NewOwnerGrace)
		// Nodes may briefly disagree about ownership and ignore each other's health states, so
		// compare again afterwards.
		r.recompareAt.Store(int64(r.cfg.Clock.Now().Add(timeouts.NewOwnerGrace)))
	}
	for _, l := range toSync {
		l.exchange(until, false)
	}
}

// compareLinks orders links with responsive, near peers first, rotated so that each node prefers a
// different one.
func (r *Replicator) compareLinks(a, b *link) int {
	rank := func(l *link) int {
		switch {
		case l.peer.Suspect:
			return 3
		case l.peer.Remote:
			return 2
		case l.peer.ID < r.cfg.Self:
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.peer.ID, b.peer.ID))
}

// Exchange syncs with all other nodes, as if this node had just started.
func (r *Replicator) Exchange() {
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.links))
	r.mu.Unlock()
	until := r.cfg.Clock.Now().Add(timeouts.MaxPause + timeouts.NewOwnerGrace)
	for _, l := range all {
		l.exchange(until, false)
	}
}

// SuspendHealthChecks keeps this node from timing out instances for d.
func (r *Replicator) SuspendHealthChecks(d time.Duration) {
	until := int64(r.cfg.Clock.Now().Add(d))
	for {
		old := r.graceUntil.Load()
		if old >= until || r.graceUntil.CompareAndSwap(old, until) {
			return
		}
	}
}

// exchanged is called when an exchange has ended. awaited says that health checks were suspended
// for it.
func (r *Replicator) exchanged(awaited bool) {
	if awaited {
		r.SuspendHealthChecks(timeouts.NewOwnerGrace) // heartbeats that were handed over may still be in flight
	}
	r.onExchanged()
}

// Synced reports whether this node is in sync with the others. Only then may it time out instances.
func (r *Replicator) Synced() bool {
	now := r.cfg.Clock.Now()
	return int64(now) >= r.graceUntil.Load() && !r.exchanging(now)
}

// Pulling reports whether this node is still syncing with a peer that makes progress.
func (r *Replicator) Pulling() bool {
	now := r.cfg.Clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.order, func(l *link) bool { return l.pulling(now) })
}

// exchanging reports whether this node is still syncing with a peer.
func (r *Replicator) exchanging(now naming.Instant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if l.syncing(now) {
			return true
		}
	}
	return false
}

// SyncedWith reports whether this node has completed an exchange with a node.
func (r *Replicator) SyncedWith(id string) bool {
	l := r.link(id)
	return l != nil && l.synced()
}

// Idle reports whether all other nodes have merged everything.
func (r *Replicator) Idle() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if !l.peer.Suspect && (!l.idle() || l.catchingUp(r.cfg.Clock.Now())) {
			return false
		}
	}
	return true
}

// stale reports whether this node's replica may have instances that the others have long removed. It
// then passes nothing on.
func (r *Replicator) stale() bool {
	return r.cfg.Views.Stale() || r.paused()
}

func (r *Replicator) paused() bool { return r.cfg.Paused != nil && r.cfg.Paused() }

// age returns the time since a cluster time.
func (r *Replicator) age(at uint64) time.Duration { return time.Duration(r.cfg.Time.Now() - at) }

// transit returns how long a message with registrations was in transit, and 0 for any other.
func (r *Replicator) transit(message proto.Message) time.Duration {
	m, ok := message.(interface {
		GetServices() [][]byte
		GetTime() uint64
	})
	if !ok || len(m.GetServices()) == 0 || m.GetTime() == 0 {
		return 0
	}
	return r.age(m.GetTime())
}

// outdated reports whether a message of some age must be ignored.
func (r *Replicator) outdated(l *link, age time.Duration) bool {
	if age <= timeouts.MaxPause || l == nil || r.paused() {
		return age > maxTransit
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.transfer.admit(r.cfg.Clock.Now(), age)
}

func (r *Replicator) link(id string) *link {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.links[id]
}

// Receive handles the messages to [InboxReplica] and [InboxMerged], one at a time for each inbox.
func (r *Replicator) Receive(from string, message proto.Message) {
	l := r.link(from)
	if m, ok := message.(*actorpb.Known); ok && l != nil {
		l.resizePage(m, r.age(m.Time))
	}
	age := r.transit(message)
	if r.outdated(l, age) {
		return // what still matters is sent again
	}
	if age > maxDelay {
		// The peer has skipped the changes after it. Pull those first: a response to a digest could
		// fill the uplink with instances that are long removed.
		r.deferUntil.Store(int64(r.cfg.Clock.Now().Add(timeouts.Request)))
		defer l.exchangeSoon()
	}
	switch m := message.(type) {
	case *actorpb.Changes:
		r.cfg.Time.Observe(m.Time)
		if m.Hold {
			r.cfg.Views.HoldTombstones()
		}
		newer := r.merge(from, m.Services, m.Sure, false)
		if l != nil {
			l.acknowledge(m, newer)
		} else {
			r.acknowledge(from, pendingAck{m.Process, m.From, m.To}, newer)
		}
	case *actorpb.Merged:
		r.cfg.Time.Observe(m.Time)
		r.merge(from, m.Services, false, true)
		if l != nil && m.From == 0 && len(m.Services) == 0 { // see checkPeers
			l.arriving(r.cfg.Clock.Now())
		}
		if l != nil && m.Process == r.process {
			l.receiveAck(m)
		}
	case *actorpb.Digest:
		r.cfg.Time.Observe(m.Time)
		if l != nil && !r.stale() { // otherwise the peer retries: without a link it would miss later changes
			l.receiveDigest(m)
		}
	case *actorpb.Known:
		r.cfg.Time.Observe(m.Time)
		if newer := r.merge(from, m.Services, m.Sure, true); len(newer) > 0 {
			// This may be large, so keep it out of the inbox for acknowledgements.
			r.cfg.Send(from, InboxReplica, &actorpb.Merged{Services: newer, Time: r.cfg.Time.Now()})
		}
		if l != nil {
			l.receiveKnown(m)
		}
	}
}

// merge merges a peer's registrations, and returns the local ones that are newer. senderSynced says
// that the peer is in sync with the cluster. isResponse says that the message is a response to a
// message from this node.
//
// The owner reasserts its own health state, so that the peer does not keep a different one, but
// only when it merges a response. Otherwise two nodes that both believe they are the owner during a
// membership change would reassert theirs forever.
func (r *Replicator) merge(from string, services [][]byte, senderSynced, isResponse bool) (newer [][]byte) {
	now := r.cfg.Clock.Now()
	exchanging, l := r.exchanging(now), r.link(from)
	catchingUp := l != nil && l.syncing(now)
	thin := isResponse && r.transferredWithin(l, timeouts.MaxPause)
	var decodeErr error // the last one
	for _, s := range services {
		key, all, err := actorpb.DecodeService(s, now)
		if err != nil {
			decodeErr = fmt.Errorf("service %s: %w", key, err)
			continue
		}
		owner := r.cfg.Owner(key.Partition())
		source := replica.FromReplica
		switch {
		case owner == r.cfg.Self && !isResponse:
		case owner == r.cfg.Self && exchanging:
			source = replica.AtNewOwner
		case owner == r.cfg.Self:
			source = replica.AtOwner
		case owner == from && (senderSynced || r.cfg.Views.Stale()):
			source = replica.FromOwner
		case owner == from:
			source = replica.FromNewOwner
		}
		if !catchingUp { // a node that was in touch all along has no news of what never changed there
			all = slices.DeleteFunc(all, naming.Registration.Unchanged)
		}
		var missed []naming.Registration
		if thin {
			missed = r.missedWithdrawals(key, all)
		}
		merged := r.cfg.Views.Merge(key, all, source, r.cfg.Time.Timestamp)
		merged.Newer = append(merged.Newer, missed...)
		if len(merged.Applied) > 0 && owner == r.cfg.Self {
			r.Publish(key, merged.Applied, false, "")
			r.cfg.Changed(key)
		}
		if merged.Unresolved && owner == from {
			r.recompareAt.CompareAndSwap(0, int64(now.Add(timeouts.NewOwnerGrace)))
		}
		if len(merged.Newer) > 0 && !r.stale() {
			newer = append(newer, actorpb.EncodeService(key, merged.Newer, now))
		}
	}
	if decodeErr != nil {
		r.cfg.Logger.Error("cannot decode some services replicated from a peer: the two nodes may list different instances",
			"node", from, "err", decodeErr)
	}
	return newer
}

// Run maintains the links until ctx is done, and then closes them.
func (r *Replicator) Run(ctx context.Context) {
	t := wake.NewTicker(timeouts.AckDelay)
	defer t.Stop()
	rounds := schedule{compared: time.Now(), checked: time.Now()}
	for {
		select {
		case now := <-t.C:
			r.feed.sweep()
			r.acknowledgeAll()
			r.checkPeers()
			recompareAt := r.recompareAt.Load()
			due := recompareAt != 0 && int64(r.cfg.Clock.Now()) >= recompareAt && r.recompareAt.CompareAndSwap(recompareAt, 0)
			if rounds.next(now, r.feed.churn.Load(), due) {
				r.compare(due)
			}
		case <-ctx.Done():
			r.mu.Lock()
			r.stopped = true
			r.mu.Unlock()
			r.SetPeers(nil, false)
			r.wg.Wait()
			return
		}
	}
}

// This node runs anti-entropy with a random peer every compareEvery. During heavy churn the changes
// in flight make most checksums differ, and a round would transfer much of the registry when the
// nodes are busiest. So it is put off until maxCompareGap.
const (
	compareEvery  = 5 * time.Second
	maxCompareGap = 30 * time.Second
	heavyChurn    = 400 // changed registrations per second in this node's services, batched or not
)

// schedule times the rounds of anti-entropy.
type schedule struct {
	compared, checked time.Time
	churn             uint64 // of the feed, when it was checked
}

// next reports whether to run a round now.
func (s *schedule) next(now time.Time, churn uint64, force bool) bool {
	elapsed := now.Sub(s.checked)
	if !force && elapsed <= compareEvery {
		return false
	}
	churning := float64(churn-s.churn) >= heavyChurn*elapsed.Seconds()
	s.checked, s.churn = now, churn
	if !force && churning && now.Sub(s.compared) < maxCompareGap {
		return false
	}
	s.compared = now
	return true
}

// compare starts an exchange with all peers, or with a random one.
func (r *Replicator) compare(all bool) {
	r.mu.Lock()
	var links []*link
	for _, l := range r.links {
		if !l.peer.Suspect {
			links = append(links, l)
		}
	}
	r.mu.Unlock()
	if !all && len(links) > 1 {
		i := rand.IntN(len(links))
		links = links[i : i+1]
	}
	for _, l := range links {
		l.compare(false)
	}
}

// Awaiting records that a command waits for a node. The node is then pinged right away, so that its
// timeout does not start only with the next regular ping.
func (r *Replicator) Awaiting(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.links[id]; l != nil {
		l.awaited = true
	}
}

// Transferring reports whether a large message is arriving slowly from a node, or at it.
func (r *Replicator) Transferring(id string) bool {
	return r.transferredWithin(r.link(id), timeouts.RetryInterval)
}

// transferredWithin reports whether a link, which may be nil, has had a slow transfer within the last d.
func (r *Replicator) transferredWithin(l *link, d time.Duration) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.transfer.running(r.cfg.Clock.Now(), d)
}

// checkPeers reports the nodes that have stopped responding, and those that respond again.
func (r *Replicator) checkPeers() {
	if r.cfg.OnUnresponsive == nil {
		return
	}
	now := r.cfg.Clock.Now()
	changed := map[string]bool{}
	arriving := map[string]uint64{} // to the peer's process
	r.mu.Lock()
	for id, l := range r.links {
		if l.awaited {
			l.awaited = false
			l.ping.Send()
		}
		if r.cfg.Arriving != nil && r.cfg.Arriving(id) {
			arriving[id] = l.arriving(now)
		}
		if unresponsive := l.unresponsive(now); l.reported.Swap(unresponsive) != unresponsive {
			changed[id] = unresponsive
		}
	}
	r.mu.Unlock()
	for id, process := range arriving { // an empty acknowledgement restarts the peer's timeouts too
		r.acknowledge(id, pendingAck{process: process}, nil)
	}
	for id, unresponsive := range changed {
		r.cfg.OnUnresponsive(id, unresponsive)
	}
}
