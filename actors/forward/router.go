package forward

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Inbox is the inbox for forwarded commands and heartbeats, and their responses.
const Inbox = "command"

// Services hosts the services that this node owns. Package service implements it.
type Services interface {
	Do(ctx context.Context, key naming.Key, cmd naming.Command, version naming.Version) (naming.Result, error)
	DoAll([]service.Request)
	Beats(naming.Key, []service.Heartbeat)
	// Backlog reports whether many overdue heartbeats are arriving.
	Backlog() bool
	// Changed reports that another node has changed a service that this node owns.
	Changed(naming.Key)
}

// Owners maps partitions to their owners. Package partitions implements it.
type Owners interface {
	Owner(partition int) string
	Changed() <-chan struct{}
}

// Log reports how far this node has applied the store's log. Package quorum implements it.
type Log interface {
	// Index returns the last entry that this node has applied.
	Index() uint64
	// AwaitIndex waits until an entry is visible on this node, or ctx ends.
	AwaitIndex(ctx context.Context, index uint64) error
}

// Config holds the dependencies of a [Router].
type Config struct {
	Self     string
	Clock    clock.Clock
	Time     *clock.Cluster
	Views    *replica.Views
	Services Services
	Owners   Owners
	Send     func(to, inbox string, message proto.Message)
	Log      Log // nil if this node is always up to date
	// Awaiting is called when a node has not responded to a command at once. It may be nil.
	Awaiting func(id string)
	// Transferring reports whether a large message is arriving slowly from a node, or at it. It may be nil.
	Transferring func(id string) bool
	// Paused reports whether this node was paused and has not yet rejoined. It may be nil.
	Paused func() bool
}

// Router forwards commands and heartbeats. It implements [naming.Registry].
type Router struct {
	cfg      Config
	ids      atomic.Uint64
	beats    beats
	requests sync.Pool // of *request

	mu          sync.Mutex
	links       map[string]*link // by node
	closed      bool
	wg          sync.WaitGroup
	jobs        chan func() // hands a job to an idle worker
	idleWorkers atomic.Int32
	done        chan struct{} // closed on shutdown
}

var _ naming.Registry = (*Router)(nil)

// NewRouter returns a router without peers.
func NewRouter(cfg Config) *Router {
	if cfg.Paused == nil {
		cfg.Paused = func() bool { return false }
	}
	r := &Router{cfg: cfg, links: map[string]*link{}, jobs: make(chan func()), done: make(chan struct{})}
	r.ids.Store(cfg.Time.Timestamp()) // so that a reply from before a restart matches no new request
	r.beats.wake = wake.New()
	r.requests.New = newRequest
	return r
}

// retryDelay is the wait before a command is retried while the nodes disagree about the owner.
const retryDelay = 50 * time.Millisecond

// renewTime is how long a rejected command is retried with a new version.
const renewTime = time.Second

// errLost stays inside this package; errPaused is returned to callers.
var (
	errLost   = errors.New("lost the node that owns the service")
	errPaused = errdefs.Unavailable("this node was stalled and is catching up with the cluster; try again")
)

// Do implements [naming.Registry].
func (r *Router) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if r.cfg.Paused() {
		return naming.Result{}, errPaused
	}
	partition := key.Partition()
	owner := r.cfg.Owners.Owner(partition)
	local := owner == r.cfg.Self
	if b, ok := cmd.(naming.Beat); ok && !local {
		if result, ok := r.acceptBeat(owner, key, b); ok {
			return result, nil
		}
	}
	if local {
		result, err := r.cfg.Services.Do(ctx, key, cmd, naming.Version{})
		if !errors.Is(err, service.ErrMoved) {
			return result, err
		}
	}
	version := r.cfg.Time.Next() // identifies the command, so that it takes effect once
	maybeExecuted := false       // set once an attempt is lost
	started := time.Now()
	deadline := started.Add(timeouts.Request)
	for {
		changed := r.cfg.Owners.Changed()
		var err error
		var result naming.Result
		switch owner := r.cfg.Owners.Owner(partition); owner {
		case "":
			err = service.ErrMoved
		case r.cfg.Self:
			ctx, cancel := context.WithDeadline(ctx, deadline)
			result, err = r.cfg.Services.Do(ctx, key, cmd, version)
			cancel()
		default:
			result, err = r.call(ctx, deadline, owner, key, cmd, version)
		}
		switch {
		case errors.Is(err, errLost) && !idempotent(cmd):
			return result, errdefs.Unavailable("lost the node that owns service %s; the request may have been executed", key.Grouped())
		case !errors.Is(err, service.ErrMoved) && !errors.Is(err, errLost):
			return result, err
		}
		maybeExecuted = maybeExecuted || errors.Is(err, errLost)
		pause := time.NewTimer(min(retryDelay, time.Until(deadline)))
		select {
		case <-changed:
		case <-pause.C:
		case <-ctx.Done():
		}
		pause.Stop()
		if ctx.Err() != nil || !time.Now().Before(deadline) {
			return naming.Result{}, errdefs.Unavailable("service %s has no owner at the moment: %w; try again", key.Grouped(), cause(ctx))
		}
		// The owner rejects a version that is older than the receipts it still has, so retry with a
		// new one. The owner also derives the deadline from the version, so do that only within
		// renewTime.
		if !maybeExecuted && service.Durable(cmd) && time.Since(started) < renewTime {
			version = r.cfg.Time.Next()
		}
	}
}

