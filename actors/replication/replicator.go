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
)

// The inboxes for what other nodes send. Acknowledgements have their own: they must not wait for
// merges.
const (
	InboxReplica = "replica"
	InboxMerged  = "merged"
)

// Config is what replication needs of its node.
type Config struct {
	Logger  *slog.Logger
	Clock   clock.Clock
	Time    *clock.Cluster
	Views   *replica.Views
	MinAcks int // other nodes that must have a change before it is acknowledged

	// Send sends a message to an inbox of another node. It returns at once; the message may be lost.
	Send func(to, inbox string, message proto.Message)
	// Owner returns the id of the node that owns a partition, as this node sees it; Self is this one's.
	Owner func(partition int) string
	Self  string
	// Changed is told that another node has changed a service that belongs to this one.
	Changed func(naming.Key)
	// Silent is told when a node stops answering, and when it answers again. It must return at once.
	// nil: nobody wants to know.
	Silent func(id string, silent bool)
}

// Replicator is this node's part in the replication.
type Replicator struct {
	cfg     Config
	feed    *feed
	process uint64
	ids     atomic.Uint64
	quiet   atomic.Int64 // until then this node does not judge silence: naming.Instant
	again   atomic.Int64 // then it compares what it holds with all others; 0: never

	mu          sync.Mutex
	links       map[string]*link // by node
	order       []*link          // the same, in the order in which they are told of what somebody waits for
	stopped     bool
	wg          sync.WaitGroup
	onExchanged func() // called when an exchange has ended
}

// New returns a replicator that knows nobody yet. exchanged is called whenever the exchange with a
// node has ended; it must return at once.
func New(cfg Config, exchanged func()) *Replicator {
	r := &Replicator{cfg: cfg, feed: newFeed(cfg.MinAcks), process: cfg.Time.Date(), links: map[string]*link{}, onExchanged: exchanged}
	r.ids.Store(r.process)
	return r
}

