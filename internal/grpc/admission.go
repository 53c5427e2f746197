package grpc

import (
	"bytes"
	"context"
	"strings"

	"nactor/internal/admission"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// lanes has the request types that are not [admission.Read].
var lanes = map[string]admission.Lane{
	typeHealthCheck:   admission.KeepAlive,
	typeInstance:      admission.Registration,
	typeBatch:         admission.Registration,
	typePersistent:    admission.Registration,
	typeConfigPublish: admission.Publication,
	typeConfigRemove:  admission.Publication,
}

// acceptInTurn is [Server.accept] after the wait that an overload requires. That comes before the request is
// decoded, so it counts against the user of the connection's last request.
func (s *Server) acceptInTurn(ctx context.Context, in *grpcpb.Payload) *message {
	kind := in.GetMetadata().GetType()
	lane, special := lanes[kind]
	if !special {
		lane = admission.Read
	}
	turn, ok := s.cfg.Admission.TryEnter(lane)
	if !ok {
		t := transportOf(ctx)
		t.touch()
		c, who := t.client.Load(), admission.Client{Addr: t.remote.Addr(), Conn: t}
		if c != nil && c.account.Load() != nil {
			who.User = c.account.Load().User
		}
		h, known := handlers[kind]
		// SDKs reconnect after a failed check, never repeat a deregistration, and may start without a config.
		vital := c == nil || !known || kind == typeHealthCheck || kind == typeConfigQuery ||
			lane == admission.Registration && bytes.Contains(in.GetBody().GetValue(), []byte(opDeregister))
		var err error
		if turn, err = s.cfg.Admission.Wait(ctx, lane, who, vital); err != nil {
			return c.overloaded(h, "", err)
		}
	}
	defer func() { turn.Leave() }()
	return s.accept(ctx, in, &turn)
}

// overloaded rejects a request so that the client's SDK repeats it later, on the same connection. After an
// ErrorResponse, the others would retry without a pause. After any other, the Go SDK would never register or
// subscribe again.
func (c *client) overloaded(h handler, requestID string, err error) *message {
	if !h.isConfig && strings.Contains(c.version, "Go-Client") {
		return errorReply(requestID, codeOverloaded, err.Error())
	}
	return reply(h.responseType, response{ErrorCode: codeOverloaded, Message: err.Error(), RequestID: requestID})
}

// publish registers instances, if the nodes have memory for those that are new.
func (c *client) publish(ctx context.Context, key naming.Key, list []*naming.Instance) error {
	if c.server.cfg.Admission.Tracking() {
		items, metadata := naming.InstanceGrowth(c.server.cfg.Reader.View(key), list...)
		if err := c.server.cfg.Admission.Register(c.transport.remote.Addr(), admission.RegistryCost(items, metadata)); err != nil {
			return err
		}
	}
	return c.connection.Publish(ctx, key, list)
}

// awaitPushTurn delays the push of a service while the node is overloaded. Services take turns, so that a
// large fan-out delays only its own pushes.
func (c *client) awaitPushTurn(key naming.Key) (waited bool) {
	_, ok := c.server.cfg.Admission.TryEnter(admission.Push)
	if !ok {
		_, _ = c.server.cfg.Admission.Wait(context.Background(), admission.Push, admission.Client{Conn: key}, true) // a vital one cannot fail
	}
	return !ok
}
