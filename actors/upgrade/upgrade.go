package upgrade

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/query"
	"nactor/actors/service"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/wake"
)

// Inbox is the inbox for upgrade messages from other nodes.
const Inbox = "upgrade"

// Document is the name of the decision in the store.
const Document = "upgrade"

// Services is what is upgraded. [*actors.Services] implements it.
type Services interface {
	// SetLayout switches all services of this node to a layout.
	SetLayout(to naming.Layout)
	// Differing returns how many services differ between the data models, and the first few.
	Differing() (int, []switchover.Differing)
	// Twins returns the twins in the whole registry.
	Twins() []naming.Twins
	// Empty reports whether the registry has no service.
	Empty() bool
	Stats() service.Stats
}

// Placement activates and retires the coordinator. Package cluster implements it.
type Placement interface {
	System() *actor.ActorSystem
	Activate(kind, identity string) *actor.PID
	Retire(kind, identity string, pid *actor.PID)
}

// Config holds the dependencies of an [Upgrade].
type Config struct {
	Logger  *slog.Logger     // naming-server.log
	Events  *events.Recorder // may be nil
	Clock   clock.Clock
	Self    string // id of this node
	Process string // identifies the current run of this node
	Version string // the Nacos version that it reports; below 2.0 it has no vote
	Rules   switchover.Rules
	// Installation is reported to the other nodes, for the commands that their consoles show.
	Installation switchover.Installation
	// Without1X says that a new cluster need not support 1.X nodes.
	Without1X bool
	Store     document.Store
	Services  Services
	Peers     actors.Peers
	Placement Placement
	// Topology returns the current membership. It is called several times a second.
	Topology func() *Topology
	// Blockers returns the reasons why this node is not ready, other than differences in its
	// services, as one sentence each.
	Blockers func() []string
	// Standing returns this node's standing, with its counts.
	Standing func() switchover.Standing
	// Announce tells the other nodes whether this one is ready (nil if unknown), and whether double
	// write is closed.
	Announce func(ready *bool, closed bool)
	// FaultPoint is called at the points where tests inject failures. It may be nil.
	FaultPoint func(point string)
}

// Topology is the membership as the upgrade needs it. It is immutable.
type Topology struct {
	Members []Member
	Owner   string // id of the coordinator's node, or ""
	HadJava bool   // the cluster has had Java nodes
}

// Member is a node with the state that it announces.
type Member struct {
	switchover.Member
	Ready *bool // readyToUpgrade; nil if not announced
}

// Upgrade is one node's part in the upgrade.
type Upgrade struct {
	Config
	*Decision
	requests       *query.Requests
	topology       atomic.Pointer[Topology]
	applied        atomic.Pointer[switchover.State] // the decision in effect on this node
	appliedChanged wake.Broadcast                   // signals changes of applied
	started        chan struct{}                    // closed once a decision is applied
	wake           wake.Signal                      // wakes Run
	round          atomic.Uint64                    // the coordinator's latest poll
	reminded       atomic.Bool                      // the coordinator wants to know which decision is applied
	rejected       map[string]bool                  // 1.X processes already logged as rejected; used only by Run
	announcements  chan announcement                // capacity 1; the latest one not yet sent
	installations  sync.Map                         // node ID to switchover.Installation
	standings      sync.Map                         // node ID to heardStanding
	shareDue       time.Time                        // used only by Run
	sharedIn       switchover.Mode                  // likewise
	switchDue      atomic.Pointer[time.Time]        // see timeSwitch
	saw1X          atomic.Bool                      // this process has known of a 1.x node
	startedEmpty   bool                             // the registry had no service at Start

	coordinator atomic.Pointer[actor.PID] // nil unless it is active on this node
	meter       query.Meter               // of the coordinator
}

// announcement is the state that a node announces to all others.
type announcement struct {
	ready  *bool
	closed bool
}

