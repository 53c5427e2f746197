package service

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors/clock"
	"nactor/actors/replica"
	"nactor/internal/naming"
)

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

// Host has the services that this node owns. It routes commands to their grains.
type Host struct {
	cfg         Config
	directory   directory
	props       *actor.Props // of the kind
	system      *actor.ActorSystem
	supervised  *actor.RootContext // spawns under the guardian
	calls       *sync.Pool         // of *call
	rules       atomic.Pointer[naming.Rules]
	doubleWrite atomic.Bool  // the data model that does not serve is kept too
	away        atomic.Int64 // see [naming.Env]
	draw        func() naming.Version
	repairs     repairs
	activations atomic.Int64
	restarts    atomic.Uint64
}

// NewHost returns a host. Call [Host.Configure] and [Host.Place] once before it is used.
func NewHost() *Host {
	return &Host{calls: newCalls(), props: actor.PropsFromProducer(nil, actor.WithMailbox(newMailbox))}
}

// Configure gives the host what services need of their node.
func (h *Host) Configure(cfg Config) {
	h.cfg, h.draw = cfg, cfg.Time.Next
	h.rules.Store(cfg.Rules)
	for i := range h.directory.shards {
		h.directory.shards[i].reminders = newReminders(cfg.Clock.Now, h.remind)
	}
}

// Place sets the actor system in which the grains run. They end with it.
func (h *Host) Place(system *actor.ActorSystem) {
	h.system, h.supervised = system, system.Root.Copy().WithGuardian(supervisor{h})
}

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

// env returns the environment for a step of the state machine.
func (h *Host) env(now naming.Instant) naming.Env {
	return naming.Env{
		Now: now, Rules: h.rules.Load(), Draw: h.draw, Present: h.cfg.Present,
		Away: naming.Instant(h.away.Load()), DoubleWrite: h.doubleWrite.Load(),
	}
}

// watch has the persistent instances of a view health-checked; nil ends the checks of the service.
func (h *Host) watch(key naming.Key, v *naming.View) {
	switch {
	case h.cfg.Health == nil:
	case v == nil:
		h.cfg.Health.Forget(key)
	default:
		h.cfg.Health.Watch(v)
	}
}

// Do executes a command on a service that this node owns. The version is the one that the
// receiving node gave the command.
func (h *Host) Do(ctx context.Context, key naming.Key, cmd naming.Command, version naming.Version) (naming.Result, error) {
	if result, ok := h.withoutGrain(key, cmd); ok || h.noop(key, cmd) {
		return result, nil
	}
	e, err := h.hold(key)
	if err != nil {
		return naming.Result{}, err
	}
	c := h.newCall(cmd, version)
	if !h.send(e, c) {
		return naming.Result{}, ErrMoved
	}
	return c.wait(ctx, key)
}

// Request is a command that another node has forwarded.
type Request struct {
	From    string // the node
	Key     naming.Key
	Command naming.Command
	Version naming.Version
	// Reply gets the result and the registrations that the command changed. The other node merges
	// them, and so is their second replica. It must not block.
	Reply func(naming.Result, []naming.Registration, error)
}

// DoAll executes forwarded commands. All are announced before the first is sent, so that those to
// one service are published together.
func (h *Host) DoAll(requests []Request) {
	to := make([]*entry, len(requests))
	for i, r := range requests {
		var result naming.Result
		var err error
		done := false
		if _, query := r.Command.(naming.Show); query { // the others must stay in order
			result, done = h.withoutGrain(r.Key, r.Command)
		}
		if !done && !h.noop(r.Key, r.Command) {
			to[i], err = h.hold(r.Key)
		}
		if to[i] == nil {
			r.Reply(result, nil, err)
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

// noop reports whether a command is about an unknown service, and would leave it unknown.
func (h *Host) noop(key naming.Key, cmd naming.Command) bool {
	harmless := false
	switch c := cmd.(type) {
	case naming.Beat:
		harmless = c.Instance == nil
	case naming.Deregister, naming.EditMetadata:
		harmless = h.cfg.Alone // in a cluster this node may not know of the service yet
	case naming.RemoveService:
		harmless = h.cfg.Alone && h.cfg.Views.Structure() != naming.V1 // 1.x rejects it
	case naming.Tick, naming.Show:
		harmless = true
	}
	return harmless && h.directory.find(key) == nil && h.cfg.Views.View(key) == nil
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

// Stats are the figures for metrics.
type Stats struct {
	Grains      int64  // active or passivated
	Activations int64  // active grains
	Restarts    uint64 // since the start
}

// Stats returns the current figures.
func (h *Host) Stats() Stats {
	return Stats{Grains: h.directory.count.Load(), Activations: h.activations.Load(), Restarts: h.restarts.Load()}
}
