package grpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/admission"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// setupTimeout is how long a request waits for the client's ConnectionSetupRequest, which is sent
// on the stream and may arrive later. It is generous because on an overloaded machine rejected SDKs
// would reconnect and add to the load.
const setupTimeout = 2 * time.Second

// mode1XMessage is Nacos's error message for naming requests while the cluster is in 1.X mode.
const mode1XMessage = "Nacos cluster is running with 1.X mode, can't accept gRPC request temporarily. " +
	"Please check the server status or close Double write to force open 2.0 mode. " +
	"Detail https://nacos.io/en-us/docs/2.0.0-upgrading.html."

// handler handles one request type from a registered client.
type handler struct {
	responseType string
	action       auth.Action // permission required on the service or config; 0 if none
	isConfig     bool        // a config request rather than a naming request
	handle       func(*client, context.Context, *request) (response, error)
}

var handlers = map[string]handler{
	typeHealthCheck: {typeHealthCheckResponse, 0, false, func(*client, context.Context, *request) (response, error) {
		return response{}, nil
	}},
	typeInstance:   {typeInstanceResponse, auth.Write, false, (*client).instance},
	typeBatch:      {typeBatchResponse, auth.Write, false, (*client).batch},
	typePersistent: {typeInstanceResponse, auth.Write, false, (*client).persistent},
	typeQuery:      {typeQueryResponse, auth.Read, false, (*client).query},
	typeList:       {typeListResponse, auth.Read, false, (*client).list},
	typeSubscribe:  {typeSubscribeResponse, auth.Read, false, (*client).subscribe},

	typeConfigQuery:   {typeConfigQueryResponse, auth.Read, true, (*client).queryConfig},
	typeConfigPublish: {typeConfigPublishResponse, auth.Write, true, (*client).publishConfig},
	typeConfigRemove:  {typeConfigRemoveResponse, auth.Write, true, (*client).removeConfig},
	typeConfigListen:  {typeConfigListenResponse, auth.Read, true, (*client).batchListen},

	typeConfigWatch:  {typeConfigWatchResponse, auth.Read, true, (*client).watchConfigs},
	typeServiceWatch: {typeServiceWatchResponse, auth.Read, false, (*client).watchServices},

	typeMCPQuery:    mcpHandler(typeMCPQuery, auth.Read, (*client).queryMCPServer),
	typeMCPRelease:  mcpHandler(typeMCPRelease, auth.Write, (*client).releaseMCPServer),
	typeMCPEndpoint: mcpHandler(typeMCPEndpoint, auth.Write, (*client).mcpEndpoint),
}

// unary serves /Request/request.
func (s *Server) unary(_ any, ctx context.Context, dec func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	growStack(-1)
	in := &grpcpb.Payload{}
	if err := dec(in); err != nil {
		return nil, err
	}
	if in.GetMetadata().GetType() == typeServerCheck && s.stopping() {
		// Otherwise the Go SDK reconnects to this node, fails to register again, and does not retry.
		return nil, status.Error(codes.Unavailable, "the server is stopping")
	}
	if n := len(in.GetBody().GetValue()); n > freeInboundBytes {
		cost := int64(n) * messageCost
		if !s.cfg.Admission.TryAcquire(cost) {
			return nil, status.Error(codes.ResourceExhausted,
				"not enough memory for large requests on this server: retry later, or use another node")
		}
		defer s.cfg.Admission.Release(cost)
	}
	if s.cfg.OnRequest == nil {
		return s.compressResponse(ctx, s.acceptInTurn(ctx, in)), nil
	}
	start := time.Now()
	out := s.compressResponse(ctx, s.acceptInTurn(ctx, in))
	kind := in.GetMetadata().GetType()
	if _, known := handlers[kind]; !known && kind != typeServerCheck {
		kind = ""
	}
	s.cfg.OnRequest(kind, time.Since(start))
	return out, nil
}