// tickEvery is how often the coordinator gets a tick.
const tickEvery = 200 * time.Millisecond

// New returns a node's part in the upgrade. It applies no decision before Start.
func New(decision *Decision) *Upgrade {
	u := &Upgrade{
		Decision:      decision,
		requests:      query.NewRequests(),
		wake:          wake.New(),
		announcements: make(chan announcement, 1),
		rejected:      map[string]bool{},
		started:       make(chan struct{}),
	}
	u.topology.Store(&Topology{})
	return u
}

// Configure sets the dependencies. Call it once, before any other method.
func (u *Upgrade) Configure(cfg Config) {
	u.Config = cfg
	if u.FaultPoint == nil {
		u.FaultPoint = func(string) {}
	}
	u.topology.Store(u.Topology())
}

// Start applies the stored decision, and returns once this node's services use it. The store must
// have caught up with the other nodes. Call it each time the node joins the cluster.
func (u *Upgrade) Start(ctx context.Context) error {
	if u.applied.Load() != nil {
		return u.CatchUp(ctx)
	}
	if err := document.Watch(u.Store, Document, u.decided, func(err error) {
		u.Logger.Error("cannot decode the stored upgrade decision: this node keeps its current mode", "err", err)
	}); err != nil {
		return err
	}
	state := u.Stored()
	u.Services.SetLayout(u.layout(state))
	u.startedEmpty = u.Services.Empty()
	u.observe1X(u.Topology())
	u.applied.Store(&state)
	u.Logger.Info("starting with the cluster's upgrade decision", "mode", state.Mode, "epoch", state.Epoch,
		"doubleWrite", state.DoubleWrite, "cause", state.Cause)
	u.announce(announcement{nil, state.Closed()})
	close(u.started)
	return nil
}

// CatchUp waits until Run has applied the decision that is now in the store.
func (u *Upgrade) CatchUp(ctx context.Context) error {
	value, version, err := u.Store.Document(Document)
	if err != nil {
		return err
	}
	if _, err := u.record(value, version); err != nil {
		return err
	}
	return u.appliedChanged.WaitUntil(ctx, func() bool { return u.Applied().Epoch >= u.Stored().Epoch })
}

// layout returns the layout for a decision. A 1.X node uses the 1.x data model regardless.
func (u *Upgrade) layout(s switchover.State) naming.Layout {
	if switchover.Is1X(u.Version) {
		return naming.Layout{Serves: naming.V1}
	}
	return naming.Layout{Serves: naming.DataModel(s.Mode), DoubleWrite: s.DoubleWrite}
}

// Applied returns the decision in effect on this node.
func (u *Upgrade) Applied() switchover.State {
	if s := u.applied.Load(); s != nil {
		return *s
	}
	return switchover.Initial()
}

// Decision holds the latest decision in the store. The [Upgrade] writes it, and the parts of a node
// that the Upgrade depends on read it.
type Decision struct {
	stored document.Latest[switchover.State]
}

// Stored returns the latest decision that this node knows of.
func (d *Decision) Stored() switchover.State {
	if s, version := d.stored.Load(); version > 0 {
		return s
	}
	return switchover.Initial()
}

// decided is called with each decision that the store delivers.
func (u *Upgrade) decided(value []byte, version uint64) error {
	isNew, err := u.record(value, version)
	if !isNew || u.applied.Load() == nil {
		return err
	}
	// Relay it: if the store's leader dies now, the others would learn of it only from the next
	// leader.
	for _, m := range u.topology.Load().Members {
		if m.Up && m.ID != u.Self {
			u.Peers.Send(m.ID, Inbox, &actorpb.UpgradeDecided{Version: version, Decision: value})
		}
	}
	return nil
}

// record records a decision, and reports whether it is new.
func (u *Upgrade) record(value []byte, version uint64) (isNew bool, err error) {
	state, err := switchover.Decode(value)
	if err != nil || !u.stored.Update(state, version) {
		return false, err
	}
	u.wake.Send()
	return true, nil
}

