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
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/wake"
)

// Inbox is the name under which other nodes send the messages of the upgrade.
const Inbox = "upgrade"

// Document is the name of the decision in the store.
const Document = "upgrade"

// Services is what is upgraded. [*actors.Services] implements it.
type Services interface {
	// Relayout has all services of this node go by a layout.
	Relayout(to naming.Layout)
	// Differing returns how many services differ between the structures, and the first of them.
	Differing() (int, []switchover.Differing)
	Stats() service.Stats
}

// Placement is where the coordinator lives. Package cluster implements it.
type Placement interface {
	System() *actor.ActorSystem
	Activate(kind, identity string) *actor.PID
	Retire(kind, identity string, pid *actor.PID)
}

// Config is what the upgrade needs of its node.
type Config struct {
	Logger  *slog.Logger // naming-server.log
	Clock   clock.Clock
	Self    string // id of this node
	Process string // of this life of it
	Version string // of Nacos, as it presents itself: below 2.0 it has no vote
	Rules   switchover.Rules
	// Without1X: this node is told that a new cluster has nothing to do with 1.X.
	Without1X bool
	Store     document.Store
	Services  Services
	Peers     actors.Peers
	Place     Placement
	// Topology tells who is here. It is asked several times a second.
	Topology func() *Topology
	// Lacks tells what this node waits for besides its services, a sentence each.
	Lacks func() []string
	// Announce tells the other nodes whether this one is ready (nil: it does not say), and
	// that double write is closed.
	Announce func(ready *bool, closed bool)
	// Reached is called at points of the way at which tests make a node fail. nil: nothing.
	Reached func(point string)
}

// Topology is what the upgrade needs to know of the cluster. Immutable.
type Topology struct {
	Members []Member
	Owner   string // id of the node that has the coordinator; "": none
}

// Member is a node, and what it says of itself.
type Member struct {
	switchover.Member
	Ready *bool // readyToUpgrade; nil: does not say
}

// Upgrade is one node's part in the upgrade.
type Upgrade struct {
	Config
	questions *query.Questions
	topology  atomic.Pointer[Topology]
	stored    document.Watched[switchover.State] // newest decision in the store
	applied   atomic.Pointer[switchover.State]   // that this node goes by
	followed  wake.Change                        // of applied
	begun     chan struct{}                      // closed once it goes by any
	wake      wake.Signal                        // something has changed
	round     atomic.Uint64                      // newest question that was asked
	nudged    atomic.Bool                        // a coordinator has not heard yet what this node goes by
	refused   map[string]bool                    // processes of 1.X that were refused; Run's
	news      chan announcement                  // capacity 1: what to tell the others

	coordinator atomic.Pointer[actor.PID] // nil: it is not active on this node
	meter       query.Meter               // of the coordinator
}

// announcement is what a node says of itself to all others.
type announcement struct {
	ready  *bool
	closed bool
}

// tickEvery is how often the coordinator looks at the time.
const tickEvery = 200 * time.Millisecond

// New returns a node's part in the upgrade, which goes by nothing before Begin.
func New() *Upgrade {
	u := &Upgrade{questions: query.NewQuestions(), wake: wake.New(), news: make(chan announcement, 1), refused: map[string]bool{}, begun: make(chan struct{})}
	u.topology.Store(&Topology{})
	return u
}

// Configure tells what the upgrade needs of its node. To be called once, before any method
// below.
func (u *Upgrade) Configure(cfg Config) {
	u.Config = cfg
	if u.Reached == nil {
		u.Reached = func(string) {}
	}
	u.topology.Store(u.Topology())
}

// Begin takes up what the store says, which must have caught up with the other nodes'. It
// returns when the services of this node go by it. To be called each time that the node joins the others.
func (u *Upgrade) Begin(ctx context.Context) error {
	if u.applied.Load() != nil {
		return u.CatchUp(ctx)
	}
	if err := document.Follow(u.Store, Document, u.decided, func(err error) {
		u.Logger.Error("what the store says of the upgrade is not understood: this node stays as it is", "err", err)
	}); err != nil {
		return err
	}
	state := u.Stored()
	u.Services.Relayout(u.layout(state))
	u.applied.Store(&state)
	u.Logger.Info("starts with the decision of the cluster", "mode", state.Mode, "epoch", state.Epoch, "doubleWrite", state.DoubleWrite, "cause", state.Cause)
	u.announce(announcement{nil, state.Closed()})
	close(u.begun)
	return nil
}

