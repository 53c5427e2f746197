package webhook

import (
	"context"
	"encoding/json"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	tracked "nactor/internal/outage"
	"nactor/internal/sys/wake"
)

// Target is an endpoint that gets messages.
type Target struct {
	Name        string // for logs and metrics
	URL, Secret string // never print either
	Format      Format
	Kinds       []Kind   // empty for all
	Namespaces  []string // IDs or names; empty for all
}

// Config holds the settings and dependencies of a [Notifier].
type Config struct {
	Targets    []Target
	Delay      time.Duration // how long a service must be unavailable before that is reported
	ConsoleURL string        // ends in a slash; empty for no links
	Logger     *slog.Logger
	Record     func(events.Event) // must not block

	Namespaces      func() []naming.Namespace // those that were created; must not block
	NamespacesInUse func() []string           // the IDs of those with services or configs

	ID, Addr string // of this node
	Ready    func() bool
	View     func(naming.Key) *naming.View    // is current while Ready
	Outage   func(naming.Key) *tracked.Outage // returns nil if nothing is known
	Peers    func() []string                  // the IDs of the other live nodes that can receive events
	// Pass returns what [Notifier.Receive] returns on another node, or false after a few seconds.
	Pass func(ctx context.Context, node string, batch []byte) bool
}

const (
	passEvery = time.Second
	flushTime = 3 * time.Second // at a stop
	testEvery = 5 * time.Second
)

// Notifier turns the events of a node into messages. It is safe for concurrent use.
type Notifier struct {
	cfg     Config
	client  *http.Client
	senders []*sender

	mu             sync.Mutex
	losses, outbox queue
	dropped        int // since the last batch
	outages        outages
	seen           seenSet
	stopping       bool
	testedAt       time.Time
}

// batch is what a node passes to the others.
type batch struct {
	Losses  []event // not yet to be reported
	Events  []event
	Dropped int
	Taken   bool // an earlier node sends the events
}

// New returns a notifier. Subscribe [Notifier.Observe] to the events, connect [Notifier.Changed],
// and call [Notifier.Run].
func New(cfg Config) *Notifier {
	n := &Notifier{cfg: cfg, client: newClient()}
	n.outages.watched = map[events.Resource]*outage{}
	n.outages.pending = map[events.Resource]*outage{}
	for _, t := range cfg.Targets {
		n.senders = append(n.senders, &sender{Target: t, cfg: &n.cfg, client: n.client, queued: wake.New()})
	}
	return n
}

// Observe takes an event of this node. It does not block.
func (n *Notifier) Observe(e events.Event) {
	q, kind := &n.outbox, Kind(e.Kind)
	switch {
	case e.Availability == events.Lost:
		q, kind = &n.losses, ServiceUnavailable
	case kind == UpgradeSwitched && e.DataModel == "v1":
		kind = UpgradeDowngraded
	case !slices.Contains([]Kind{NodeLost, NodeOverloaded, ConfigPublished, RolloutProposed, RolloutPaused, RolloutRolledBack, UpgradeSwitched}, kind):
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !q.add(eventOf(kind, &e)) {
		n.dropped++
	}
}

// Changed notes that an unavailable service has recovered, or may have new facts. It does not block.
func (n *Notifier) Changed(key naming.Key) { n.outages.changed.add(events.Service(key)) }

// report queues an event. n.mu is held.
func (n *Notifier) report(x event) {
	if !n.outbox.add(x) {
		n.dropped++
	}
}

// Run sends messages until ctx ends, and then for a few seconds what is left.
func (n *Notifier) Run(ctx context.Context) {
	flush, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushTime, cancel) })()
	sending, stopSending := context.WithCancel(flush)
	var wg sync.WaitGroup
	for _, s := range n.senders {
		wg.Go(func() { s.run(sending, flush) })
	}
	wake.Every(ctx, passEvery, func() { n.pass(flush) })
	n.mu.Lock()
	n.stopping = true
	n.mu.Unlock()
	n.pass(flush)
	stopSending()
	wg.Wait()
	n.client.CloseIdleConnections()
}

// pass gives this node's events to all nodes. The first that accepts them sends them.
func (n *Notifier) pass(ctx context.Context) { n.passBatch(ctx, n.nextBatch()) }

func (n *Notifier) passBatch(ctx context.Context, b batch) {
	if len(b.Losses)+len(b.Events)+b.Dropped == 0 {
		return
	}
	nodes := append(n.cfg.Peers(), n.cfg.ID)
	slices.Sort(nodes)
	for _, node := range nodes {
		if node == n.cfg.ID {
			n.accept(b)
			b.Taken = true
			continue
		}
		encoded, _ := json.Marshal(b) // cannot fail for strings, numbers and current times
		accepted := n.cfg.Pass(ctx, node, encoded)
		b.Taken = b.Taken || accepted
	}
}