// cause returns why a wait has ended early: ctx is done, or else the request's deadline has passed.
func cause(ctx context.Context) error { return cmp.Or(ctx.Err(), context.DeadlineExceeded) }

// idempotent reports whether executing a command twice has the same effect as executing it once.
func idempotent(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.CreateService, naming.RemoveService:
		return false
	case naming.InDataModel:
		return idempotent(c.Command)
	}
	return true
}

// acceptBeat responds to a heartbeat and forwards it to the owner. It returns false if the heartbeat
// must wait for the owner's response.
//
// That of an instance which has missed heartbeats normally waits, so that its client sees it healthy
// afterwards. But not after a mass timeout, or behind other commands: those waits would occupy all
// connections, and the heartbeats behind them would time out too.
func (r *Router) acceptBeat(owner string, key naming.Key, b naming.Beat) (naming.Result, bool) {
	view, now := r.cfg.Views.View(key), r.cfg.Clock.Now()
	in := view.BeatTarget(b.Addr)
	switch {
	case in != nil, view == nil:
	case r.cfg.Services.Backlog(): // services are spread evenly, so the owner has one too
		in = r.revivable(view, b.Addr, now.Add(-naming.BacklogGrace))
	case r.congested(owner):
		in = r.revivable(view, b.Addr, now)
	}
	if in == nil {
		return naming.Result{}, false
	}
	r.Forward(key, []service.Heartbeat{{Addr: in.Addr(), At: now}})
	return naming.Result{Known: true, Interval: naming.BeatInterval(in.Metadata)}, true
}

// revivable returns the instance at addr if a forwarded heartbeat reaches the owner before that
// removes it, and otherwise nil.
func (r *Router) revivable(v *naming.View, addr naming.Addr, now naming.Instant) *naming.Instance {
	in := v.DataModel.Lookup(v.All(), addr, true)
	if in == nil || in.Client != nil || in.Clock == nil ||
		now.Since(in.Clock.TimeoutStart())+timeouts.MaxPause > r.cfg.Views.DeleteTimeout(in) {
		return nil
	}
	return in
}

// SetPeers closes the links to all nodes whose ids are not in peers.
func (r *Router) SetPeers(peers map[string]bool) {
	r.mu.Lock()
	var ended []*link
	for id, l := range r.links {
		if !peers[id] {
			delete(r.links, id)
			ended = append(ended, l)
		}
	}
	r.mu.Unlock()
	for _, l := range ended {
		close(l.quit)
		l.failPending()
	}
}

// ConnectionLost reports that the connection to a node broke, and messages in flight were lost.
func (r *Router) ConnectionLost(id string) {
	r.mu.Lock()
	l := r.links[id]
	r.mu.Unlock()
	if l != nil {
		l.failPending()
	}
}

