package notify

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/wake"
)

// Config is what a [Notifier] needs.
type Config struct {
	// Nodes returns the Java nodes as ip:port. It is asked again and again. Those that come are told of what
	// has changed lately, those that go are forgotten.
	Nodes  func() []string
	Header http.Header // of each call, such as the identity that servers show each other; may be nil
	Logger *slog.Logger
	// MaxPending bounds what a node that does not answer is still to be told; 0: 10,000 texts.
	MaxPending int
}

// Notifier tells Java nodes of changes until they have understood. Safe for concurrent use.
type Notifier struct {
	cfg    Config
	client http.Client

	mu     sync.Mutex
	nodes  map[string]*node
	recent map[configs.Name]time.Time // when each has changed
}

// New returns a notifier. [Notifier.Run] has to run for anybody to be told.
func New(cfg Config) *Notifier {
	if cfg.MaxPending == 0 {
		cfg.MaxPending = 10_000
	}
	return &Notifier{cfg: cfg, client: http.Client{Timeout: callTime}, nodes: map[string]*node{}, recent: map[configs.Name]time.Time{}}
}

const (
	callTime  = 8 * time.Second // as Java nodes give each other
	lookEvery = 2 * time.Second
	firstWait = 500 * time.Millisecond // after a failure
	longWait  = 30 * time.Second

	// lately is for how long a Java node may have been starting when it is found. It reads everything at the
	// beginning of that.
	lately = 10 * time.Minute
)

// node is a Java node, and what it is still to be told.
type node struct {
	address string
	wake    wake.Signal
	stop    context.CancelFunc

	mu      sync.Mutex
	pending map[configs.Name]struct{}
	lost    bool // there was more than it could be told
}

// Changed takes down texts that have changed: written or removed, that makes no difference. It returns at once.
func (n *Notifier) Changed(names ...configs.Name) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range names {
		if _, known := n.recent[name]; known || len(n.recent) < n.cfg.MaxPending {
			n.recent[name] = time.Now()
		}
	}
	for _, to := range n.nodes {
		if to.add(n.cfg.MaxPending, names) {
			n.cfg.Logger.Warn("a Java node does not answer and misses changes of configurations: restart it, or some stay old there", "node", to.address)
		}
	}
}

// add reports whether there is too much for the first time.
func (t *node) add(most int, names []configs.Name) (full bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range names {
		if _, there := t.pending[name]; !there && len(t.pending) >= most {
			full, t.lost = !t.lost, true
			break
		}
		t.pending[name] = struct{}{}
	}
	t.wake.Send()
	return full
}

// Run tells the nodes, until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for {
		n.follow(ctx, &wg)
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// follow makes the nodes that are told those that are there.
func (n *Notifier) follow(ctx context.Context, wg *sync.WaitGroup) {
	here := map[string]bool{}
	for _, address := range n.cfg.Nodes() {
		here[address] = true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.recent, func(_ configs.Name, at time.Time) bool { return time.Since(at) > lately })
	for address, t := range n.nodes {
		if !here[address] {
			t.stop()
			delete(n.nodes, address)
		}
	}
	for address := range here {
		if n.nodes[address] == nil {
			t := &node{address: address, wake: wake.New(), pending: map[configs.Name]struct{}{}}
			n.nodes[address] = t
			t.add(n.cfg.MaxPending, slices.Collect(maps.Keys(n.recent)))
			var running context.Context
			running, t.stop = context.WithCancel(ctx)
			wg.Go(func() { n.serve(running, t) })
		}
	}
}

// serve tells one node, one change after the other.
func (n *Notifier) serve(ctx context.Context, t *node) {
	wait := firstWait
	for {
		name, ok := t.take()
		if !ok {
			select {
			case <-t.wake:
				continue
			case <-ctx.Done():
				return
			}
		}
		err := n.tell(ctx, t.address, name)
		if err == nil {
			wait = firstWait
			continue
		}
		if ctx.Err() != nil {
			return
		}
		if wait == firstWait {
			n.cfg.Logger.Info("a Java node cannot be told of changed configurations yet", "node", t.address, "err", err)
		}
		t.add(n.cfg.MaxPending, []configs.Name{name})
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		wait = min(2*wait, longWait)
	}
}

// take returns a change that the node is to be told now.
func (t *node) take() (name configs.Name, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name = range t.pending {
		delete(t.pending, name)
		return name, true
	}
	t.lost = false
	return name, false
}

// tell has a node read a text again.
func (n *Notifier) tell(ctx context.Context, address string, name configs.Name) error {
	q := url.Values{"dataId": {name.DataID}, "group": {name.Group}}
	if name.Namespace != "" {
		q.Set("tenant", name.Namespace)
	}
	if tag := name.Variant.Tag(); tag != "" {
		q.Set("tag", tag)
	}
	header := http.Header{}
	maps.Copy(header, n.cfg.Header)
	header.Set("lastModified", strconv.FormatInt(time.Now().UnixMilli(), 10))
	if name.Variant == configs.Beta {
		header.Set("isBeta", "true")
	}
	java := nacosclient.New(address, nacosclient.Options{Header: header, HTTP: &n.client})
	_, err := java.Get(ctx, "/v1/cs/communication/dataChange", q)
	return err
}