// Changed reports a membership change.
func (u *Upgrade) Changed() { u.wake.Send() }

// announce queues an announcement, replacing any that has not been sent.
func (u *Upgrade) announce(a announcement) {
	select {
	case <-u.announcements:
	default:
	}
	u.announcements <- a
}

// Run waits for [Upgrade.Start], and then checks, votes and applies decisions until ctx is done.
// Call it once.
func (u *Upgrade) Run(ctx context.Context) {
	select {
	case <-u.started:
	case <-ctx.Done():
		return
	}
	t := wake.NewTicker(tickEvery)
	defer t.Stop()
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { u.runAnnouncer(ctx) })
	background.Go(func() { u.recordNever1X(ctx) })
	v := newVoter(u)
	for {
		u.topology.Store(u.Topology())
		u.observe1X(u.topology.Load())
		u.applyDecision()
		v.check(time.Now())
		u.coordinate()
		u.timeSwitch()
		u.share(time.Now())
		select {
		case <-t.C:
		case <-u.wake:
		case <-ctx.Done():
			return
		}
	}
}

// runAnnouncer sends the announcements. It has its own goroutine because Announce blocks until a
// peer has received one.
func (u *Upgrade) runAnnouncer(ctx context.Context) {
	for {
		select {
		case a := <-u.announcements:
			u.Announce(a.ready, a.closed)
		case <-ctx.Done():
			return
		}
	}
}

// applyDecision switches the services to the latest decision.
func (u *Upgrade) applyDecision() {
	next, current := u.Stored(), *u.applied.Load()
	u.logRejected(next)
	if next.Epoch <= current.Epoch {
		return
	}
	started := time.Now()
	u.Services.SetLayout(u.layout(next))
	u.FaultPoint("upgrade.mid-flip")
	u.applied.Store(&next)
	u.appliedChanged.Notify()
	took := time.Since(started)
	u.recordDecision(current, next)
	u.Logger.Info("applied an upgrade decision", "mode", next.Mode, "epoch", next.Epoch,
		"doubleWrite", next.DoubleWrite, "cause", next.Cause, "took", took)
	u.wake.Send()
}

// logRejected logs the 1.X nodes that join after double write was closed.
func (u *Upgrade) logRejected(s switchover.State) {
	if !s.Closed() {
		return
	}
	for _, m := range u.topology.Load().Members {
		if m.Up && switchover.Is1X(m.Version) && !u.rejected[m.Process] {
			u.rejected[m.Process] = true
			u.Logger.Warn("a 1.X node is rejected: double write is turned off, a downgrade is no longer possible",
				"node", m.Address, "version", m.Version, "closed", s.DecidedAt, "cause", s.Cause)
		}
	}
}

// coordinate sends a tick to the coordinator, which activates it if this node owns it, and retires
// it if this node no longer does.
func (u *Upgrade) coordinate() {
	state, version := u.stored.Load()
	u.sendToCoordinator(&tick{u.topology.Load(), state, version})
}

func (u *Upgrade) owner() string { return u.topology.Load().Owner }

// sendToCoordinator sends a message to the coordinator, and returns false if it is not on this
// node.
func (u *Upgrade) sendToCoordinator(message any) bool {
	pid := u.Placement.Activate(Kind, Identity)
	if pid == nil {
		return false
	}
	u.Placement.System().Root.Send(pid, message)
	return true
}

// Inboxes returns the handler for messages from other nodes, by inbox name.
func (u *Upgrade) Inboxes() map[string]func(from string, message proto.Message) {
	return map[string]func(string, proto.Message){Inbox: u.receive}
}

