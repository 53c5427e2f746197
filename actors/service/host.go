package service

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/internal/naming"
)

// Kind names services in the list of actors; the identity of one is [naming.Key.String].
const Kind = "service"

// Committer makes records durable. Package persistence implements it.
type Committer interface {
	// Commit writes a batch as a whole and calls done once, from any goroutine, possibly
	// before it returns. It never blocks. Before done is told of a success, the replica of this
	// node has what was written. done gets [naming.ErrStale] if the batch has a [naming.Basis]
	// that is no longer the stored state.
	Commit(batch []naming.Record, done func(error))
}

// Health checks the instances of services whose clients send no heartbeats. Package healthcheck
// implements it. Both methods return at once.
type Health interface {
	// Watch shows it the newest view of a service that lives here.
	Watch(*naming.View)
	// Forget tells that the service no longer lives here.
	Forget(naming.Key)
}

// Replicas are the copies of the registry on other nodes. Package replication implements it.
type Replicas interface {
	// Publish tells the other nodes of changes to a service that lives here. It returns the place
	// of the last one in the order of all changes. awaited: somebody will wait for them who has no other copy. told is
	// the node that learns all of them from answers; empty: there is none.
	Publish(key naming.Key, changes []naming.Registration, awaited bool, told string) (place uint64)
	// Await calls done once enough nodes have merged all changes up to a place. have is how many
	// copies the caller sees to itself.
	Await(place uint64, have int, done func())
	// AwaitAll calls done once every node that answers has merged all changes so far, or after [clock.AckTime].
	AwaitAll(done func())
}

// Config is what services need of their node.
type Config struct {
	Logger   *slog.Logger // naming-server.log
	Clock    clock.Clock
	Time     *clock.Cluster
	Store    Committer
	Views    *replica.Views
	Rules    *naming.Rules
	Replicas Replicas
	// Judges reports whether this node may judge the silence of a service's instances: it owns the
	// service, and knows what the others do.
	Judges func(naming.Key) bool
	Health Health // nil: nothing is checked

	// Owns reports whether the services of a partition belong to this node.
	Owns func(partition int) bool
	// Present reports whether a process that holds connections is here; nil: all are.
	Present func(process string) bool
	// Forward takes the heartbeats of a service that leaves this node to its next owner.
	Forward func(naming.Key, []Heard)
	// Alone: no other node can know of a service. Else a command that finds nothing still counts.
	Alone bool
}

// Host has the services that live on this node.
type Host struct {
	cfg         Config
	calls       *sync.Pool  // of *call
	idle        chan *grain // actors that no service needs at the moment
	rules       atomic.Pointer[naming.Rules]
	doubleWrite atomic.Bool  // the state of a service that does not serve may be looked at
	away        atomic.Int64 // see [naming.Env]
	draw        func() naming.Version
	handles     handles
	system      *actor.ActorSystem
	repairs     repairs
	restarts    atomic.Uint64
}

// NewHost returns a host that waits to be configured, and to be placed.
func NewHost() *Host {
	return &Host{calls: newCalls(), idle: make(chan *grain, maxIdle)}
}

// Configure tells what the services need of their node. To be called once, before any other method below.
func (h *Host) Configure(cfg Config) {
	h.cfg, h.draw = cfg, cfg.Time.Next
	h.rules.Store(cfg.Rules)
	for i := range h.handles.shards {
		h.handles.shards[i].alarms = newAlarms(cfg.Clock.Now, func(g *handle) { h.ask(g, ring{}) })
	}
}

// Place tells where the grains run; they end with that system. To be called once, before any other method below.
func (h *Host) Place(system *actor.ActorSystem) { h.system = system }

// SetRules changes the rules for all services from their next step on.
func (h *Host) SetRules(r naming.Rules) { h.rules.Store(&r) }

// MemberAway notes that a member of the cluster is unreachable now. Overlays of instances that
// seem gone are kept until all members have been back for [naming.Rules].Remember.
func (h *Host) MemberAway() { h.away.Store(int64(h.cfg.Clock.Now())) }

// Rules returns the rules in force.
func (h *Host) Rules() *naming.Rules { return h.rules.Load() }

// ErrMoved rejects a command without executing it, because the service is leaving this node, or
// because its version is too old to look up a receipt. The sender retries.
var ErrMoved = errors.New("the service is moving to another node")

