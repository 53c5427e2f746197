package query

import (
	"context"
	"sync"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
)

// Inbox is for what other nodes send.
const Inbox = "ask"

// maxShown is how many things there are in one answer.
const maxShown = 10_000

// Config is what queries need of their node.
type Config struct {
	Self     string
	Services *service.Host
	Views    *replica.Views
	Registry naming.Registry
	Nodes    func() []string // the ids of the others
	Owner    func(naming.Key) string
	Send     func(to, inbox string, message proto.Message)
}

// Asker asks the other nodes and answers them.
type Asker struct {
	cfg       Config
	questions *Questions
	wg        sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	clients func(*actorpb.ClientsQuery) *actorpb.ClientsAnswer
	configs func(*actorpb.ConfigListener) []*actorpb.ConfigListener
}

// New returns an asker.
func New(cfg Config) *Asker { return &Asker{cfg: cfg, questions: NewQuestions()} }

// AnswerClients tells who answers questions for the clients of this node.
func (a *Asker) AnswerClients(answer func(*actorpb.ClientsQuery) *actorpb.ClientsAnswer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clients = answer
}

// AnswerConfigs tells who answers questions for the listeners to configurations of this node.
func (a *Asker) AnswerConfigs(answer func(like *actorpb.ConfigListener) []*actorpb.ConfigListener) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.configs = answer
}

// Stop waits for the answers that are being made.
func (a *Asker) Stop() {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.wg.Wait()
}

// One asks a node. The question is built for its number.
func One[Answer proto.Message](ctx context.Context, a *Asker, to string, question func(id uint64) proto.Message) (Answer, error) {
	return Ask[Answer](ctx, a.questions, to, func(id uint64) { a.cfg.Send(to, Inbox, question(id)) })
}

// All asks all other nodes, or the one that node names, and hands over what is answered, one answer at
// a time. It returns the nodes that did not answer in time.
func All[Answer proto.Message](ctx context.Context, a *Asker, node string, question func(id uint64) proto.Message, add func(node string, answer Answer)) (silent []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range a.cfg.Nodes() {
		if node != "" && node != id {
			continue
		}
		wg.Go(func() {
			answer, err := One[Answer](ctx, a, id, question)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, id)
				return
			}
			add(id, answer)
		})
	}
	wg.Wait()
	return silent
}

// Receive takes questions and answers.
func (a *Asker) Receive(from string, message proto.Message) {
	if m, ok := message.(interface{ GetId() uint64 }); ok {
		switch message.(type) {
		case *actorpb.ActorsAnswer, *actorpb.ActorAnswer, *actorpb.ClientsAnswer, *actorpb.StructureAnswer, *actorpb.SubscribersAnswer,
			*actorpb.ConfigListenersAnswer:
			a.questions.Answer(m.GetId(), message)
			return
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return
	}
	clients, listeners := a.clients, a.configs
	a.wg.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), AskTime)
		defer cancel()
		m := a.answer(ctx, message, clients)
		if q, ok := message.(*actorpb.ConfigListenersQuery); ok && listeners != nil {
			list := listeners(q.Like)
			m = &actorpb.ConfigListenersAnswer{Id: q.Id, Listeners: list[:min(maxShown, len(list))]}
		}
		if m != nil {
			a.cfg.Send(from, Inbox, m)
		}
	})
}

// answer answers a question of another node; nil: it is none.
func (a *Asker) answer(ctx context.Context, question proto.Message, clients func(*actorpb.ClientsQuery) *actorpb.ClientsAnswer) proto.Message {
	switch m := question.(type) {
	case *actorpb.ActorsQuery:
		return a.actors(m)
	case *actorpb.ActorQuery:
		out, err := a.inspect(ctx, m.Identity)
		if err != nil {
			out = &actorpb.ActorAnswer{Kind: uint32(naming.KindOf(err)), Error: err.Error()}
		}
		out.Id = m.Id
		return out
	case *actorpb.ClientsQuery:
		out := &actorpb.ClientsAnswer{}
		if clients != nil {
			out = clients(m)
		}
		out.Id = m.Id
		return out
	case *actorpb.StructureQuery:
		x := a.exceptions(naming.Structure(m.Structure))
		out := &actorpb.StructureAnswer{Id: m.Id, Kept: x.kept}
		for _, k := range x.missing {
			out.Missing = append(out.Missing, actorpb.FromKey(k))
		}
		for _, k := range x.extra {
			out.Extra = append(out.Extra, actorpb.FromKey(k))
		}
		return out
	case *actorpb.SubscribersQuery:
		list := a.cfg.Views.SubscribersLike(m.Like.Naming())
		return actorpb.FromSubscriptions(m.Id, list[:min(maxShown, len(list))])
	}
	return nil
}
