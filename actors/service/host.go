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
	"nactor/internal/events"
	"nactor/internal/naming"
)

// Committer makes records durable. Package persistence implements it.
type Committer interface {
	// Commit writes a batch atomically and calls done once, from any goroutine, possibly before it
	// returns. It never blocks. This node's replica has the records before done reports success.
	// done gets [naming.ErrStale] if the batch's [naming.Precondition] no longer holds.
	Commit(batch []naming.Record, done func(error))
}

// Health actively checks instances whose clients send no heartbeats. Package healthcheck implements
// it. Neither method blocks.
type Health interface {
	// Watch passes the latest view of a service that this node owns.
	Watch(*naming.View)
	// Forget stops checking a service that this node no longer hosts.
	Forget(naming.Key)
}

// Replicas is replication to the copies of the registry on the other nodes. This node's own copy,
// "the replica", is [replica.Views]. Package replication implements it.
type Replicas interface {
	// Publish replicates changes to a service that this node owns, and returns the sequence number
	// of the last one. Set awaited if a local caller will wait until they are replicated. skipNode,
	// if not empty, is a node that gets all of them in the responses to its commands.
	Publish(key naming.Key, changes []naming.Registration, awaited bool, skipNode string) (seq uint64)
	// Await calls done once enough nodes have merged all changes up to seq. copies is the number of
	// other nodes that get the changes without replication: 1 for a forwarded command, whose sender
	// merges them from the response, and otherwise 0.
	Await(seq uint64, copies int, done func())
	// AwaitAll calls done once every responsive node has merged all changes so far, or after
	// [timeouts.AckTimeout].
	AwaitAll(done func())
}

// Config holds the dependencies of a [Host].
type Config struct {
	Logger   *slog.Logger // naming-server.log
	Clock    clock.Clock
	Time     *clock.Cluster
	Store    Committer
	Views    *replica.Views
	Rules    *naming.Rules
	Replicas Replicas
	Events   *events.Recorder // may be nil
	// CanCheckHealth reports whether this node may time out a service's instances for missed
	// heartbeats: it owns the service and is in sync with the other nodes.
	CanCheckHealth func(naming.Key) bool
	Health         Health // nil disables active health checks
	// HasMajority reports whether this node reaches most members. If not, a write would only block the
	// grain's other writes, and its checks may have failed because it is cut off. It may be nil.
	HasMajority func() bool

	// Owns reports whether this node owns a partition.
	Owns func(partition int) bool
	// Forward sends the heartbeats of a service that leaves this node to its next owner.
	Forward func(naming.Key, []Heartbeat)
	// Standalone means that no other node can know a service. In a cluster, a command that finds
	// nothing must still be recorded.
	Standalone bool
	MaxIdle    int // replaces [MaxIdle] unless it is 0
}

// Host holds the services that this node owns, and routes commands to their grains.
type Host struct {
	cfg             Config
	directory       directory
	props           *actor.Props // of the kind
	system          *actor.ActorSystem
	supervised      *actor.RootContext // spawns under the guardian
	calls           *sync.Pool         // of *call
	rules           atomic.Pointer[naming.Rules]
	doubleWrite     atomic.Bool  // the non-serving data model is maintained too
	lastUnreachable atomic.Int64 // see [naming.Env]
	sample          sample
	newVersion      func() naming.Version
	processAlive    func(string) bool
	processLost     func(string) naming.Instant
	repairs         repairs
	backlog         backlog
	turns           leakyBucket  // see pacing.go
	healthWrites    atomic.Int64 // in flight; see maxHealthWrites
	activations     atomic.Int64
	restarts        atomic.Uint64
}

// NewHost returns a host. Call [Host.Configure] and [Host.SetSystem] once before using it.
func NewHost() *Host {
	return &Host{calls: newCalls(), props: actor.PropsFromProducer(nil, actor.WithMailbox(newMailbox))}
}

// Configure sets the host's dependencies.
func (h *Host) Configure(cfg Config) {
	h.cfg = cfg
	// Bound once: each step needs them.
	h.newVersion, h.processAlive, h.processLost = cfg.Time.Next, cfg.Views.ProcessAlive, cfg.Views.ProcessLost
	h.rules.Store(cfg.Rules)
	cfg.Views.SetBeatInterval(cfg.Rules.BeatInterval)
	for i := range h.directory.shards {
		h.directory.shards[i].reminders = newReminders(cfg.Clock.Now, h.remind)
	}
}

// SetSystem sets the actor system in which the grains run. They stop with it.
func (h *Host) SetSystem(system *actor.ActorSystem) {
	h.system, h.supervised = system, system.Root.Copy().WithGuardian(supervisor{h})
}

// SetRules changes the rules for all services from their next step on.
func (h *Host) SetRules(r naming.Rules) {
	old := h.rules.Load()
	r.CheckSince = max(r.CheckSince, old.CheckSince)
	// A client learns of a shorter heartbeat interval only with its next heartbeat.
	if shorter := old.BeatInterval - r.BeatInterval; shorter > 0 {
		r.CheckSince = max(r.CheckSince, h.cfg.Clock.Now().Add(shorter))
	}
	h.rules.Store(&r)
	h.cfg.Views.SetBeatInterval(r.BeatInterval)
}