// receive handles messages from other nodes and from this one. Messages for a coordinator that is
// not on this node are dropped; the sender will find its new owner.
func (u *Upgrade) receive(from string, message proto.Message) {
	if u.applied.Load() == nil {
		return // not started; anything important is resent
	}
	switch m := message.(type) {
	case *actorpb.UpgradeReport:
		if report, err := fromReport(from, m); err == nil {
			u.sendToCoordinator(&report)
		}
	case *actorpb.UpgradeAsk:
		u.receivePoll(m)
	case *actorpb.UpgradeDecided:
		if _, err := u.record(m.Decision, m.Version); err != nil {
			u.Logger.Warn("cannot decode an upgrade decision from another node", "from", from, "err", err)
		}
	case *actorpb.UpgradeInstallation:
		u.installations.Store(from, switchover.Installation{Home: m.Home, Scripts: m.Scripts})
		u.recordStanding(from, m.Standing)
	case *actorpb.UpgradeExplain:
		if m.Actor {
			u.send(from, &actorpb.UpgradeAnswer{Id: m.Id, Actor: u.activation()})
			return
		}
		u.sendToCoordinator(&explain{reply: func(e switchover.Explanation) { u.send(from, toExplanation(m.Id, e)) }})
	case *actorpb.UpgradeClose:
		u.sendToCoordinator(&closeRequest{func(err error) { u.send(from, toAnswer(m.Id, err)) }})
	case *actorpb.UpgradeAnswer:
		u.requests.Deliver(m.Id, m)
	}
}

// send sends a message to a node, which may be this one.
func (u *Upgrade) send(to string, message proto.Message) {
	if to == u.Self {
		u.receive(to, message)
		return
	}
	u.Peers.Send(to, Inbox, message)
}

// receivePoll records the coordinator's request for a vote or a report.
func (u *Upgrade) receivePoll(m *actorpb.UpgradeAsk) {
	if m.Round != 0 {
		u.round.Store(m.Round)
	} else {
		u.reminded.Store(true)
	}
	u.wake.Send()
}

// Explain returns the status of the upgrade as the coordinator sees it. The error is of kind
// [errdefs.KindUnavailable] if the coordinator does not respond.
func (u *Upgrade) Explain(ctx context.Context) (switchover.Explanation, error) {
	a, err := u.call(ctx, u.owner(), func(id uint64) proto.Message { return &actorpb.UpgradeExplain{Id: id} })
	if err != nil {
		return switchover.Explanation{}, err
	}
	return fromExplanation(a)
}

// CloseDoubleWrite closes it permanently, and returns once this node has applied that decision. The
// error is of kind [errdefs.KindInvalid], with the reason, if it cannot be closed now, and
// [errdefs.KindUnavailable] if no decision was made in time.
func (u *Upgrade) CloseDoubleWrite(ctx context.Context) error {
	if _, err := u.call(ctx, u.owner(), func(id uint64) proto.Message { return &actorpb.UpgradeClose{Id: id} }); err != nil {
		return err
	}
	if err := u.appliedChanged.WaitUntil(ctx, func() bool { return u.Applied().Closed() }); err != nil {
		return errdefs.Unavailable("double write has been turned off, but this node has not applied the decision yet: %w", err)
	}
	return nil
}

// call sends a request to the coordinator on node to.
func (u *Upgrade) call(ctx context.Context, to string, request func(id uint64) proto.Message) (*actorpb.UpgradeAnswer, error) {
	if to == "" {
		return nil, errdefs.Unavailable("no node is ready to coordinate the upgrade; try again later")
	}
	a, err := query.Call[*actorpb.UpgradeAnswer](ctx, u.requests, to, func(id uint64) { u.send(to, request(id)) })
	if err != nil {
		return nil, err
	}
	if a.Error != "" {
		return nil, &errdefs.Error{Kind: errdefs.Kind(a.Kind), Message: a.Error}
	}
	return a, nil
}

// firstRound returns a random start for a coordinator's poll numbers, so that they are unlikely to
// collide with another coordinator's.
func firstRound() uint64 { return rand.Uint64() >> 1 }
