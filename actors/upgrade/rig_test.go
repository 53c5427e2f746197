package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"

	"nactor/actors/clock"
	"nactor/actors/service"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

const (
	v1x = "1.4.2"
	v2x = "2.0.4"
)

// rig is a cluster whose nodes run only the upgrade.
type rig struct {
	t  *testing.T
	mu sync.Mutex

	names        []string // the first live one hosts the coordinator
	nodes        map[string]*testNode
	starts       int
	version      uint64 // of the document
	value        []byte
	history      []switchover.State
	consent      document.Latest[[]byte]
	twins        atomic.Pointer[[]naming.Twins] // of the registry
	unconfirmed  int                            // the next n writes are applied but not confirmed
	fail         int                            // the next n writes are rejected
	rivals       map[string][]byte              // by document; see outrun
	fresh        bool                           // a new cluster, without services
	blockers     atomic.Pointer[[]string]       // the blockers of all nodes
	onFaultPoint func(n *testNode, at string)   // if set, called at each fault point
}

// inRig runs a script with a cluster in virtual time.
func inRig(t *testing.T, script func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, names: []string{"a", "b", "c"}, nodes: map[string]*testNode{}, rivals: map[string][]byte{}}
		r.blockers.Store(new([]string))
		r.twins.Store(new([]naming.Twins))
		defer func() {
			for _, name := range r.names {
				if r.node(name) != nil {
					r.kill(name)
				}
			}
			time.Sleep(time.Minute) // let pending timeouts expire
		}()
		script(t, r)
	})
}

// testNode is one run of a node.
type testNode struct {
	*Upgrade
	r       *rig
	name    string
	version string
	process string
	system  *actor.ActorSystem
	dead    atomic.Bool
	behind  atomic.Bool // the store does not deliver decisions to it
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	lines   []string
	attrs   []string // the values in all lines
	pid     *actor.PID
	ready   *bool
	watch   func(string, []byte, uint64)
	layouts []naming.Layout
	differs []switchover.Differing
}

// start starts a node.
func (r *rig) start(name, version string, prepare ...func(*testNode)) *testNode {
	r.t.Helper()
	r.mu.Lock()
	r.starts++
	n := &testNode{r: r, name: name, version: version, process: fmt.Sprint(name, r.starts)}
	r.mu.Unlock()
	for _, f := range prepare {
		f(n)
	}
	n.system = actor.NewActorSystemWithConfig(actor.Configure(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }),
	))
	n.Upgrade = New(&Decision{})
	r.mu.Lock()
	r.nodes[name] = n
	r.mu.Unlock()
	n.Configure(Config{
		Logger: slog.New(n), Clock: clock.New(), Self: name, Process: n.process, Version: version, Rules: switchover.DefaultRules(),
		Store: n, Services: n, Peers: n, Placement: n, Topology: r.topology, Blockers: func() []string { return slices.Clone(*r.blockers.Load()) },
		Announce:   func(ready *bool, _ bool) { n.mu.Lock(); defer n.mu.Unlock(); n.ready = ready },
		Standing:   func() switchover.Standing { return inSync },
		FaultPoint: n.faultPoint, Installation: switchover.Installation{Home: "/opt/" + name, Scripts: name == "c"},
	})
	if err := n.Start(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.running.Go(func() { n.Run(ctx) })
	return n
}

// kill stops a node.
func (r *rig) kill(name string) {
	n := r.node(name)
	n.dead.Store(true)
	if n.cancel == nil {
		return
	}
	n.cancel()
	n.cancel = nil
	n.running.Wait()
	n.mu.Lock()
	pid := n.pid
	n.pid = nil
	n.mu.Unlock()
	if pid != nil {
		n.system.Root.Stop(pid)
	}
	n.system.Shutdown()
}

func (r *rig) node(name string) *testNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.nodes[name]
}

// all returns the live nodes.
func (r *rig) all() []*testNode {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []*testNode
	for _, name := range r.names {
		if n := r.nodes[name]; n != nil && !n.dead.Load() {
			out = append(out, n)
		}
	}
	return out
}

// topology returns all nodes, including those that are down.
func (r *rig) topology() *Topology {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := &Topology{}
	for _, name := range r.names {
		n := r.nodes[name]
		if n == nil {
			continue
		}
		up := !n.dead.Load()
		if up && t.Owner == "" {
			t.Owner = name
		}
		n.mu.Lock()
		t.Members = append(t.Members, Member{Ready: n.ready, Member: switchover.Member{
			ID: name, Address: name, Process: n.process, Version: n.version, Status: map[bool]string{true: "alive", false: "failed"}[up], Up: up,
		}})
		n.mu.Unlock()
	}
	return t
}

// decided returns the decisions in the order in which they were written.
func (r *rig) decided() []switchover.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.history)
}

// until waits until cond holds.
func (r *rig) until(limit time.Duration, what string, cond func() bool) {
	r.t.Helper()
	for started := time.Now(); !cond(); time.Sleep(10 * time.Millisecond) {
		if time.Since(started) > limit {
			for _, n := range r.all() {
				r.t.Logf("%s:\n  %s", n.name, strings.Join(n.log(), "\n  "))
			}
			r.t.Fatalf("%s: not within %v", what, limit)
		}
	}
}

