package outage

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Config holds the dependencies of a [Tracker].
type Config struct {
	Logger    *slog.Logger
	File      string
	MaxLosses int // default [MaxLosses]

	Ready       func() bool // the replica is current; it must not read the replica
	View        func(naming.Key) *naming.View
	Subscribers func(naming.Key) []naming.Subscriber // of this node
	Conditions  func() []Condition                   // of this node
	Peers       func() []Peer                        // the other live nodes
}

const (
	// The pause between rounds grows with their cost, so that a mass outage takes little CPU time.
	minPause, maxPause = time.Second, 5 * time.Second
	pauseFactor        = 10

	// A loss without consumers is reported for spreadTime, so that all nodes learn its facts, and
	// kept for keepTime in case a client asks.
	spreadTime = 2 * time.Minute
	keepTime   = 24 * time.Hour

	// MaxLosses is how many services without an available instance a node tracks at most.
	MaxLosses = 20_000

	maxQueries        = 100_000 // consumers that this node knows by their queries
	maxServiceQueries = 100     // of them, for one service
)

// Tracker keeps the outages of the cluster. It is safe for concurrent use.
type Tracker struct {
	cfg   Config
	inbox inbox
	gone  recent[uint64, string]        // the hosts that services have lost, by the hash of the service
	heard recent[string, *ConfigChange] // by the host of a listener
	named recent[uint64, *ConfigChange] // by the hash of a namespace and a name

	status  atomic.Pointer[Status]
	journal *journal
	ready   atomic.Bool // in the latest round; otherwise it has no report
	synced  atomic.Bool // it has had another node's report since it became ready
	unsaved wake.Signal

	onChange atomic.Pointer[func(naming.Key)]

	// Used only by Run.
	peers         map[string]*peer // by address
	dirty         keySet           // the services that this round updates; it visits no others
	lastRound     time.Time
	consumerLimit int // for each record of the report

	mu      sync.Mutex // held while a round computes
	losses  map[naming.Key]*loss
	queries map[naming.Key]map[client]time.Time // the latest of each client; they outlast a brief recovery
	byHash  map[uint64]*loss
	ranking *btree.BTreeG[*rank] // of the losses that a round has updated
}

type keySet map[naming.Key]struct{}

func (s keySet) add(key naming.Key) { s[key] = struct{}{} }

func (s keySet) addAll(keys iter.Seq[naming.Key]) {
	for key := range keys {
		s.add(key)
	}
}

// New returns a tracker. Connect the methods in inputs.go, and call [Tracker.Run].
func New(cfg Config) *Tracker {
	cfg.MaxLosses = cmp.Or(cfg.MaxLosses, MaxLosses)
	t := &Tracker{
		cfg: cfg, inbox: inbox{batch: cfg.MaxLosses, due: wake.New()}, unsaved: wake.New(), peers: map[string]*peer{},
		losses: map[naming.Key]*loss{}, queries: map[naming.Key]map[client]time.Time{},
		byHash: map[uint64]*loss{}, ranking: newRanking(), dirty: keySet{}, journal: newJournal(),
	}
	t.status.Store(&Status{Outages: map[naming.Key]*Outage{}})
	return t
}

// Status returns the result of the latest round. t may be nil.
func (t *Tracker) Status() *Status {
	if t == nil {
		return &Status{}
	}
	return t.status.Load()
}

// Deleted ends the outage of a service before its deletion is acknowledged. The deletion's event takes
// until the next round, and the service would seem to exist meanwhile. t may be nil.
func (t *Tracker) Deleted(key naming.Key) {
	if t == nil {
		return
	}
	t.queueDeletion(key, time.Now().UTC())
	t.mu.Lock() // a round in progress may have seen the instances go
	defer t.mu.Unlock()
	status := *t.Status()
	if status.Outages[key] == nil {
		return
	}
	status.Outages = maps.Clone(status.Outages)
	delete(status.Outages, key)
	status.Services = slices.DeleteFunc(slices.Clone(status.Services), func(k naming.Key) bool { return k == key })
	t.status.Store(&status)
}

// Facts returns what is known about a service without an available instance, whether or not it has
// consumers, or nil.
func (t *Tracker) Facts(key naming.Key) *Outage {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.losses[key]; l != nil && !l.Deleted {
		return new(l.Outage)
	}
	return nil
}