// growStack grows the stack of a call's new goroutine to 16 KiB while it has few frames to copy.
// Otherwise it grows repeatedly, deep in the decoders. gRPC's worker pool would avoid that, but the
// clients' streams never end and would occupy all workers. A negative i leaves the frame untouched.
//
//go:noinline
func growStack(i int) byte {
	if i < 0 {
		return 0
	}
	var frame [8 << 10]byte
	return frame[i]
}

// accept handles a request, running its checks in the same order as Nacos's GrpcRequestAcceptor. A
// panic fails only this request.
func (s *Server) accept(ctx context.Context, in *grpcpb.Payload, turn *admission.Seat) (out *message) {
	kind := in.GetMetadata().GetType()
	defer func() {
		if p := recover(); p != nil {
			s.cfg.Logger.Error("panic in a gRPC request handler", "type", kind, "panic", p)
			out = errorReply("", codeServerError, "internal server error")
		}
	}()
	t := transportOf(ctx)
	if kind == typeHealthCheck && t.mustReconnect(ctx) {
		return errorReply("", codeServerError, "Connection is unregistered, or was reset.")
	}
	readiness := s.cfg.Readiness()
	if readiness == Starting {
		return errorReply("", codeStarting, startingMessage)
	}
	if kind == typeServerCheck {
		return reply(typeServerCheckResponse, response{fields: serverCheckFields{t.id}})
	}
	h, known := handlers[kind]
	if f := s.cfg.Functions; !known || h.action != 0 && f != "" && (h.isConfig != (f == "config") || isMCP(kind)) {
		return s.refuse(ctx, t, kind)
	}
	c := t.awaitClient(ctx)
	if c == nil {
		return errorReply("", codeUnregistered, "Connection is unregistered.")
	}
	req := &request{Listen: true, body: in.GetBody().GetValue(), payloadHeaders: in.GetMetadata().GetHeaders()}
	if err := decode(in, req); err != nil {
		return errorReply("", codeMalformed, err.Error())
	}
	t.touch()
	if readiness != Ready && h.action != 0 && !s.canForward(readiness, kind, req) {
		return c.redirect(h, req, time.Now())
	}
	if h.action != 0 {
		if err := c.authorize(ctx, h.action, kind, req); err != nil {
			if errdefs.KindOf(err) == errdefs.KindInternal && (readiness == NamingOnly || readiness == Isolated) {
				return c.redirect(h, req, time.Now()) // another node may know the user
			}
			code := codeForbidden
			if errdefs.KindOf(err) != errdefs.KindInternal {
				code = codeOf(err) // the request is invalid, or the server is not ready to authorize it
			}
			return reply(h.responseType, response{ErrorCode: code, Message: err.Error(), RequestID: req.RequestID})
		}
	}
	if h.action != 0 && !h.isConfig && c.rejectIn1XMode() {
		return reply(h.responseType, response{ErrorCode: codeServerError, Message: mode1XMessage, RequestID: req.RequestID})
	}
	if h.action == auth.Write {
		ctx = c.attribute(ctx, req)
	}
	resp, err := h.handle(c, ctx, req)
	c.audit(kind, req, err)
	if errors.Is(err, admission.ErrNoMemory) {
		turn.Leave()
		*turn = admission.Seat{}
		// After a reconnect, an SDK repeats its requests one by one, and its instances are listed only for so long.
		if h.isConfig || time.Since(c.connectedAt) > naming.ConnectionGrace {
			_ = wake.Sleep(ctx, admission.RejectionDelay) // it ends early if the client gives up
		}
		return c.overloaded(kind, req.RequestID, err)
	}
	if err != nil && h.isConfig { // SDKs read the error from the response type they expect
		resp, err = response{ErrorCode: codeOf(err), Message: err.Error()}, nil
	}
	if err != nil {
		return errorReply(req.RequestID, codeOf(err), err.Error())
	}
	resp.RequestID = req.RequestID
	return reply(h.responseType, resp)
}