// Receive handles a message from another node. It must not be called concurrently.
func (r *Router) Receive(from string, message proto.Message) {
	switch m := message.(type) {
	case *actorpb.Commands:
		r.cfg.Time.Observe(m.Time)
		// Use another goroutine, because the grains may run on it. A node has at most maxWaiting
		// commands outstanding.
		r.start(func() { r.execute(from, m.Commands) })
	case *actorpb.Replies:
		r.cfg.Time.Observe(m.Time)
		r.link(from).deliver(m.Replies)
	case *actorpb.Beats:
		if !r.cfg.Paused() { // heartbeats from during the pause would keep dead instances alive
			r.receiveBeats(m)
		}
		r.cfg.Send(from, Inbox, &actorpb.BeatsTaken{Id: m.Id})
	case *actorpb.BeatsTaken:
		r.beats.ack(from, m.Id, r.cfg.Clock.Now())
	}
}

// execute runs the commands of another node on the local services.
func (r *Router) execute(from string, commands []*actorpb.Command) {
	var submitted atomic.Bool // replies are batched until all commands are submitted
	reply := func(m *actorpb.Reply) {
		l := r.link(from) // look it up each time: the node may have been lost and come back
		l.reply(m)
		if submitted.Load() {
			l.wake.Send()
		}
	}
	all := make([]service.Request, 0, len(commands))
	for _, pb := range commands {
		id, key, cmd := pb.Id, pb.Key.Naming(), pb.Naming()
		switch {
		case cmd == nil:
			err := errdefs.Invalid("node %s does not support this request: it is older than %s; upgrade it", r.cfg.Self, from)
			reply(actorpb.FromResult(id, naming.Result{}, err))
			continue
		case r.cfg.Time.Now() > pb.NamingVersion().Time+uint64(timeouts.Request):
			// A network partition delayed the command. The sender has timed out and may have sent a
			// newer one since, and durable data has no version to order the two.
			reply(actorpb.FromResult(id, naming.Result{}, errdefs.Unavailable("the request expired in transit; try again")))
			continue
		case r.cfg.Paused(), r.cfg.Owners.Owner(key.Partition()) != r.cfg.Self:
			reply(&actorpb.Reply{Id: id, Moved: true}) // the sender retries, possibly on another node
			continue
		}
		request := service.Request{From: from, Key: key, Command: cmd, Version: pb.NamingVersion(), Origin: pb.Origin.Events()}
		request.Reply = func(result naming.Result, changes []naming.Registration, err error) {
			if errors.Is(err, service.ErrMoved) {
				reply(&actorpb.Reply{Id: id, Moved: true})
				return
			}
			m := actorpb.FromResult(id, result, err)
			m.Changes = actorpb.EncodeRegistrations(changes, r.cfg.Clock.Now())
			if r.cfg.Log != nil && service.Durable(cmd) && !result.MemoryOnly {
				m.Stored = r.cfg.Log.Index()
			}
			reply(m)
		}
		all = append(all, request)
	}
	r.cfg.Services.DoAll(all)
	submitted.Store(true)
	r.link(from).wake.Send()
}

// start runs f on a worker goroutine that Run waits for. It prefers an idle worker, whose stack has
// already grown to the size that commands need.
func (r *Router) start(f func()) {
	select {
	case r.jobs <- f:
		return
	default:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	r.wg.Go(func() {
		for f != nil {
			f()
			f = r.nextJob()
		}
	})
}

// maxIdle limits the idle workers.
const maxIdle = 64

// nextJob waits for a job. It returns nil on shutdown, or if enough workers are idle already.
func (r *Router) nextJob() (f func()) {
	defer r.idleWorkers.Add(-1)
	if r.idleWorkers.Add(1) > maxIdle {
		return nil
	}
	select {
	case f = <-r.jobs:
	case <-r.done:
	}
	return f
}

// Run forwards heartbeats until ctx is done, and then closes the links to other nodes.
func (r *Router) Run(ctx context.Context) {
	t := wake.NewTicker(timeouts.RetryInterval)
	defer t.Stop()
	for {
		select {
		case <-r.beats.wake:
			pause := time.NewTimer(timeouts.BeatBatchDelay)
			select {
			case <-pause.C:
				r.flush()
			case <-ctx.Done():
				pause.Stop()
			}
		case <-t.C:
			r.beats.requeue(r.cfg.Clock.Now())
		case <-ctx.Done():
			r.mu.Lock()
			r.closed = true
			r.mu.Unlock()
			close(r.done)
			r.SetPeers(nil)
			r.wg.Wait()
			return
		}
	}
}