// MarkMemberUnreachable records that a cluster member is unreachable now. Overrides of instances
// that seem to be gone are kept until all members have been back for [naming.Rules].OverrideTTL.
func (h *Host) MarkMemberUnreachable() { h.lastUnreachable.Store(int64(h.cfg.Clock.Now())) }

// Rules returns the current rules.
func (h *Host) Rules() *naming.Rules { return h.rules.Load() }

// ErrMoved rejects a command without executing it, because the service is leaving this node, or
// because its version is too old to look up a receipt. The sender retries.
var ErrMoved = errors.New("the service is moving to another node")

// env returns the environment for a step of the state machine.
func (h *Host) env(now naming.Instant) naming.Env {
	return naming.Env{
		Now: now, Rules: h.rules.Load(), NewVersion: h.newVersion, ProcessAlive: h.processAlive, ProcessLost: h.processLost,
		LastUnreachable: naming.Instant(h.lastUnreachable.Load()), DoubleWrite: h.acceptsRepairs(),
		MarkLate: !h.cfg.Standalone, Backlog: h.backlog.exists(now),
	}
}

// updateHealthChecks starts or updates the health checks of a view's persistent instances. A nil
// view stops them.
func (h *Host) updateHealthChecks(key naming.Key, v *naming.View) {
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
	if h.sample.running.Load() {
		h.sample.add(key, 1)
	}
	if result, ok := h.tryWithoutGrain(key, cmd); ok || h.noop(key, cmd) {
		return result, nil
	}
	if q, ok := cmd.(naming.Inspect); ok {
		c := h.newCall(cmd, version, events.Origin{})
		h.read(key, read{c, q})
		return c.wait(ctx, key)
	}
	e, err := h.reserve(key)
	if err != nil {
		return naming.Result{}, err
	}
	c := h.newCall(cmd, version, events.OriginOf(ctx))
	if !h.send(e, c) {
		return naming.Result{}, ErrMoved
	}
	return c.wait(ctx, key)
}

// Request is a command that another node has forwarded.
type Request struct {
	From    string // id of the sending node
	Key     naming.Key
	Command naming.Command
	Version naming.Version
	Origin  events.Origin
	// Reply receives the result and the registrations that the command changed. The sending node
	// merges them, and so holds their second copy. It must not block.
	Reply func(naming.Result, []naming.Registration, error)
}

// DoAll executes forwarded commands. It reserves slots for all before it sends the first, so that
// the commands to one service are published together.
func (h *Host) DoAll(requests []Request) {
	entries := make([]*entry, len(requests))
	for i, r := range requests {
		if h.sample.running.Load() {
			h.sample.add(r.Key, 1)
		}
		if q, ok := r.Command.(naming.Inspect); ok { // other commands must stay in order
			c := h.newCall(r.Command, r.Version, r.Origin)
			c.reply = r.Reply
			h.read(r.Key, read{c, q})
			continue
		}
		if beat, ok := r.Command.(naming.Beat); ok {
			if result, ok := h.batchRecovery(r.Key, Heartbeat{beat.Addr, h.cfg.Clock.Now()}); ok {
				r.Reply(result, nil, nil)
				continue
			}
		}
		var err error
		if !h.noop(r.Key, r.Command) {
			entries[i], err = h.reserve(r.Key)
		}
		if entries[i] == nil {
			r.Reply(naming.Result{}, nil, err)
		}
	}
	for i, r := range requests {
		if entries[i] == nil {
			continue
		}
		c := h.newCall(r.Command, r.Version, r.Origin)
		c.from, c.reply = r.From, r.Reply
		if !h.send(entries[i], c) {
			r.Reply(naming.Result{}, nil, ErrMoved)
		}
	}
}

// noop reports whether a command is about an unknown service, and would leave it unknown.
func (h *Host) noop(key naming.Key, cmd naming.Command) bool {
	noEffect := false
	switch c := cmd.(type) {
	case naming.Beat:
		noEffect = c.Instance == nil
	case naming.Deregister, naming.Reset, naming.EditMetadata:
		noEffect = h.cfg.Standalone // in a cluster this node may not know of the service yet
	case naming.RemoveService:
		noEffect = h.cfg.Standalone && h.cfg.Views.DataModel() != naming.V1 // 1.x rejects it
	case naming.Tick:
		noEffect = true
	}
	return noEffect && h.directory.find(key) == nil && h.cfg.Views.View(key) == nil
}

// countdown returns a function that calls then on its nth call. If n is 0, countdown calls then
// immediately.
func countdown(n int, then func()) (decrement func()) {
	var remaining atomic.Int64
	remaining.Store(int64(n) + 1)
	decrement = func() {
		if remaining.Add(-1) == 0 {
			then()
		}
	}
	decrement()
	return decrement
}

// Stats holds the host's metrics.
type Stats struct {
	Grains      int64  // active or passivated
	Activations int64  // active grains
	Restarts    uint64 // since startup
}

// Stats returns the current metrics.
func (h *Host) Stats() Stats {
	return Stats{Grains: h.directory.count.Load(), Activations: h.activations.Load(), Restarts: h.restarts.Load()}
}