// Do has a command carried out by the service's grain on this node. The version is that which the
// node has drawn that took the command.
func (h *Host) Do(ctx context.Context, key naming.Key, cmd naming.Command, version naming.Version) (naming.Result, error) {
	if result, ok := h.pastGrain(key, cmd); ok {
		return result, nil
	}
	g, err := h.hold(key, cmd)
	if g == nil {
		return naming.Result{}, err
	}
	c := h.newCall(cmd, version)
	if !h.send(g, c) {
		return naming.Result{}, ErrMoved
	}
	return c.wait(ctx, key)
}

// Request is a command that another node has taken.
type Request struct {
	From    string // the node
	Key     naming.Key
	Command naming.Command
	Version naming.Version
	// Reply gets the answer, and what is known now of the instances that the command was about: the
	// other node merges it, and so is the second to have it. It must not block.
	Reply func(naming.Result, []naming.Registration, error)
}

// DoAll has commands of other nodes carried out. All are announced before the first is sent, so
// that those to one service can be published together.
func (h *Host) DoAll(requests []Request) {
	to := make([]*handle, len(requests))
	for i, r := range requests {
		var err error
		if to[i], err = h.hold(r.Key, r.Command); to[i] == nil {
			r.Reply(naming.Result{}, nil, err)
		}
	}
	for i, r := range requests {
		if to[i] == nil {
			continue
		}
		c := h.newCall(r.Command, r.Version)
		c.from, c.reply = r.From, r.Reply
		if !h.send(to[i], c) {
			r.Reply(naming.Result{}, nil, ErrMoved)
		}
	}
}

// hold returns the handle of a service, with one more message announced; nil when there is
// nothing to do, or an error says why not.
func (h *Host) hold(key naming.Key, cmd naming.Command) (*handle, error) {
	g := h.handles.find(key)
	if g == nil && h.pointless(cmd) && h.cfg.Views.View(key) == nil {
		return nil, nil
	}
	for {
		if g == nil {
			g = h.handles.add(key)
		}
		ok, busy := g.acquire()
		if busy {
			return nil, naming.Unavailable("service %s is overloaded: %d requests are waiting; try again later", key.Grouped(), maxPending)
		}
		if ok {
			return g, nil
		}
		// It is retiring this very moment.
		runtime.Gosched()
		g = nil
	}
}

// pointless reports whether a command does nothing to a service that nobody knows.
func (h *Host) pointless(cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.Beat:
		return c.Instance == nil
	case naming.Deregister:
		return h.cfg.Alone // in a cluster this node may not know of the service yet
	case naming.RemoveService:
		return h.cfg.Alone && h.cfg.Views.Structure() != naming.V1 // 1.x refuses it
	case naming.EditMetadata:
		return h.cfg.Alone
	case naming.Tick, naming.Show:
		return true
	}
	return false
}

// task is a message to a grain that is no command.
type task interface {
	run(*grain)
	// fail is called in the place of run's own answer when the grain failed at it.
	fail(*grain, error)
}

// post gives the grain of a service a task, and activates it if it is not. False: it is overloaded
// or cannot live here.
func (h *Host) post(key naming.Key, t task) bool {
	g, err := h.hold(key, nil)
	return err == nil && h.send(g, t)
}

// ask gives a task to a grain that is active. False: it is not, or is about to stop.
func (h *Host) ask(g *handle, t task) bool {
	// Also to one that has too many calls: this is not one to be refused.
	if g.pending.Add(1) <= 0 {
		g.pending.Add(-1)
		return false
	}
	return h.send(g, t)
}

// countdown returns a function that calls then when it has been called n times; at once for 0.
func countdown(n int, then func()) (one func()) {
	var left atomic.Int64
	left.Store(int64(n) + 1)
	one = func() {
		if left.Add(-1) == 0 {
			then()
		}
	}
	one()
	return one
}

// Stats are counters since the start, for metrics.
type Stats struct {
	Active   int64  // grains
	Restarts uint64 // grains that failed and were restarted
}

// Stats returns the present counters.
func (h *Host) Stats() Stats {
	return Stats{Active: h.handles.count.Load(), Restarts: h.restarts.Load()}
}