// CatchUp waits until Run has this node go by what the store says now.
func (u *Upgrade) CatchUp(ctx context.Context) error {
	value, version, err := u.Store.Document(Document)
	if err != nil {
		return err
	}
	if _, err := u.note(value, version); err != nil {
		return err
	}
	return u.followed.Await(ctx, func() bool { return u.State().Epoch >= u.Stored().Epoch })
}

// layout returns how a service is kept under a decision. A 1.X node has the 1.x structure,
// whatever was decided.
func (u *Upgrade) layout(s switchover.State) naming.Layout {
	if switchover.Old(u.Version) {
		return naming.Layout{Serves: naming.V1}
	}
	return naming.Layout{Serves: naming.Structure(s.Mode), DoubleWrite: s.DoubleWrite}
}

// State returns what this node goes by.
func (u *Upgrade) State() switchover.State {
	if s := u.applied.Load(); s != nil {
		return *s
	}
	return switchover.Initial()
}

// Stored returns the last decision that this node has heard of.
func (u *Upgrade) Stored() switchover.State {
	if s, version := u.stored.Newest(); version > 0 {
		return s
	}
	return switchover.Initial()
}

// decided takes up what the store says.
func (u *Upgrade) decided(value []byte, version uint64) error {
	news, err := u.note(value, version)
	if !news || u.applied.Load() == nil {
		return err
	}
	// When the store's leader dies now, the others would learn of it only from the next one.
	for _, m := range u.topology.Load().Members {
		if m.Up && m.ID != u.Self {
			u.Peers.Send(m.ID, Inbox, &actorpb.UpgradeDecided{Version: version, Decision: value})
		}
	}
	return nil
}

// note takes up a decision, and reports whether it is news.
func (u *Upgrade) note(value []byte, version uint64) (news bool, err error) {
	state, err := switchover.Decode(value)
	if err != nil || !u.stored.Note(state, version) {
		return false, err
	}
	u.wake.Send()
	return true, nil
}

// Changed tells that who is here has changed.
func (u *Upgrade) Changed() { u.wake.Send() }

// announce has the others told; only the newest counts.
func (u *Upgrade) announce(a announcement) {
	select {
	case <-u.news:
	default:
	}
	u.news <- a
}

// Run checks, votes and follows until ctx ends, once [Upgrade.Begin] has returned. To be called once.
func (u *Upgrade) Run(ctx context.Context) {
	select {
	case <-u.begun:
	case <-ctx.Done():
		return
	}
	t := time.NewTicker(tickEvery)
	defer t.Stop()
	var telling sync.WaitGroup
	defer telling.Wait()
	telling.Go(func() { u.tellMembers(ctx) })
	v := newVoter(u)
	for {
		u.topology.Store(u.Topology())
		u.follow()
		v.look(time.Now())
		u.coordinate()
		select {
		case <-t.C:
		case <-u.wake:
		case <-ctx.Done():
			return
		}
	}
}

// tellMembers carries announcements, which wait for somebody to hear them.
func (u *Upgrade) tellMembers(ctx context.Context) {
	for {
		select {
		case a := <-u.news:
			u.Announce(a.ready, a.closed)
		case <-ctx.Done():
			return
		}
	}
}

// follow makes the services go by the newest decision.
func (u *Upgrade) follow() {
	next, now := u.Stored(), *u.applied.Load()
	u.refuse(next)
	if next.Epoch <= now.Epoch {
		return
	}
	began := time.Now()
	u.Services.Relayout(u.layout(next))
	u.Reached("upgrade.mid-flip")
	u.applied.Store(&next)
	u.followed.Tell()
	took := time.Since(began)
	u.Logger.Info("follows a decision of the cluster", "mode", next.Mode, "epoch", next.Epoch, "doubleWrite", next.DoubleWrite, "cause", next.Cause, "took", took)
	u.wake.Send()
}

// refuse tells of 1.X nodes that come too late.
func (u *Upgrade) refuse(s switchover.State) {
	if !s.Closed() {
		return
	}
	for _, m := range u.topology.Load().Members {
		if m.Up && switchover.Old(m.Version) && !u.refused[m.Process] {
			u.refused[m.Process] = true
			u.Logger.Warn("a 1.X node is refused: double write is closed, a downgrade is no longer possible",
				"node", m.Address, "version", m.Version, "closed", s.DecidedAt, "cause", s.Cause)
		}
	}
}

