package notify

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"nactor/internal/configs"
	"nactor/internal/sys/wake"
)

// Config configures a [Notifier].
type Config struct {
	// Nodes returns the Java nodes as ip:port or URLs, and is polled. A new node is notified of recent
	// changes; one that has left is dropped.
	Nodes  func() []string
	Header http.Header // added to each request, e.g. the server identity; may be nil
	Logger *slog.Logger
	// ContextPath is that of the Java nodes. The default is /nacos.
	ContextPath string
	// MaxPending limits the notifications queued for an unresponsive node. The default is 10,000.
	MaxPending int
}

// Notifier notifies Java nodes of config changes, retrying until they acknowledge. It is safe for
// concurrent use.
type Notifier struct {
	cfg    Config
	client http.Client

	mu     sync.Mutex
	nodes  map[string]*node
	recent map[configs.Name]time.Time // time of each recent change
}

// New returns a notifier. Nothing is sent until [Notifier.Run] is called.
func New(cfg Config) *Notifier {
	if cfg.MaxPending == 0 {
		cfg.MaxPending = 10_000
	}
	direct := &http.Transport{IdleConnTimeout: 30 * time.Second} // a proxy must not see the server identity
	return &Notifier{
		cfg: cfg, client: http.Client{Transport: direct, Timeout: requestTimeout},
		nodes: map[string]*node{}, recent: map[configs.Name]time.Time{},
	}
}

const (
	requestTimeout  = 8 * time.Second // as between Java nodes
	refreshInterval = 2 * time.Second
	flushTimeout    = 3 * time.Second
	minBackoff      = 500 * time.Millisecond
	maxBackoff      = 30 * time.Second

	// replayWindow is how far back changes are replayed to a newly found node. A Java node reads
	// all configs early in its startup, which may have begun that long ago.
	replayWindow = 10 * time.Minute
)

const missedChanges = "a Java node is unresponsive and has missed config changes: restart it, or it will serve stale configs"

// node is a Java node with its pending notifications.
type node struct {
	address string
	wake    wake.Signal
	stop    context.CancelFunc

	mu         sync.Mutex
	pending    map[configs.Name]time.Time
	overflowed bool // notifications have been dropped
}

// Changed queues notifications for configs that were written or deleted. It does not block.
func (n *Notifier) Changed(names ...configs.Name) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range names {
		c := change{name, time.Now()}
		if _, known := n.recent[name]; known || len(n.recent) < n.cfg.MaxPending {
			n.recent[name] = c.at
		}
		for _, to := range n.nodes {
			if to.add(n.cfg.MaxPending, c) {
				n.cfg.Logger.Warn(missedChanges, "node", to.address)
			}
		}
	}
}

// add queues a notification, and reports whether the queue has overflowed for the first time.
func (t *node) add(limit int, c change) (full bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at, queued := t.pending[c.Name]; !queued && len(t.pending) >= limit {
		full, t.overflowed = !t.overflowed, true
	} else if c.at.After(at) {
		t.pending[c.Name] = c.at
	}
	t.wake.Send()
	return full
}

// Run sends notifications until ctx is done, and then flushes those that are pending.
func (n *Notifier) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer n.client.CloseIdleConnections()
	defer n.flush(context.WithoutCancel(ctx))
	defer wg.Wait()
	t := time.NewTicker(refreshInterval)
	defer t.Stop()
	for {
		n.refreshNodes(ctx, &wg)
		select {
		case <-t.C:
		case <-ctx.Done():
			n.refreshNodes(ctx, &wg) // a new node lacks the recent changes
			return
		}
	}
}

// flush makes a last attempt to send the pending notifications. No other node will send them, and Java
// rereads its database only every six hours.
func (n *Notifier) flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	n.mu.Lock()
	nodes := maps.Clone(n.nodes)
	n.mu.Unlock()
	var wg sync.WaitGroup
	for _, t := range nodes {
		wg.Go(func() {
			s := n.newSender(t.address)
			defer s.close()
			for c, ok := t.take(); ok; c, ok = t.take() {
				if err := s.send(ctx, c); err != nil {
					n.cfg.Logger.Warn(missedChanges, "node", t.address, "err", err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// refreshNodes starts a sender for each new node and stops those of nodes that have left.
func (n *Notifier) refreshNodes(ctx context.Context, wg *sync.WaitGroup) {
	current := map[string]bool{}
	for _, address := range n.cfg.Nodes() {
		current[address] = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.recent, func(_ configs.Name, at time.Time) bool { return time.Since(at) > replayWindow })
	for address, t := range n.nodes {
		if !current[address] {
			t.stop()
			delete(n.nodes, address)
		}
	}
	for address := range current {
		if n.nodes[address] == nil {
			t := &node{address: address, wake: wake.New(), pending: maps.Clone(n.recent)}
			n.nodes[address] = t
			var nodeCtx context.Context
			nodeCtx, t.stop = context.WithCancel(ctx)
			wg.Go(func() { n.serve(nodeCtx, t) })
		}
	}
}

// serve sends one node's notifications in sequence, retrying with exponential backoff.
func (n *Notifier) serve(ctx context.Context, t *node) {
	s := n.newSender(t.address)
	defer s.close()
	backoff := minBackoff
	for {
		c, ok := t.take()
		if !ok {
			select {
			case <-t.wake:
				continue
			case <-ctx.Done():
				return
			}
		}
		err := s.send(ctx, c)
		if err == nil {
			backoff = minBackoff
			continue
		}
		t.add(n.cfg.MaxPending, c)
		if ctx.Err() != nil {
			return
		}
		if backoff == minBackoff {
			n.cfg.Logger.Info("cannot notify a Java node of config changes; retrying", "node", t.address, "err", err)
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return
		}
		backoff = min(2*backoff, maxBackoff)
	}
}

// take removes and returns a pending notification.
func (t *node) take() (c change, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, at := range t.pending {
		delete(t.pending, name)
		return change{name, at}, true
	}
	t.overflowed = false
	return c, false
}
