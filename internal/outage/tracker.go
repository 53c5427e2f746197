package outage

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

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
	report  atomic.Pointer[report] // nil while this node is not ready
	synced  atomic.Bool            // it has had another node's report since it became ready
	unsaved wake.Signal

	peers map[string]*peer // by address; used only by Run

	mu      sync.Mutex // held while a round computes
	losses  map[naming.Key]*loss
	queries map[naming.Key]map[client]time.Time // the latest of each client; they outlast a brief recovery
}

// New returns a tracker. Connect the methods in inputs.go, and call [Tracker.Run].
func New(cfg Config) *Tracker {
	cfg.MaxLosses = cmp.Or(cfg.MaxLosses, MaxLosses)
	t := &Tracker{
		cfg: cfg, inbox: inbox{batch: cfg.MaxLosses, due: wake.New()}, unsaved: wake.New(), peers: map[string]*peer{},
		losses: map[naming.Key]*loss{}, queries: map[naming.Key]map[client]time.Time{},
	}
	t.status.Store(&Status{})
	return t
}

// Status returns the result of the latest round. t may be nil.
func (t *Tracker) Status() *Status {
	if t == nil {
		return &Status{}
	}
	return t.status.Load()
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
	status := &Status{Outages: map[naming.Key]*Outage{}, Conditions: t.cfg.Conditions()}
	reports := t.receive(responses, status, now)

	t.mu.Lock()
	changes, queries := t.inbox.take()
	for _, change := range changes {
		change(now)
	}
	if rejoins && slices.ContainsFunc(reports, func(p *peer) bool { return p.synced }) {
		t.forgetOutdated(reports)
	}
	for _, p := range reports {
		t.adopt(p.records, now)
	}
	t.noteQueries(queries, now)
	own := t.update(status, now)
	t.mu.Unlock()
	t.synced.Store(ready && (!rejoins || len(reports) > 0))

	slices.SortFunc(status.Services, func(a, b naming.Key) int {
		return cmp.Or(status.Outages[b].Since.Compare(status.Outages[a].Since), a.Compare(b))
	})
	t.status.Store(status)
	t.publish(own, ready)
	t.gone.expire(now)
	t.heard.expire(now)
	t.named.expire(now)
	return time.Since(now)
}

// begin replaces what is known about an earlier loss of a service.
func (t *Tracker) begin(key naming.Key, at, now time.Time) *loss {
	l := &loss{record: record{Service: key, Outage: Outage{Since: at}}, seen: at, touched: now}
	t.losses[key] = l
	return l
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
		} else if !occupied {
			delete(t.losses, l.Service)
		}
	}
}

func (t *Tracker) adopt(records map[naming.Key]*record, now time.Time) {
	for key, r := range records {
		l := t.losses[key]
		if l == nil {
			l = t.begin(key, time.Time{}, now)
		}
		l.merge(r, now)
		if l.seen.IsZero() {
			l.seen = l.Since
		}
	}
}

// update ends the losses that are over, finds the configs and consumers of the others, and adds the
// outages to status. It returns the records of this node's report.
func (t *Tracker) update(status *Status, now time.Time) (own []record) {
	limit := detailLimit(len(t.status.Load().Services))
	for key, l := range t.losses {
		switch available, occupied := t.state(key); {
		case available, !occupied && now.Sub(l.touched) > keepTime:
			delete(t.losses, l.Service)
			continue
		case occupied && l.Deleted: // it exists again
			l = t.begin(key, now.UTC(), now)
		}
		if now.Sub(l.seen) < spreadTime { // until the owner's hosts have arrived
			l.addConfigs(t.changesBefore(l))
		}
		var local []Consumer
		more := false
		l.Consumers, l.MoreConsumers = nil, false
		if !l.Deleted {
			local = l.consumersAmong(t.cfg.Subscribers(key))
			for c := range t.queries[key] {
				if !l.isProvider(c) {
					local = append(local, c.Consumer)
				}
			}
			local, more = selectConsumers(local, min(limit, maxConsumers))
			remote, moreRemote := t.remoteConsumers(l)
			l.Consumers, l.MoreConsumers = selectConsumers(append(remote, local...), maxConsumers)
			l.MoreConsumers = l.MoreConsumers || more || moreRemote
		}
		if len(l.Consumers) > 0 {
			l.touched = now
			status.Services, status.Outages[key] = append(status.Services, key), new(l.Outage)
		}
		if now.Sub(l.touched) < spreadTime {
			r := l.record
			r.Consumers, r.MoreConsumers = local, more
			own = append(own, r)
		}
	}
	t.evict()
	return own
}

// noteQueries forgets the old queries, and keeps those of the new ones that are for a lost service.
func (t *Tracker) noteQueries(made map[uint64][]client, now time.Time) {
	total := 0
	for key, kept := range t.queries {
		maps.DeleteFunc(kept, func(_ client, at time.Time) bool { return now.Sub(at) > queryTTL })
		if total += len(kept); len(kept) == 0 {
			delete(t.queries, key)
		}
	}
	for key := range t.losses {
		for _, c := range made[key.Hash()] {
			kept := t.queries[key]
			_, known := kept[c]
			switch {
			case known:
				kept[c] = now
			case kept == nil: // the first makes it an outage
				t.queries[key], total = map[client]time.Time{c: now}, total+1
			case len(kept) < maxServiceQueries && total < maxQueries:
				kept[c], total = now, total+1
			}
		}
	}
}

// evict removes the losses beyond the limit that have been without a consumer for longest.
func (t *Tracker) evict() {
	if len(t.losses) <= t.cfg.MaxLosses {
		return
	}
	all := slices.SortedFunc(maps.Values(t.losses), func(a, b *loss) int {
		return cmp.Or(b.touched.Compare(a.touched), cmp.Compare(len(b.Consumers), len(a.Consumers)), a.Service.Compare(b.Service))
	})
	for _, l := range all[t.cfg.MaxLosses:] {
		delete(t.losses, l.Service)
	}
}
