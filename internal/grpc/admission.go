package grpc

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"nactor/internal/admission"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// classes has the request types that are not [admission.Read].
var classes = map[string]admission.Class{
	typeHealthCheck:   admission.KeepAlive,
	typeInstance:      admission.Registration,
	typeBatch:         admission.Registration,
	typePersistent:    admission.Durable,
	typeConfigPublish: admission.Durable,
	typeConfigRemove:  admission.Durable,
	typeMCPRelease:    admission.Durable,
	typeMCPEndpoint:   admission.Registration,
}

// acceptInTurn is [Server.accept] after the wait that an overload requires. That comes before the request is
// decoded, so it counts against the user of the connection's last request.
func (s *Server) acceptInTurn(ctx context.Context, in *grpcpb.Payload) *message {
	kind := in.GetMetadata().GetType()
	class, special := classes[kind]
	if !special {
		class = admission.Read
	}
	t := transportOf(ctx)
	turn, ok := s.cfg.Admission.TryEnter(class, &t.turn)
	if !ok {
		t.touch()
		c, who := t.client.Load(), admission.Client{Addr: t.remote.Addr(), Conn: &t.turn}
		if c != nil && c.account.Load() != nil {
			who.User = c.account.Load().User
		}
		_, known := handlers[kind]
		// SDKs reconnect after a failed check, never repeat a deregistration, and may start without a config.
		// A connection's first registration may be all that keeps an instance listed after a failover.
		critical := c == nil || !known || kind == typeHealthCheck || kind == typeConfigQuery ||
			class == admission.Registration && !c.publishes() ||
			(kind == typeInstance || kind == typePersistent) && bytes.Contains(in.GetBody().GetValue(), []byte(opDeregister))
		var err error
		t.waiting.Add(1)
		turn, err = s.cfg.Admission.Wait(ctx, class, who, critical)
		t.waiting.Add(-1)
		t.admitted.Notify()
		if err != nil {
			return c.overloaded(kind, "", err)
		}
	}
	defer func() { turn.Leave() }()
	return s.accept(ctx, in, &turn)
}

// awaitRoom delays reading while too many requests wait, and this connection has one of them. So the rest stay in
// the client. It takes at most one wait.
func (t *transport) awaitRoom() {
	if t.waiting.Load() > 0 {
		hasRoom := func() bool { return t.waiting.Load() == 0 || !t.listener.memory.Crowded() }
		_ = t.admitted.WaitUntil(context.Background(), hasRoom) // it cannot fail
	}
}

// goAttempts is how often the Go SDK sends a request before it returns an error.
const goAttempts = 3

// overloaded rejects a request with the response type that it expects: after an ErrorResponse, SDKs retry
// without a pause. But the Go SDK returns no error for any other, so it gets that. It then repeats all its
// registrations and subscriptions, and would do so forever if one of those got another.
func (c *client) overloaded(kind, requestID string, err error) *message {
	h, repeatable := handlers[kind], kind == typeInstance || kind == typeBatch || kind == typeSubscribe
	if repeatable && !c.retries() {
		c.incomplete.Store(true)
	}
	if !h.isConfig && strings.HasPrefix(c.version, goSDK) && (!repeatable || c.overloads.Add(1) <= goAttempts) {
		return errorReply(requestID, codeOverloaded, err.Error())
	}
	return reply(h.responseType, response{ErrorCode: codeOverloaded, Message: err.Error(), RequestID: requestID})
}

// retries reports whether the client's SDK repeats a rejected registration or subscription until it succeeds.
func (c *client) retries() bool {
	version, java := strings.CutPrefix(c.version, javaSDK+"Client:v")
	return java && version != "2.0.0" && version != "2.0.1" && version != "2.0.2"
}

// publish replaces the instances that the client has in a service, if the nodes have memory for them.
func (c *client) publish(ctx context.Context, key naming.Key, list []*naming.Instance) error {
	err := c.admitPublication(key, list)
	if err == nil {
		return c.connection.Publish(ctx, key, list)
	}
	// After a reconnect, an SDK repeats a batch with the instances that were rejected. The others must stay.
	view := c.server.cfg.Reader.View(key)
	if view != nil && !c.connection.Publishes(key) {
		listed := slices.DeleteFunc(slices.Clone(list), func(in *naming.Instance) bool { return !isListed(view, in) })
		if len(listed) > 0 && c.admitPublication(key, listed) == nil {
			_ = c.connection.Publish(ctx, key, listed) // the request fails either way
		}
	}
	return err
}

// isListed reports whether instances add nothing to a service.
func isListed(view *naming.View, instances ...*naming.Instance) bool {
	items, metadata := naming.InstanceGrowth(view, instances...)
	return items+metadata == 0
}

// admitPublication charges the connection for list instead of its previous instances in a service. It cannot
// fail if list is empty.
func (c *client) admitPublication(key naming.Key, list []*naming.Instance) error {
	var cost int64
	for _, in := range list {
		cost += admission.RegistryCost(1, in.Metadata.Size())
	}
	listed := func() bool { return isListed(c.server.cfg.Reader.View(key), list...) }
	c.publishMu.Lock()
	defer c.publishMu.Unlock()
	if err := c.transport.holding.Publish(cost-c.published[key], listed); err != nil {
		return err
	}
	if c.published == nil {
		c.published = map[naming.Key]int64{}
	}
	if c.published[key] = cost; cost == 0 {
		delete(c.published, key)
	}
	return nil
}

func (c *client) publishes() bool {
	c.publishMu.Lock()
	defer c.publishMu.Unlock()
	return len(c.published) > 0
}

// admitGrowth returns an error if a command would add to the registry what some node has no memory for.
func (c *client) admitGrowth(key naming.Key, cmd naming.Command) error {
	control := c.server.cfg.Admission
	if !control.Tracking() {
		return nil
	}
	return control.Register(c.transport.remote.Addr(), admission.RegistryCost(naming.Growth(c.server.cfg.Reader.View(key), cmd)))
}

// pacedFanOut is the number of subscribers from which the pushes of a service may have to wait. A wait also
// delays the client's other pushes.
const pacedFanOut = 32

// awaitPushTurn delays the push of a popular service while the node is overloaded. Such services take turns.
func (c *client) awaitPushTurn(key naming.Key, fanOut int) (waited bool) {
	_, ok := c.server.cfg.Admission.TryEnter(admission.Push, nil)
	if ok = ok || fanOut < pacedFanOut; !ok {
		_, _ = c.server.cfg.Admission.Wait(context.Background(), admission.Push, admission.Client{Conn: key}, true) // a critical one cannot fail
	}
	return !ok
}