// awaitDecision waits until all live nodes have applied a decision.
func (r *rig) awaitDecision(limit time.Duration, epoch uint64, mode switchover.Mode) {
	r.t.Helper()
	r.until(limit, fmt.Sprintf("all nodes apply %v of epoch %d", mode, epoch), func() bool {
		return !slices.ContainsFunc(r.all(), func(n *testNode) bool { return n.Applied().Epoch != epoch || n.Applied().Mode != mode })
	})
}

// log returns what the node has written to its log.
func (n *testNode) log() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.lines)
}

// missingLine returns the first of lines that does not appear in the log in order, or "" if all do.
func (n *testNode) missingLine(lines ...string) string {
	log := n.log()
	for _, line := range lines {
		i := slices.Index(log, line)
		if i < 0 {
			return line
		}
		log = log[i+1:]
	}
	return ""
}

// Enabled implements slog.Handler.
func (n *testNode) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (n *testNode) Handle(_ context.Context, r slog.Record) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, r.Message)
	r.Attrs(func(a slog.Attr) bool {
		n.attrs = append(n.attrs, a.Value.String())
		return true
	})
	return nil
}

// WithAttrs implements slog.Handler.
func (n *testNode) WithAttrs([]slog.Attr) slog.Handler { return n }

// WithGroup implements slog.Handler.
func (n *testNode) WithGroup(string) slog.Handler { return n }

func (n *testNode) faultPoint(point string) {
	n.r.mu.Lock()
	onFaultPoint := n.r.onFaultPoint
	n.r.mu.Unlock()
	if onFaultPoint != nil && !n.dead.Load() {
		onFaultPoint(n, point)
	}
}

// Send implements actors.Peers.
func (n *testNode) Send(to, inbox string, message proto.Message) {
	time.AfterFunc(time.Millisecond, func() {
		if target := n.r.node(to); !n.dead.Load() && target != nil && !target.dead.Load() {
			target.Inboxes()[inbox](n.name, proto.Clone(message))
		}
	})
}

// Protocol implements actors.Peers.

// System implements upgrade.Placement.
func (n *testNode) System() *actor.ActorSystem { return n.system }

// Activate implements upgrade.Placement.
func (n *testNode) Activate(kind, identity string) *actor.PID {
	owner := n.r.topology().Owner
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.pid == nil && owner == n.name && !n.dead.Load() {
		n.pid = n.system.Root.SpawnPrefix(n.Kinds()[0].Props, kind+":"+identity)
	}
	return n.pid
}

// Retire implements upgrade.Placement.
func (n *testNode) Retire(_, _ string, pid *actor.PID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if pid.Equal(n.pid) {
		n.pid = nil
	}
}

// coordinates reports whether the coordinator runs on this node.
func (n *testNode) coordinates() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pid != nil
}

// Document implements Store.
func (n *testNode) Document(name string) ([]byte, uint64, error) {
	if name == ConsentDocument {
		value, version := n.r.consent.Load()
		return value, version, nil
	}
	n.r.mu.Lock()
	defer n.r.mu.Unlock()
	return n.r.value, n.r.version, nil
}

// OnDocument implements Store.
func (n *testNode) OnDocument(f func(string, []byte, uint64)) { n.watch = f }

// PutDocument implements Store.
func (n *testNode) PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error) {
	if n.dead.Load() {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	n.r.mu.Lock()
	rival := n.r.rivals[name]
	delete(n.r.rivals, name)
	n.r.mu.Unlock()
	if rival != nil {
		if _, err := n.PutDocument(ctx, name, version, rival); err != nil {
			n.r.t.Errorf("the rival's write: %v", err)
		}
	}
	if name == ConsentDocument {
		if !n.r.consent.Update(value, version+1) {
			return 0, document.ErrConflict
		}
		return version + 1, nil
	}
	n.r.mu.Lock()
	if n.r.fail > 0 {
		n.r.fail--
		n.r.mu.Unlock()
		return 0, errdefs.Unavailable("the store has no leader")
	}
	if n.r.version != version {
		n.r.mu.Unlock()
		return 0, document.ErrConflict
	}
	n.r.version, n.r.value = version+1, value
	if state, err := switchover.Decode(value); err == nil {
		n.r.history = append(n.r.history, state)
	}
	unconfirmed := n.r.unconfirmed > 0
	n.r.unconfirmed--
	n.r.mu.Unlock()
	time.AfterFunc(time.Millisecond, func() {
		for _, other := range n.r.all() {
			if other.behind.Load() {
				continue
			}
			other.watch(name, value, version+1)
		}
	})
	if unconfirmed {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	return version + 1, nil
}

// SetLayout implements Services.
func (n *testNode) SetLayout(to naming.Layout) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.layouts = append(n.layouts, to)
}

// Differing implements Services.
func (n *testNode) Differing() (int, []switchover.Differing) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.differs), n.differs
}

// Twins implements Services.
func (n *testNode) Twins() []naming.Twins { return *n.r.twins.Load() }

// Empty implements Services.
func (n *testNode) Empty() bool { return len(n.Twins()) == 0 }

// Stats implements Services.
func (n *testNode) Stats() service.Stats {
	if n.r.fresh {
		return service.Stats{}
	}
	return service.Stats{Grains: 1}
}

// layout returns the last layout that was set on the services.
func (n *testNode) layout() naming.Layout {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.layouts[len(n.layouts)-1]
}

// edit runs f under the node's lock, to change what its fake services report.
func (n *testNode) edit(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}
