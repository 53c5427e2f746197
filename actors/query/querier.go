package query

import (
	"context"
	"reflect"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/actors/service"
	"nactor/internal/naming"
)

// Inbox is the inbox for queries and their responses.
const Inbox = "ask"

// Config holds the dependencies of a [Querier].
type Config struct {
	Self     string
	Services *service.Host
	Views    *replica.Views
	Registry naming.Registry
	Nodes    func() []string // ids of the other nodes
	Owner    func(naming.Key) string
	Send     func(to, inbox string, message proto.Message)
}

// Querier sends queries to the other nodes and responds to theirs.
type Querier struct {
	cfg      Config
	requests *Requests
	wg       sync.WaitGroup

	singletons sync.Map // identity to func() service.Activation

	mu     sync.Mutex
	closed bool
	// handlers has the type of every message of the inbox: a query with its handler, a response with nil.
	handlers map[reflect.Type]handler
}

// Message is a query or a response. Its field id matches one to the other.
type Message interface {
	proto.Message
	GetId() uint64
}

type handler func(context.Context, Message) Message

// New returns a Querier. It lists all queries, so that a node has a reply before its parts have
// called [Handle], or if it lacks one of them.
func New(cfg Config) *Querier {
	a := &Querier{cfg: cfg, requests: NewRequests(), handlers: map[reflect.Type]handler{}}
	Handle(a, a.actors)
	Handle(a, a.actor)
	Handle(a, a.structure)
	Handle(a, a.subscribers)
	Handle(a, empty[*actorpb.ClientsQuery, actorpb.ClientsAnswer])
	Handle(a, empty[*actorpb.DiagnosticsQuery, actorpb.DiagnosticsAnswer])
	Handle(a, empty[*actorpb.WebhookEvents, actorpb.WebhookEventsAnswer])
	// An empty response would tell a rollout that this node has no listeners.
	Handle(a, func(context.Context, *actorpb.ConfigListenersQuery) *actorpb.ConfigListenersAnswer { return nil })
	return a
}

func empty[Query, Answer any](context.Context, Query) *Answer { return new(Answer) }

// Handle sets or replaces the handler of a type of query. respond may block until its context ends,
// and need not set the id. If it returns nil, the sender gets no response.
func Handle[Query, Answer Message](a *Querier, respond func(context.Context, Query) Answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.handlers[reflect.TypeFor[Query]()] = func(ctx context.Context, q Message) Message { return respond(ctx, q.(Query)) }
	a.handlers[reflect.TypeFor[Answer]()] = nil
}

// Stop rejects new queries and waits for the running handlers.
func (a *Querier) Stop() {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.wg.Wait()
}

// One queries one node, which may be this one. request builds the message for a request id.
func One[Answer proto.Message](ctx context.Context, a *Querier, to string, request func(id uint64) proto.Message) (Answer, error) {
	if to != a.cfg.Self {
		return Call[Answer](ctx, a.requests, to, func(id uint64) { a.cfg.Send(to, Inbox, request(id)) })
	}
	q := request(0).(Message)
	a.mu.Lock()
	respond := a.handlers[reflect.TypeOf(q)]
	a.mu.Unlock()
	return respond(ctx, q).(Answer), nil
}

// All queries all other nodes, or only node if it is not empty, and calls add for each response,
// one at a time. It returns the nodes that did not respond in time.
func All[Answer proto.Message](
	ctx context.Context, a *Querier, node string, request func(id uint64) proto.Message, add func(node string, response Answer),
) (failed []string) {
	return each(ctx, a, a.cfg.Nodes(), node, request, add)
}

// Everywhere is like [All], and queries this node too, at the same time.
func Everywhere[Answer proto.Message](
	ctx context.Context, a *Querier, node string, request func(id uint64) proto.Message, add func(node string, response Answer),
) (failed []string) {
	return each(ctx, a, append([]string{a.cfg.Self}, a.cfg.Nodes()...), node, request, add)
}

func each[Answer proto.Message](
	ctx context.Context, a *Querier, nodes []string, node string, request func(id uint64) proto.Message, add func(string, Answer),
) (failed []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range nodes {
		if node != "" && node != id {
			continue
		}
		wg.Go(func() {
			response, err := One[Answer](ctx, a, id, request)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, id)
				return
			}
			add(id, response)
		})
	}
	wg.Wait()
	return failed
}

// Receive handles a query or a response from another node.
func (a *Querier) Receive(from string, message proto.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	respond, known := a.handlers[reflect.TypeOf(message)]
	if !known {
		return
	}
	m := message.(Message)
	if respond == nil {
		a.requests.Deliver(m.GetId(), m)
		return
	}
	if a.closed {
		return
	}
	a.wg.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		if out := respond(ctx, m).ProtoReflect(); out.IsValid() {
			out.Set(out.Descriptor().Fields().ByName("id"), protoreflect.ValueOfUint64(m.GetId()))
			a.cfg.Send(from, Inbox, out.Interface())
		}
	})
}