// OnChange sets a callback for each service whose availability or facts may have changed. f must not
// block or read the replica.
func (t *Tracker) OnChange(f func(naming.Key)) { t.onChange.Store(&f) }

func (t *Tracker) notify(key naming.Key) {
	if f := t.onChange.Load(); f != nil {
		(*f)(key)
	}
}

// Run keeps the status and the file up to date until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	t.load()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { t.keepSaved(ctx) })
	for {
		select {
		case <-time.After(min(max(pauseFactor*t.round(ctx), minPause), maxPause)):
		case <-t.inbox.due:
		case <-ctx.Done():
			return
		}
	}
}

// round brings the status up to date, and returns how long it computed.
func (t *Tracker) round(ctx context.Context) time.Duration {
	ready := t.cfg.Ready()
	rejoins := ready && !t.synced.Load()
	responses := t.askPeers(ctx, rejoins)
	now := time.Now()
	status := &Status{Conditions: t.cfg.Conditions()}
	reports := t.receive(responses, status, now)

	t.mu.Lock()
	changes, queries := t.inbox.take()
	for _, change := range changes {
		change(now)
	}
	if rejoins && slices.ContainsFunc(reports, func(p *peer) bool { return p.synced }) {
		t.forgetOutdated(reports)
	}
	t.markDirty(now)
	t.adopt(reports, now)
	t.noteQueries(queries, now)
	for key := range t.dirty {
		t.update(key, now)
	}
	t.evict()
	t.listOutages(status)
	own := t.ownRecords(now)
	t.dirty = keySet{}
	t.lastRound = now
	t.status.Store(status)
	t.mu.Unlock()

	t.publish(own, ready)
	t.synced.Store(ready && (!rejoins || len(reports) > 0))
	for key := range own {
		t.notify(key)
	}
	t.gone.expire(now)
	t.heard.expire(now)
	t.named.expire(now)
	return time.Since(now)
}

// begin replaces what is known about an earlier loss of a service.
func (t *Tracker) begin(key naming.Key, at, now time.Time) *loss {
	t.forget(key)
	l := &loss{record: record{Service: key, Outage: Outage{Since: at}}, seen: at, touched: now}
	t.losses[key] = l
	t.byHash[key.Hash()] = l
	return l
}

// forget removes the loss of a service, if it has one, and marks the service.
func (t *Tracker) forget(key naming.Key) {
	t.dirty.add(key)
	if l := t.losses[key]; l != nil {
		t.ranking.Delete(&l.rank)
		delete(t.byHash, key.Hash())
		delete(t.losses, key)
	}
}

// markDirty marks the services that the replica has changed, and those that time or a limit affects.
func (t *Tracker) markDirty(now time.Time) {
	marked := t.inbox.takeMarked()
	t.dirty.addAll(slices.Values(marked))
	if overflowed := len(marked) == maxQueued; overflowed {
		t.dirty.addAll(maps.Keys(t.losses))
		for _, p := range t.peers {
			t.dirty.addAll(maps.Keys(p.records))
		}
	}
	t.markAged(spreadTime, now)
	t.markAged(keepTime, now)
	outages := t.Status().Services
	if limit := min(detailLimit(len(outages)), maxConsumers); limit != t.consumerLimit {
		t.consumerLimit = limit
		t.dirty.addAll(slices.Values(outages))
	}
}

// state reports whether a service has an available instance, and whether it has any.
func (t *Tracker) state(key naming.Key) (available, occupied bool) {
	v := t.cfg.View(key)
	return v != nil && !v.Unavailable, v != nil && len(v.Instances) > 0
}

// forgetOutdated leaves the facts to the nodes that were ready while this one was not. It may have
// missed a recovery or a deletion.
func (t *Tracker) forgetOutdated(reports []*peer) {
	for key, l := range t.losses {
		known := slices.ContainsFunc(reports, func(p *peer) bool { return p.records[key] != nil })
		if _, occupied := t.state(key); known {
			l.record, l.seen = record{Service: key}, time.Time{}
			t.dirty.add(key)
		} else if !occupied {
			t.forget(key)
		}
	}
}

// adopt merges what the other nodes report about the marked services.
func (t *Tracker) adopt(reports []*peer, now time.Time) {
	crowded := t.crowded(now) // nodes would keep passing each other what they have evicted
	for key := range t.dirty {
		for _, p := range reports {
			l, r := t.losses[key], p.records[key]
			if r == nil {
				continue
			}
			evictable := crowded && len(r.Consumers) == 0
			if l == nil && evictable {
				continue
			}
			if l == nil {
				l = t.begin(key, time.Time{}, now)
			}
			l.merge(r, now)
			if l.seen.IsZero() {
				l.seen = l.Since
			}
		}
	}
}