func (n *Notifier) nextBatch() batch {
	ready := n.cfg.Ready()
	n.mu.Lock()
	defer n.mu.Unlock()
	if ready {
		n.outages.check(time.Now(), n.cfg.Delay, n.available, n.refresh, n.report)
	}
	b := batch{Losses: n.losses.take(math.MaxInt), Events: n.outbox.take(math.MaxInt), Dropped: n.dropped}
	n.dropped = 0
	return b
}

func (n *Notifier) available(r events.Resource) bool {
	v := n.cfg.View(naming.Key{Namespace: r.Namespace, Group: r.Group, Name: r.Service})
	return v != nil && slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return in.Healthy && in.Enabled })
}

// Receive takes the events of another node, and reports whether it has accepted them.
func (n *Notifier) Receive(encoded []byte) bool {
	var b batch
	if json.Unmarshal(encoded, &b) != nil {
		return false
	}
	// A starting node may not know the namespaces yet. It watches the outages, but leaves the sending to the next.
	canFilter := n.cfg.Ready() || len(n.Warnings()) == 0
	b.Taken = b.Taken || !canFilter
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.stopping {
		n.acceptLocked(b)
	}
	return !n.stopping && canFilter
}

func (n *Notifier) accept(b batch) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.acceptLocked(b)
}

func (n *Notifier) acceptLocked(b batch) {
	now := time.Now()
	for _, loss := range b.Losses {
		watched := n.outages.begin(loss, now.Add(n.cfg.Delay), n.report)
		if !watched && !b.Taken {
			b.Dropped++
		}
	}
	var fresh []event
	for _, x := range b.Events {
		n.outages.endIfRecovery(x, now.Add(n.cfg.Delay))
		if !n.seen.add(x, now) {
			continue
		}
		if x.Kind == NodeLost { // so that a target does not take the next loss for a duplicate
			x.ID = x.ID.And(uint64(x.Time.UnixMicro()))
		}
		fresh = append(fresh, x)
	}
	if b.Taken {
		return
	}
	created := n.cfg.Namespaces()
	n.annotate(fresh, created)
	for _, s := range n.senders {
		s.enqueue(s.selected(fresh, created), b.Dropped)
	}
}

// annotate adds the names of their namespaces, and links, to events.
func (n *Notifier) annotate(list []event, created []naming.Namespace) {
	names := map[string]string{}
	for _, ns := range created {
		names[ns.ID] = ns.Name
	}
	for i := range list {
		e := &list[i]
		e.NamespaceName, e.URL = names[e.Namespace], linkTo(n.cfg.ConsoleURL, e.Kind, e.Resource)
	}
}

// TestResult is the outcome of a test message.
type TestResult struct {
	Target  string `json:"target"`
	Format  Format `json:"format"`
	Error   string `json:"error,omitempty"`
	Warning string `json:"warning,omitempty"` // as in [Notifier.Warnings]
}

// Test sends a test message from this node to each target, without retries. A nil Notifier has no targets.
func (n *Notifier) Test(ctx context.Context) ([]TestResult, error) {
	if n == nil {
		return []TestResult{}, nil
	}
	if !n.admitTest() {
		return nil, errdefs.Unavailable("a test message was just sent: wait %v, because providers block frequent senders", testEvery)
	}
	now := time.Now().UTC()
	list := []event{{ID: events.Identify(n.cfg.Addr, now.String()), Time: now, Kind: test}}
	n.annotate(list, nil)
	results := make([]TestResult, len(n.senders))
	var wg sync.WaitGroup
	for i, s := range n.senders {
		wg.Go(func() {
			results[i] = TestResult{Target: s.Name, Format: s.Format, Warning: n.warning(&s.Target)}
			if f := post(ctx, n.client, &s.Target, newMessage(&n.cfg, list)); f != nil {
				results[i].Error = f.reason
			}
		})
	}
	wg.Wait()
	return results, nil
}

func (n *Notifier) admitTest() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.testedAt) < testEvery {
		return false
	}
	n.testedAt = time.Now()
	return true
}

// Stats holds the counters of a target on this node, since startup.
type Stats struct {
	Sent, Failed uint64 // requests
	Dropped      uint64 // events
	Queued       int    // events that wait now
}

// Stats returns the counters of the target with an index in [Config].Targets.
func (n *Notifier) Stats(target int) Stats {
	s := n.senders[target]
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.Queued = len(s.queue.events) + s.inFlight
	for _, p := range s.retries {
		stats.Queued += len(p.events)
	}
	return stats
}
