package forward_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/clock"
	"nactor/actors/forward"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

var key = naming.Key{Namespace: "n", Group: "g", Name: "s"}

// world is a set of nodes that forward to each other and agree on the owner.
type world struct {
	nodes map[string]*node

	mu      sync.Mutex
	owner   string
	changed chan struct{}
	lose    func(from, to string, message proto.Message) bool // may be nil
	asked   int                                               // number of owner lookups
	after   func(asked int)                                   // called after a lookup, before the node acts on it
}

// node is a node whose fake services record their calls.
type node struct {
	router *forward.Router
	id     string
	w      *world
	clock  clock.Clock
	time   *clock.Cluster
	views  *replica.Views
	stood  bool
	log    log

	mu      sync.Mutex
	done    []service.Request
	heard   []service.Heartbeat
	changed bool   // another node has changed a local service
	moved   bool   // the services are leaving
	after   func() // if set, called between executing commands and responding
}

// log is how far a node has applied the store's log.
type log struct {
	index    atomic.Uint64
	advanced wake.Broadcast
}

func (l *log) Index() uint64 { return l.index.Load() }

func (l *log) AwaitIndex(ctx context.Context, index uint64) error {
	return l.advanced.WaitUntil(ctx, func() bool { return l.Index() >= index })
}

func (l *log) advance(index uint64) {
	l.index.Store(index)
	l.advanced.Notify()
}

func begin(t *testing.T, owner string, ids ...string) *world {
	w := &world{nodes: map[string]*node{}, owner: owner, changed: make(chan struct{})}
	for _, id := range ids {
		n := &node{id: id, w: w, clock: clock.New(), time: clock.NewCluster(id, time.Now())}
		n.views = replica.New(n.clock.Now, nil)
		n.router = forward.NewRouter(forward.Config{
			Self: id, Clock: n.clock, Time: n.time, Views: n.views, Services: n, Owners: w,
			Send: n.send, Log: &n.log, Stalled: func() bool { return n.stood },
		})
		w.nodes[id] = n
		ctx, end := context.WithCancel(context.Background())
		over := make(chan struct{})
		go func() { n.router.Run(ctx); close(over) }()
		t.Cleanup(func() { end(); <-over })
	}
	return w
}

// Owner implements forward.Owners.
func (w *world) Owner(int) string {
	w.mu.Lock()
	w.asked++
	owner, asked, after := w.owner, w.asked, w.after
	w.mu.Unlock()
	if after != nil {
		after(asked)
	}
	return owner
}

// Changed implements forward.Owners.
func (w *world) Changed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

// own makes a node the owner of the services.
func (w *world) own(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owner = id
	close(w.changed)
	w.changed = make(chan struct{})
}

func (n *node) send(to, inbox string, message proto.Message) {
	w := n.w
	w.mu.Lock()
	lost := w.lose != nil && w.lose(n.id, to, message)
	w.mu.Unlock()
	if target := w.nodes[to]; target != nil && !lost {
		time.AfterFunc(time.Millisecond, func() { target.router.Receive(n.id, proto.Clone(message)) })
	}
}

// Do implements forward.Services.
func (n *node) Do(_ context.Context, key naming.Key, cmd naming.Command, version naming.Version) (result naming.Result, err error) {
	n.DoAll([]service.Request{{Key: key, Command: cmd, Version: version, Reply: func(r naming.Result, _ []naming.Registration, e error) { result, err = r, e }}})
	return result, err
}

// DoAll implements forward.Services. The sender gets a registration with the reply.
func (n *node) DoAll(all []service.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.after != nil {
		n.after()
	}
	for _, r := range all {
		if n.moved {
			r.Reply(naming.Result{}, nil, service.ErrMoved)
			continue
		}
		n.done = append(n.done, r)
		var changes []naming.Registration
		if c, ok := r.Command.(naming.Register); ok {
			changes = append(changes, naming.Registration{Addr: c.Instance.Addr(), Ephemeral: true, Version: r.Version, HealthTime: r.Version.Time, Instance: c.Instance})
		}
		r.Reply(naming.Result{Known: true}, changes, nil)
	}
}

// Beats implements forward.Services.
func (n *node) Beats(_ naming.Key, heard []service.Heartbeat) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard = append(n.heard, heard...)
}

// Changed implements forward.Services.
func (n *node) Changed(naming.Key) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed = true
}

// lists adds an instance to a node's replica.
func (n *node) lists(in *naming.Instance, health naming.Health) {
	v := n.time.Next()
	r := naming.Registration{Addr: in.Addr(), Ephemeral: true, Version: v, HealthTime: v.Time, Health: health, RemovedAt: n.clock.Now()}
	if health != naming.Expired {
		r.Instance = in
	}
	n.views.Merge(key, []naming.Registration{r}, replica.FromOwner, n.time.Timestamp)
}

func instance() *naming.Instance {
	return &naming.Instance{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
}