// Publish implements service.Replicas. Changes that are awaited go at once to as many nodes as have to have them, and to the
// others with what else changes within a moment.
func (r *Replicator) Publish(key naming.Key, changes []naming.Registration, awaited bool, told string) uint64 {
	awaited = awaited || r.cfg.MinAcks > 1
	r.mu.Lock()
	alone := len(r.links) == 0
	r.mu.Unlock()
	place := uint64(0)
	for part := range slices.Chunk(changes, registrationsAtOnce) {
		c := change{key: key, all: part, awaited: awaited, told: told}
		if !alone && c.timeless() {
			c.encoded = r.encode(c)
		}
		place = r.feed.append(c)
	}
	if place == 0 {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, l := range r.order {
		if awaited && i < r.cfg.MinAcks {
			l.now.Send()
		} else {
			l.soon.Send()
		}
	}
	return place
}

// encode returns what nodes are told of a change.
func (r *Replicator) encode(c change) []byte {
	return actorpb.EncodeService(c.key, c.all, r.cfg.Clock.Now())
}

// Await implements service.Replicas.
func (r *Replicator) Await(place uint64, have int, done func()) { r.feed.await(place, have, done) }

// AwaitAll implements service.Replicas.
func (r *Replicator) AwaitAll(done func()) {
	r.feed.awaitAll(done)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.order {
		l.now.Send()
	}
}

// Alone returns how many changes were answered with fewer copies than asked for.
func (r *Replicator) Alone() uint64 {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	return r.feed.alone
}

// Follow makes the links fit the nodes that are here. takes reports whether this node takes over
// services; then, and when a node has come, silence is not judged before the others have told what
// they know.
func (r *Replicator) Follow(peers []Peer, takes bool) {
	here := map[string]Peer{}
	var ended, ask []*link
	r.mu.Lock()
	if !r.stopped {
		for _, p := range peers {
			here[p.ID] = p
		}
	}
	for id, l := range r.links {
		if p, ok := here[id]; !ok || p.Process != l.peer.Process {
			delete(r.links, id)
			close(l.quit)
			ended = append(ended, l)
		}
	}
	for id, p := range here {
		l := r.links[id]
		came := l == nil || l.peer.Doubted && !p.Doubted
		if l == nil {
			l = newLink(r, p)
			r.links[id] = l
			r.wg.Go(l.run)
		}
		l.peer.Doubted = p.Doubted
		if came || takes && !p.Doubted {
			ask = append(ask, l)
		}
	}
	r.order = slices.SortedFunc(maps.Values(r.links), r.nearer)
	r.mu.Unlock()
	for _, l := range ended {
		r.feed.leave(l)
	}
	for _, p := range here {
		r.feed.doubt(r.link(p.ID), p.Doubted)
	}
	if len(ask) > 0 || takes {
		r.Postpone(clock.Quiet)
		// For a moment nodes may not agree about who owns what, and hold on to each other's verdicts.
		r.again.Store(int64(r.cfg.Clock.Now().Add(clock.Quiet)))
	}
	until := r.cfg.Clock.Now().Add(clock.Standstill + clock.Quiet)
	for _, l := range ask {
		l.exchange(until, false)
	}
}

// nearer orders links: those to nodes that answer come first, and each node begins with another one.
func (r *Replicator) nearer(a, b *link) int {
	rank := func(l *link) int {
		switch {
		case l.peer.Doubted:
			return 2
		case l.peer.ID < r.cfg.Self:
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.peer.ID, b.peer.ID))
}

// Exchange has all other nodes tell what they know, as if this one had just started.
func (r *Replicator) Exchange() {
	r.mu.Lock()
	all := slices.Collect(maps.Values(r.links))
	r.mu.Unlock()
	until := r.cfg.Clock.Now().Add(clock.Standstill + clock.Quiet)
	for _, l := range all {
		l.exchange(until, false)
	}
}

// Postpone has this node judge no silence for a while.
func (r *Replicator) Postpone(d time.Duration) {
	until := int64(r.cfg.Clock.Now().Add(d))
	for {
		old := r.quiet.Load()
		if old >= until || r.quiet.CompareAndSwap(old, until) {
			return
		}
	}
}

// exchanged takes note that a node has told what it knows. awaited: this node has judged no silence
// before.
func (r *Replicator) exchanged(awaited bool) {
	if awaited {
		r.Postpone(clock.Quiet) // heartbeats that were handed over may still be on their way
	}
	r.onExchanged()
}

// Settled reports whether this node knows what the others do. Only then it may judge silence.
func (r *Replicator) Settled() bool {
	now := r.cfg.Clock.Now()
	return int64(now) >= r.quiet.Load() && !r.exchanging(now)
}

// exchanging reports whether this node is learning what others know.
func (r *Replicator) exchanging(now naming.Instant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if l.learning(now) {
			return true
		}
	}
	return false
}

// Told reports whether a node has told all that it knew when this one asked it.
func (r *Replicator) Told(id string) bool {
	l := r.link(id)
	return l != nil && l.told()
}

// Idle reports whether all other nodes have merged everything.
func (r *Replicator) Idle() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if !l.peer.Doubted && !l.idle() {
			return false
		}
	}
	return true
}

func (r *Replicator) link(id string) *link {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.links[id]
}

// Receive takes what comes to [InboxReplica] and [InboxMerged]. It is called for one message at a time
// of each.
func (r *Replicator) Receive(from string, message proto.Message) {
	l := r.link(from)
	switch m := message.(type) {
	case *actorpb.Changes:
		r.cfg.Time.Observe(m.Time)
		newer := r.merge(from, m.Services, m.Sure, false)
		if l != nil {
			l.acknowledge(m, newer)
		} else {
			r.acknowledge(from, receipt{m.Process, m.From, m.To}, newer)
		}
	case *actorpb.Merged:
		r.cfg.Time.Observe(m.Time)
		r.merge(from, m.Services, false, true)
		if l != nil && m.Process == r.process {
			l.acknowledged(m)
		}
	case *actorpb.Digest:
		r.cfg.Time.Observe(m.Time)
		if l != nil { // else it asks again: what changes after the answer must reach it
			l.takeDigest(m)
		}
	case *actorpb.Known:
		r.cfg.Time.Observe(m.Time)
		if newer := r.merge(from, m.Services, m.Sure, true); len(newer) > 0 {
			// Not to the inbox of acknowledgements: this may be much.
			r.cfg.Send(from, InboxReplica, &actorpb.Merged{Services: newer, Time: r.cfg.Time.Now()})
		}
		if l != nil {
			l.takeKnown(m)
		}
	}
}