// awaitClient returns the transport's client, waiting up to setupTimeout for its setup request. It
// returns nil if none arrives.
func (t *transport) awaitClient(ctx context.Context) *client {
	if c := t.client.Load(); c != nil {
		return c
	}
	timer := time.NewTimer(setupTimeout)
	defer timer.Stop()
	select {
	case <-t.registered:
	case <-timer.C:
	case <-ctx.Done():
	}
	return t.client.Load()
}

func codeOf(err error) int {
	if rejected, ok := errors.AsType[*mcp.Error](err); ok {
		return rejected.Status
	}
	if errors.Is(err, configs.ErrStale) { // as in Nacos
		return codeServerError
	}
	switch errdefs.KindOf(err) {
	case errdefs.KindInvalid, errdefs.KindRejected:
		return codeInvalid
	case errdefs.KindNotFound:
		return codeNotFound
	}
	if errors.Is(err, auth.ErrNotAllowed) {
		return codeForbidden
	}
	return codeServerError
}

// stream serves /BiRequestStream/requestBiStream: the client sends a setup request, then acks for
// pushes. When the stream ends the client is removed, because SDKs then open a new connection.
func (s *Server) stream(_ any, stream grpc.ServerStream) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.cfg.Logger.Error("panic in a gRPC stream handler", "panic", p)
			err = fmt.Errorf("internal server error")
		}
	}()
	t := transportOf(stream.Context())
	// Close the connection if no setup request arrives on the stream.
	setupTimer := time.AfterFunc(idleTimeout, func() {
		if t.client.Load() == nil {
			t.Close()
		}
	})
	defer setupTimer.Stop()
	var c *client
	defer func() {
		if c == nil {
			return
		}
		done := s.cfg.Admission.Queue(s.stopped, admission.Read, t.remote.Addr())
		s.removeClient(c)
		done()
		// gRPC forbids sending on the stream after this handler returns, so wait for the sender.
		// Closing the connection unblocks it if it is stuck in a send.
		closeTimer := time.AfterFunc(shutdownGrace, func() { t.Close() })
		c.stopSending()
		closeTimer.Stop()
	}()
	for {
		in := &grpcpb.Payload{}
		if err := stream.RecvMsg(in); err != nil {
			return nil // the stream ended
		}
		t.touch()
		switch kind := in.GetMetadata().GetType(); {
		case kind == typeSetup && c == nil:
			if t.client.Load() != nil {
				continue // already set up on another stream of this connection
			}
			setup := setupRequest{}
			if decode(in, &setup) != nil {
				continue
			}
			created, err := s.addClient(t, newIdentity(setup, in.GetMetadata()))
			if err != nil || s.cfg.Readiness() == Starting {
				s.cfg.Logger.Warn("rejected a 2.x client connection", "from", t.remote, "reason", err)
				_ = stream.SendMsg(s.resetMessage("", ""))
				if created != nil {
					s.removeClient(created)
				}
				return nil
			}
			c = created
			if c.labels["module"] == "lock" { // given the abilities, its SDK sends no request
				c.logUnsupported(errdefs.NoLocks)
			}
			if setup.Abilities != nil {
				c.sendControl(s.setupAck())
			}
			c.startSending(stream)
		case c != nil && kind == typeResetResponse:
			c.revoking.Store(false)
		case c != nil && kind != typeSetup:
			a := ack{}
			if decode(in, &a) == nil {
				c.handleAck(a.RequestID, time.Now())
				c.handleWatchAck(a.RequestID)
			}
		}
	}
}

// setupAck returns the server's abilities. It has no request ID, and clients do not respond. In 1.X
// mode they keep registering persistent instances over HTTP, which works then. An ability that is
// left out counts as unknown, not as lacking.
func (s *Server) setupAck() *message {
	const body = `{"headers":{},"abilityTable":{"supportPersistentInstanceByGrpc":%t,"fuzzyWatch":true,` +
		`"lock":false,"mcp":%t,"agent":false},"module":"internal"}`
	return &message{kind: typeSetupAck, body: fmt.Appendf(nil, body, !s.cfg.In1XMode(), s.cfg.Functions == "")}
}