// coordinate wakes the coordinator if it belongs here, or lets it know that it no longer
// does.
func (u *Upgrade) coordinate() {
	state, version := u.stored.Newest()
	u.tell(&tick{u.topology.Load(), state, version})
}

func (u *Upgrade) owner() string { return u.topology.Load().Owner }

// tell sends a message to the coordinator if it is on this node.
func (u *Upgrade) tell(message any) bool {
	pid := u.Place.Activate(Kind, Identity)
	if pid == nil {
		return false
	}
	u.Place.System().Root.Send(pid, message)
	return true
}

// Inboxes returns what takes the messages of other nodes.
func (u *Upgrade) Inboxes() map[string]func(from string, message proto.Message) {
	return map[string]func(string, proto.Message){Inbox: u.receive}
}

// receive takes messages of other nodes, and this node's to itself. Those for a coordinator
// that is not here are dropped: whoever sent them finds out who has it.
func (u *Upgrade) receive(from string, message proto.Message) {
	if u.applied.Load() == nil {
		return // not begun; what matters is sent again
	}
	switch m := message.(type) {
	case *actorpb.UpgradeReport:
		if report, err := fromReport(from, m); err == nil {
			u.tell(&report)
		}
	case *actorpb.UpgradeAsk:
		u.asked(m)
	case *actorpb.UpgradeDecided:
		if _, err := u.note(m.Decision, m.Version); err != nil {
			u.Logger.Warn("a decision that another node tells of is not understood", "from", from, "err", err)
		}
	case *actorpb.UpgradeExplain:
		if m.Actor {
			u.send(from, &actorpb.UpgradeAnswer{Id: m.Id, Actor: u.activation()})
			return
		}
		u.tell(&explain{reply: func(e switchover.Explanation) { u.send(from, toExplanation(m.Id, e)) }})
	case *actorpb.UpgradeClose:
		u.tell(&closing{func(err error) { u.send(from, toAnswer(m.Id, err)) }})
	case *actorpb.UpgradeAnswer:
		u.questions.Answer(m.Id, m)
	}
}

// send sends a message to a node, also to this one.
func (u *Upgrade) send(to string, message proto.Message) {
	if to == u.Self {
		u.receive(to, message)
		return
	}
	u.Peers.Send(to, Inbox, message)
}

// asked takes note of a question of the coordinator.
func (u *Upgrade) asked(m *actorpb.UpgradeAsk) {
	if m.Round != 0 {
		u.round.Store(m.Round)
	} else {
		u.nudged.Store(true)
	}
	u.wake.Send()
}

// Explain returns where the upgrade stands, as the coordinator sees it. Kind
// [naming.KindUnavailable] when that does not answer.
func (u *Upgrade) Explain(ctx context.Context) (switchover.Explanation, error) {
	a, err := u.ask(ctx, u.owner(), func(id uint64) proto.Message { return &actorpb.UpgradeExplain{Id: id} })
	if err != nil {
		return switchover.Explanation{}, err
	}
	return fromExplanation(a)
}

// Close closes double write for good, and returns when that is decided and this node goes by
// it. Kinds: [naming.KindInvalid] when it cannot be closed now, with the reason;
// [naming.KindUnavailable] when nobody could decide in time.
func (u *Upgrade) Close(ctx context.Context) error {
	if _, err := u.ask(ctx, u.owner(), func(id uint64) proto.Message { return &actorpb.UpgradeClose{Id: id} }); err != nil {
		return err
	}
	if err := u.followed.Await(ctx, func() bool { return u.State().Closed() }); err != nil {
		return naming.Unavailable("double write has been closed, but this node has not followed yet: %w", err)
	}
	return nil
}

// ask puts a question to the coordinator, which is on node to.
func (u *Upgrade) ask(ctx context.Context, to string, question func(id uint64) proto.Message) (*actorpb.UpgradeAnswer, error) {
	if to == "" {
		return nil, naming.Unavailable("no node is ready to coordinate the upgrade; try again later")
	}
	a, err := query.Ask[*actorpb.UpgradeAnswer](ctx, u.questions, to, func(id uint64) { u.send(to, question(id)) })
	if err != nil {
		return nil, err
	}
	if a.Error != "" {
		return nil, &naming.Error{Kind: naming.Kind(a.Kind), Message: a.Error}
	}
	return a, nil
}

// firstQuestion returns the number that a coordinator's questions are counted from: not one
// that another coordinator is likely to have used.
func firstQuestion() uint64 { return rand.Uint64() >> 1 }