// merge merges what a node knows, and returns what this one knows better. sure: the node has learned
// what the others know. asked: they answer something that this node has said. Only then
// the owner repeats its own verdict, for the node must not go on with another; two nodes that both
// believe to be the owner, as a membership changes, would repeat theirs for ever.
func (r *Replicator) merge(from string, services [][]byte, sure, asked bool) (newer [][]byte) {
	now := r.cfg.Clock.Now()
	exchanging := r.exchanging(now)
	var unread error // the last one
	for _, s := range services {
		key, all, err := actorpb.DecodeService(s, now)
		if err != nil {
			unread = fmt.Errorf("service %s: %w", key, err)
			continue
		}
		owner := r.cfg.Owner(key.Partition())
		source := replica.FromReplica
		switch {
		case owner == r.cfg.Self && !asked:
		case owner == r.cfg.Self && exchanging:
			source = replica.AtNewOwner
		case owner == r.cfg.Self:
			source = replica.AtOwner
		case owner == from && sure:
			source = replica.FromOwner
		case owner == from:
			source = replica.FromNewOwner
		}
		merged := r.cfg.Views.Merge(key, all, source, r.cfg.Time.Date)
		if len(merged.Taken) > 0 && owner == r.cfg.Self {
			r.Publish(key, merged.Taken, false, "")
			r.cfg.Changed(key)
		}
		if merged.Open && owner == from {
			r.again.CompareAndSwap(0, int64(now.Add(clock.Quiet)))
		}
		if len(merged.Newer) > 0 {
			newer = append(newer, actorpb.EncodeService(key, merged.Newer, now))
		}
	}
	if unread != nil {
		r.cfg.Logger.Error("not all that a node says of its services can be read: this node may list other instances than that one", "node", from, "err", unread)
	}
	return newer
}

// Run looks after the links until ctx ends, and ends them.
func (r *Replicator) Run(ctx context.Context) {
	t := time.NewTicker(clock.MergedPause)
	defer t.Stop()
	compared := time.Now()
	for {
		select {
		case now := <-t.C:
			r.feed.sweep()
			r.acknowledgeAll()
			r.listen()
			again := r.again.Load()
			soon := again != 0 && int64(r.cfg.Clock.Now()) >= again && r.again.CompareAndSwap(again, 0)
			if soon || now.Sub(compared) > compareEvery {
				compared = now
				r.compare(soon)
			}
		case <-ctx.Done():
			r.mu.Lock()
			r.stopped = true
			r.mu.Unlock()
			r.Follow(nil, false)
			r.wg.Wait()
			return
		}
	}
}

// compareEvery is how often this node compares what it holds with one of the others.
const compareEvery = 5 * time.Second

// compare begins an exchange with all other nodes, or one of them.
func (r *Replicator) compare(all bool) {
	r.mu.Lock()
	var links []*link
	for _, l := range r.links {
		if !l.peer.Doubted {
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

// Awaiting notes that a command waits for a node. Its silence then counts from now, and not from the
// next regular ping.
func (r *Replicator) Awaiting(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.links[id]; l != nil {
		l.awaited = true
	}
}

// listen finds the nodes that do not answer any more, and those that do again.
func (r *Replicator) listen() {
	if r.cfg.Silent == nil {
		return
	}
	now := r.cfg.Clock.Now()
	news := map[string]bool{}
	r.mu.Lock()
	for id, l := range r.links {
		if l.awaited {
			l.awaited = false
			l.ping.Send()
		}
		if silent := l.silent(now); silent != l.reported {
			l.reported = silent
			news[id] = silent
		}
	}
	r.mu.Unlock()
	for id, silent := range news {
		r.cfg.Silent(id, silent)
	}
}