// update ends the loss of a service if it is over, and otherwise finds its configs and consumers.
func (t *Tracker) update(key naming.Key, now time.Time) {
	l := t.losses[key]
	if l == nil {
		return
	}
	if hadConsumers := l.rank.consumers > 0; hadConsumers {
		l.touched = now
		l.firstHand = true
	}
	switch available, occupied := t.state(key); {
	case available, !occupied && now.Sub(l.touched) >= keepTime:
		t.forget(key)
		return
	case occupied && l.Deleted: // it exists again
		l = t.begin(key, now.UTC(), now)
	}
	if now.Sub(l.seen) < spreadTime { // until the owner's hosts have arrived
		changes := t.changesBefore(l)
		l.firstHand = l.firstHand || len(changes) > 0
		l.addConfigs(changes)
	}
	t.findConsumers(l)
	t.rerank(l)
}

func (t *Tracker) findConsumers(l *loss) {
	var local, remote []Consumer
	moreRemote := false
	if !l.Deleted {
		local = l.consumersAmong(t.cfg.Subscribers(l.Service))
		for c := range t.queries[l.Service] {
			if !l.isProvider(c) {
				local = append(local, c.Consumer)
			}
		}
		remote, moreRemote = t.remoteConsumers(l)
	}
	l.local, l.moreLocal = selectConsumers(local, t.consumerLimit)
	l.Consumers, l.MoreConsumers = selectConsumers(append(remote, l.local...), maxConsumers)
	l.MoreConsumers = l.MoreConsumers || l.moreLocal || moreRemote
}

// listOutages adds the outages to status. It shares those of the last round unless one was marked.
func (t *Tracker) listOutages(status *Status) {
	last := t.Status()
	status.Outages = last.Outages
	status.Services = last.Services
	changed := map[naming.Key]*Outage{}
	for key := range t.dirty {
		if l := t.losses[key]; l != nil && len(l.Consumers) > 0 {
			changed[key] = new(l.Outage)
		} else if last.Outages[key] != nil {
			changed[key] = nil
		}
	}
	if len(changed) == 0 {
		return
	}
	status.Outages = maps.Clone(last.Outages)
	maps.Copy(status.Outages, changed)
	maps.DeleteFunc(status.Outages, func(_ naming.Key, o *Outage) bool { return o == nil })
	status.Services = slices.SortedFunc(maps.Keys(status.Outages), func(a, b naming.Key) int {
		return cmp.Or(status.Outages[b].Since.Compare(status.Outages[a].Since), a.Compare(b))
	})
}

// ownRecords returns what this node reports about each marked service, which may be nil.
func (t *Tracker) ownRecords(now time.Time) map[naming.Key]*record {
	own := make(map[naming.Key]*record, len(t.dirty))
	for key := range t.dirty {
		var r *record
		if l := t.losses[key]; l != nil && l.reported(now) {
			r = new(l.record)
			r.Consumers = l.local
			r.MoreConsumers = l.moreLocal
		}
		own[key] = r
	}
	return own
}

// noteQueries forgets the old queries, and keeps those of the new ones that are for a lost service.
func (t *Tracker) noteQueries(made map[uint64][]client, now time.Time) {
	total := 0
	for key, kept := range t.queries {
		before := len(kept)
		maps.DeleteFunc(kept, func(_ client, at time.Time) bool { return now.Sub(at) > queryTTL })
		if len(kept) < before {
			t.dirty.add(key)
		}
		if total += len(kept); len(kept) == 0 {
			delete(t.queries, key)
		}
	}
	for hash, clients := range made {
		l := t.byHash[hash]
		if l == nil {
			continue
		}
		kept := t.queries[l.Service]
		if kept == nil {
			kept = map[client]time.Time{}
			t.queries[l.Service] = kept
		}
		for _, c := range clients {
			hasRoom := len(kept) == 0 || len(kept) < maxServiceQueries && total < maxQueries // the first makes it an outage
			if _, known := kept[c]; known {
				kept[c] = now
			} else if hasRoom {
				kept[c] = now
				total++
				t.dirty.add(l.Service)
			}
		}
	}
}
