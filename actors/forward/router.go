package forward

import (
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
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Inbox is for what other nodes send.
const Inbox = "command"

// Services are those that live on this node. Package service implements it.
type Services interface {
	Do(ctx context.Context, key naming.Key, cmd naming.Command, version naming.Version) (naming.Result, error)
	DoAll([]service.Request)
	Beats(naming.Key, []service.Heard)
	// Changed tells that another node has changed a service that belongs to this one.
	Changed(naming.Key)
}

// Owners tells who owns what. Package partitions implements it.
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

// Config is what forwarding needs of its node.
type Config struct {
	Self     string
	Clock    clock.Clock
	Time     *clock.Cluster
	Views    *replica.Views
	Services Services
	Owners   Owners
	Send     func(to, inbox string, message proto.Message)
	Log      Log // nil: this node is always up to date
	// Awaiting is called when a node has not responded to a command at once. It may be nil.
	Awaiting func(id string)
	// Stood reports whether this node has stood still and does not take part yet; nil: never.
	Stood func() bool
}

// Router forwards commands and heartbeats. It implements [naming.Registry].
type Router struct {
	cfg   Config
	ids   atomic.Uint64
	beats beats

	mu     sync.Mutex
	links  map[string]*link // by node
	closed bool
	wg     sync.WaitGroup
	idle   chan func()   // takes work for a goroutine that has none
	idlers atomic.Int32  // such goroutines
	ended  chan struct{} // closed when there will be no more work
}

var _ naming.Registry = (*Router)(nil)

// NewRouter returns a router that knows nobody yet.
func NewRouter(cfg Config) *Router {
	if cfg.Stood == nil {
		cfg.Stood = func() bool { return false }
	}
	r := &Router{cfg: cfg, links: map[string]*link{}, idle: make(chan func()), ended: make(chan struct{})}
	r.ids.Store(cfg.Time.Date()) // an answer to this node before its restart answers nothing of now
	r.beats.wake = wake.New()
	return r
}

// retryPause is how long a command waits before it is tried again while the nodes do not agree
// about the owner.
const retryPause = 50 * time.Millisecond

// renewTime is for how long a rejected command is retried with a new version.
const renewTime = time.Second

// Errors that are not told to callers.
var (
	errLost  = errors.New("the node that the service lives on was lost")
	errStill = naming.Unavailable("this node stood still and has to learn first what happened meanwhile; try again")
)

// Do implements [naming.Registry].
func (r *Router) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if r.cfg.Stood() {
		return naming.Result{}, errStill
	}
	partition := key.Partition()
	here := r.cfg.Owners.Owner(partition) == r.cfg.Self
	if b, ok := cmd.(naming.Beat); ok && !here {
		if result, ok := r.credit(key, b); ok {
			return result, nil
		}
	}
	if here {
		result, err := r.cfg.Services.Do(ctx, key, cmd, naming.Version{})
		if !errors.Is(err, service.ErrMoved) {
			return result, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	version := r.cfg.Time.Next() // identifies the command, so that it takes effect once
	lost := false                // an attempt may have been executed
	began := time.Now()
	for {
		changed := r.cfg.Owners.Changed()
		var err error
		var result naming.Result
		switch owner := r.cfg.Owners.Owner(partition); owner {
		case "":
			err = service.ErrMoved
		case r.cfg.Self:
			result, err = r.cfg.Services.Do(ctx, key, cmd, version)
		default:
			result, err = r.ask(ctx, owner, key, cmd, version)
		}
		switch {
		case errors.Is(err, errLost) && !repeatable(cmd):
			return result, naming.Unavailable("the node that service %s lives on was lost; the request may have been carried out", key.Grouped())
		case !errors.Is(err, service.ErrMoved) && !errors.Is(err, errLost):
			return result, err
		}
		lost = lost || errors.Is(err, errLost)
		pause := time.NewTimer(retryPause)
		select {
		case <-changed:
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return naming.Result{}, naming.Unavailable("service %s has no owner at the moment: %w; try again", key.Grouped(), ctx.Err())
		}
		pause.Stop()
		// The owner may have dropped the receipts of that time. A version also sets the deadline at
		// the owner, so it is renewed only early on.
		if !lost && service.Durable(cmd) && time.Since(began) < renewTime {
			version = r.cfg.Time.Next()
		}
	}
}

// repeatable reports whether carrying the command out twice is the same as once.
func repeatable(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.CreateService, naming.RemoveService:
		return false
	case naming.InStructure:
		return repeatable(c.Command)
	}
	return true
}

// credit answers a heartbeat of an instance that is listed as healthy, and tells the owner of it. False: the owner
// has to answer, as it alone knows whether a silent instance is still there.
func (r *Router) credit(key naming.Key, b naming.Beat) (naming.Result, bool) {
	in := r.cfg.Views.View(key).Beating(b.Addr)
	if in == nil {
		return naming.Result{}, false
	}
	r.Forward(key, []service.Heard{{Addr: in.Addr(), At: r.cfg.Clock.Now()}})
	return naming.Result{Known: true, Interval: naming.BeatInterval(in.Metadata)}, true
}

// Follow lets go of the nodes that are not here any more. here has the ids of the others.
func (r *Router) Follow(here map[string]bool) {
	r.mu.Lock()
	var ended []*link
	for id, l := range r.links {
		if !here[id] {
			delete(r.links, id)
			ended = append(ended, l)
		}
	}
	r.mu.Unlock()
	for _, l := range ended {
		close(l.quit)
		l.lost()
	}
}

// Lost tells that the connection to a node broke: what was on its way is gone.
func (r *Router) Lost(id string) {
	r.mu.Lock()
	l := r.links[id]
	r.mu.Unlock()
	if l != nil {
		l.lost()
	}
}

// Receive takes what other nodes send. It is called for one message at a time.
func (r *Router) Receive(from string, message proto.Message) {
	switch m := message.(type) {
	case *actorpb.Commands:
		r.cfg.Time.Observe(m.Time)
		// On a goroutine of its own, for the grains may work on it. A node sends no more than
		// maxWaiting commands before they are answered.
		r.start(func() { r.carryOut(from, m.Commands) })
	case *actorpb.Replies:
		r.cfg.Time.Observe(m.Time)
		r.link(from).answered(m.Replies)
	case *actorpb.Beats:
		if !r.cfg.Stood() { // heartbeats of that time would keep the dead alive
			r.taken(m)
		}
		r.cfg.Send(from, Inbox, &actorpb.BeatsTaken{Id: m.Id})
	case *actorpb.BeatsTaken:
		r.beats.arrived(m.Id)
	}
}

// carryOut has the commands of another node carried out by the services of this one.
func (r *Router) carryOut(from string, commands []*actorpb.Command) {
	var begun atomic.Bool // all commands; what is answered before travels together
	reply := func(m *actorpb.Reply) {
		l := r.link(from) // looked up for each answer: meanwhile the node may have been taken for lost, and be back
		if l.reply(m); begun.Load() {
			l.wake.Send()
		}
	}
	all := make([]service.Request, 0, len(commands))
	for _, pb := range commands {
		id, key, cmd := pb.Id, pb.Key.Naming(), pb.Naming()
		switch {
		case cmd == nil:
			reply(actorpb.FromResult(id, naming.Result{}, naming.Invalid("node %s does not know this request: it is older than %s; upgrade it", r.cfg.Self, from)))
			continue
		case r.cfg.Time.Now() > pb.Drawn().Time+uint64(naming.MaxRequestTime):
			// A network partition has held it up. Who sent it has given up, and may have said something else
			// since; of durable data no version tells which was later.
			reply(actorpb.FromResult(id, naming.Result{}, naming.Unavailable("the request came too late; try again")))
			continue
		case r.cfg.Stood(), r.cfg.Owners.Owner(key.Partition()) != r.cfg.Self:
			reply(&actorpb.Reply{Id: id, Moved: true}) // the sender tries again, perhaps elsewhere
			continue
		}
		all = append(all, service.Request{From: from, Key: key, Command: cmd, Version: pb.Drawn(), Reply: func(result naming.Result, changes []naming.Registration, err error) {
			if errors.Is(err, service.ErrMoved) {
				reply(&actorpb.Reply{Id: id, Moved: true})
				return
			}
			m := actorpb.FromResult(id, result, err)
			m.Changes = actorpb.EncodeRegistrations(changes, r.cfg.Clock.Now())
			if r.cfg.Log != nil && service.Durable(cmd) && !result.Unstored {
				m.Stored = r.cfg.Log.Index()
			}
			reply(m)
		}})
	}
	r.cfg.Services.DoAll(all)
	begun.Store(true)
	r.link(from).wake.Send()
}

// start runs f on a goroutine that Run waits for: one that has ended its work, if there is one. Its stack is
// as large already as commands need it.
func (r *Router) start(f func()) {
	select {
	case r.idle <- f:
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
			f = r.rest()
		}
	})
}

// maxIdle is how many goroutines wait for work.
const maxIdle = 64

// rest waits for work on a goroutine that has none. nil: there will be none, or others wait already.
func (r *Router) rest() (f func()) {
	defer r.idlers.Add(-1)
	if r.idlers.Add(1) > maxIdle {
		return nil
	}
	select {
	case f = <-r.idle:
	case <-r.ended:
	}
	return f
}

// Run forwards heartbeats until ctx ends, and then ends the links to other nodes.
func (r *Router) Run(ctx context.Context) {
	t := time.NewTicker(clock.Repeat)
	defer t.Stop()
	for {
		select {
		case <-r.beats.wake:
			pause := time.NewTimer(clock.BeatPause)
			select {
			case <-pause.C:
				r.flush()
			case <-ctx.Done():
				pause.Stop()
			}
		case <-t.C:
			r.beats.again(r.cfg.Clock.Now())
		case <-ctx.Done():
			r.mu.Lock()
			r.closed = true
			r.mu.Unlock()
			close(r.ended)
			r.Follow(nil)
			r.wg.Wait()
			return
		}
	}
}
