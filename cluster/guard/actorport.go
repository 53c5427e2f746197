package guard

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"nactor/internal/sys/socket"
)

// DefaultMaxBytes is the default limit on the encoded size of a message batch.
const DefaultMaxBytes = 4 << 20

// maxEnvelopes limits the messages in a batch. Our own batches have at most 64.
const maxEnvelopes = 10_000

// Reasons for rejecting a call or message. Like those for connections, they are keys of the map
// that Rejected returns.
const (
	ReasonMethod     = "method"      // an RPC other than the message stream
	ReasonKind       = "kind"        // a kind of message that peers do not send on that stream
	ReasonOrder      = "order"       // a batch before the connect request, or a second connect request
	ReasonPeer       = "peer"        // the connect request names an address that is not a member's
	ReasonCount      = "count"       // too many messages in a batch
	ReasonSize       = "size"        // too many bytes in a batch
	ReasonIndex      = "index"       // an index outside the batch's tables
	ReasonSerializer = "serializer"  // not protobuf
	ReasonRequestID  = "request_id"  // has a request id, which our actors never use
	ReasonType       = "type"        // a message type that other nodes may not send
	ReasonUnknown    = "unknown"     // dropped, stream stays open: an unknown type, from a later release
	ReasonTarget     = "target"      // an actor that other nodes may not send to
	ReasonRelay      = "relay"       // addressed to an actor on another node
	ReasonSender     = "sender"      // the sender claims to be another node
	ReasonPayload    = "payload"     // cannot be decoded
	ReasonDeadLetter = "dead_letter" // dropped, stream stays open: the peer reports that an actor does not exist
	ReasonPanic      = "panic"       // Proto.Actor panicked on it
)

// Policy defines what other nodes may send to this node's actors. A violation closes the stream.
type Policy struct {
	// Self is the address that this node advertises for its actor port, "host:port".
	Self string
	// Types lists the allowed messages by full name, "package.Message". They must be linked in.
	// Proto.Actor's system messages, which stop or watch actors, cannot be allowed.
	Types []string
	// Target reports whether other nodes may send to the actor with an id. It is called
	// concurrently for almost every message, and must not block.
	Target func(id string) bool
	// Peer reports whether a node's advertised address, "host:port", is a member's; nil allows all.
	// A peer may use only that address as its sender, so responses go nowhere else.
	Peer func(address string) bool
	// Endpoint, if set, returns the address to dial for a node's advertised one. It must not block.
	Endpoint func(address string) string
	// MaxBytes limits the encoded size of a batch of up to 64 messages; 0 means [DefaultMaxBytes].
	// It must be the same on every node.
	MaxBytes int
	Filter
}

// ActorPort guards the port between the actor systems of two nodes.
type ActorPort struct {
	key    Key
	policy Policy
	types  map[string]bool
	*rejections
	gate     gate
	arrivals arrivals
}

// NewActorPort validates a policy and returns an ActorPort that enforces it.
func NewActorPort(key Key, policy Policy) (*ActorPort, error) {
	if policy.Target == nil {
		return nil, errors.New("guard the actor port: the policy has no Target function")
	}
	if _, _, err := net.SplitHostPort(policy.Self); err != nil {
		return nil, fmt.Errorf("guard the actor port: own address: %w", err)
	}
	if policy.MaxBytes == 0 {
		policy.MaxBytes = DefaultMaxBytes
	}
	r := &ActorPort{key: key, policy: policy, types: map[string]bool{}, rejections: newRejections(policy.Logger, policy.Self)}
	r.gate.key, r.gate.allowed, r.gate.rejections = key, policy.Allowed, r.rejections
	for _, name := range policy.Types {
		mt, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(name))
		if err != nil {
			return nil, fmt.Errorf("guard the actor port: message %q: %w", name, err)
		}
		switch mt.New().Interface().(type) {
		case actor.SystemMessage, actor.AutoReceiveMessage, actor.AutoRespond:
			return nil, fmt.Errorf("guard the actor port: message %q is a system message and cannot be allowed", name)
		}
		r.types[name] = true
	}
	return r, nil
}

// Options returns the options of the port, to be given to remote.Configure. They set the server
// and the dial options; later options of these kinds would replace them.
func (r *ActorPort) Options() []remote.ConfigOption {
	return []remote.ConfigOption{
		remote.WithServerOptions(r.serverOptions()...),
		remote.WithDialOptions(r.dialOptions()...),
	}
}

// A connection that is idle for keepaliveTime is pinged, and closed if there is no response within
// keepaliveTimeout.
const (
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 5 * time.Second
)

// windowSize is the flow control window. Unless it is fixed, gRPC keeps sending pings to estimate
// the best size, which costs CPU. Without those pings a sender receives little from its peer, so it
// sends a keepalive every [keepaliveTime].
const windowSize = 4 << 20

// connWindowSize makes a receiver send a window update for every 256 KiB. On a thin link, the sender's
// keepalive waits behind its data, and nothing else shows it that the connection works.
const connWindowSize = 1 << 20

func (r *ActorPort) serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.Creds(&gatedCredentials{r.credentials(), r}),
		grpc.UnaryInterceptor(r.unary),
		grpc.StreamInterceptor(r.stream),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.MaxConcurrentStreams(8), // a peer uses one
		grpc.MaxRecvMsgSize(r.policy.MaxBytes),
		grpc.StaticStreamWindowSize(windowSize),
		grpc.StaticConnWindowSize(connWindowSize),
		grpc.ForceServerCodecV2(newCodec(r.rejections)),
		grpc.MaxHeaderListSize(8 << 10),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: time.Minute, Time: keepaliveTime, Timeout: keepaliveTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: keepaliveTime / 2, PermitWithoutStream: true}),
	}
}

func (r *ActorPort) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(&gatedCredentials{r.credentials(), r}),
		// A custom dialer also keeps proxy settings in the environment from applying between nodes.
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			if r.policy.Endpoint != nil {
				addr = r.policy.Endpoint(addr)
			}
			return dialTCP(ctx, addr, r.key)
		}),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: handshakeTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout, PermitWithoutStream: true}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64 << 10)), // peers send only connect responses
	}
}

func (r *ActorPort) credentials() credentials.TransportCredentials {
	if r.key.IsZero() {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(r.key.ServerTLS()) // the same in both directions
}

// gatedCredentials adds the gate to gRPC's handshake.
type gatedCredentials struct {
	credentials.TransportCredentials
	port *ActorPort
}

// ServerHandshake implements [credentials.TransportCredentials]. gRPC calls it on the connection's
// goroutine, with the deadline set.
func (c *gatedCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	d := &c.port.gate
	v := d.enter(raw)
	if v == nil {
		return nil, nil, errors.New("refused")
	}
	tracked := c.port.arrivals.track(socket.Direct(raw))
	conn, info, err := c.TransportCredentials.ServerHandshake(tracked)
	if err != nil {
		d.failed(v, err)
	}
	if !d.leave(v) && err == nil {
		err = net.ErrClosed
	}
	if err != nil {
		tracked.Close() // gRPC closes only raw
	}
	return conn, info, err
}

// ClientHandshake implements [credentials.TransportCredentials].
func (c *gatedCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	// Wrap only now: gRPC first sets options on the TCP connection.
	conn, info, err := c.TransportCredentials.ClientHandshake(ctx, authority, socket.Direct(raw))
	if err != nil {
		err = explain(err)
	}
	return conn, info, err
}

// Clone implements [credentials.TransportCredentials].
func (c *gatedCredentials) Clone() credentials.TransportCredentials {
	return &gatedCredentials{c.TransportCredentials.Clone(), c.port}
}

// unary rejects all unary calls: Proto.Actor does not implement them, and panics.
func (r *ActorPort) unary(ctx context.Context, _ any, info *grpc.UnaryServerInfo, _ grpc.UnaryHandler) (any, error) {
	r.record(ReasonMethod, peerAddr(ctx), info.FullMethod)
	return nil, status.Error(codes.PermissionDenied, "this method is disabled")
}

// stream guards a message stream. Proto.Actor processes each message within handler, on this
// goroutine, until it reaches an actor's mailbox; from there on the supervisor handles panics. So
// the recover here catches all others.
func (r *ActorPort) stream(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	s := &stream{ServerStream: ss, port: r}
	defer func() {
		if p := recover(); p != nil {
			r.record(ReasonPanic, peerAddr(ss.Context()), fmt.Sprintf("%v\n%s", p, debug.Stack()))
			err = status.Error(codes.Internal, "internal error while handling the message")
		}
	}()
	err = handler(srv, s)
	if err == nil {
		return nil
	}
	if _, ok := status.FromError(err); !ok {
		// Not a transport error: Proto.Actor could not decode a message.
		r.record(ReasonPayload, peerAddr(ss.Context()), err)
		return status.Error(codes.InvalidArgument, "refused: "+ReasonPayload)
	}
	return err
}

// stream validates messages before Proto.Actor sees them.
type stream struct {
	grpc.ServerStream
	port *ActorPort
	peer string       // the advertised address from the connect request
	conn *inboundConn // known from then on; may be nil
}

// RecvMsg implements [grpc.ServerStream].
func (s *stream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		if status.Code(err) == codes.ResourceExhausted {
			s.port.record(ReasonSize, peerAddr(s.Context()), err)
		}
		return err
	}
	reason, detail := ReasonKind, any(nil)
	if msg, ok := m.(*remote.RemoteMessage); ok {
		reason, detail = s.check(msg)
	}
	if s.conn != nil {
		s.conn.size.Store(0)
	}
	if reason == "" {
		return nil
	}
	s.port.record(reason, peerAddr(s.Context()), detail)
	return status.Error(codes.PermissionDenied, "refused: "+reason)
}

// check returns the reason to reject a message, or "" to accept it.
func (s *stream) check(m *remote.RemoteMessage) (reason string, detail any) {
	switch t := m.MessageType.(type) {
	case *remote.RemoteMessage_ConnectRequest:
		server, ok := t.ConnectRequest.GetConnectionType().(*remote.ConnectRequest_ServerConnection)
		if !ok || server.ServerConnection == nil {
			return ReasonKind, "connect request from a client"
		}
		addr := server.ServerConnection.Address
		if s.peer != "" || addr == "" {
			return ReasonOrder, addr
		}
		if p := s.port.policy.Peer; p != nil && !p(addr) {
			return ReasonPeer, addr
		}
		s.peer = addr
		s.conn = s.port.arrivals.identify(s.Context(), addr)
		return "", nil
	case *remote.RemoteMessage_MessageBatch:
		if s.peer == "" || t.MessageBatch == nil {
			return ReasonOrder, nil
		}
		return s.port.checkBatch(t.MessageBatch, s.peer)
	}
	return ReasonKind, nil
}

// deadLetter is the response, without a sender, that a peer's Proto.Actor sends when the target
// actor does not exist. It is harmless, and nothing waits for it.
const deadLetter = "actor.DeadLetterResponse"

// checkBatch returns the reason to reject a batch, or "" to accept it. It removes dead letters and
// messages of unknown types.
//
// Only the table entries that envelopes refer to are validated, since no others are ever read. A
// batch has few targets and types, so the last validated index of each table is cached.
func (r *ActorPort) checkBatch(b *remote.MessageBatch, from string) (reason string, detail any) {
	if len(b.Envelopes) > maxEnvelopes {
		return ReasonCount, len(b.Envelopes)
	}
	typ, target, sender := int32(-1), int32(-1), int32(0)
	kept := b.Envelopes[:0]
	for _, e := range b.Envelopes {
		switch {
		case e == nil,
			e.Target < 0 || int(e.Target) >= len(b.Targets) || b.Targets[e.Target] == nil,
			e.TypeId < 0 || int(e.TypeId) >= len(b.TypeNames),
			e.Sender < 0 || int(e.Sender) > len(b.Senders):
			return ReasonIndex, nil
		case e.SerializerId != 0:
			return ReasonSerializer, e.SerializerId
		case e.TargetRequestId != 0 || e.SenderRequestId != 0:
			return ReasonRequestID, nil
		}
		if e.TypeId != typ {
			name := b.TypeNames[e.TypeId]
			if !r.types[name] {
				if name == deadLetter {
					r.count(ReasonDeadLetter)
					continue
				}
				if _, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(name)); err != nil {
					r.record(ReasonUnknown, from, name)
					continue
				}
				return ReasonType, name
			}
			typ = e.TypeId
		}
		if e.Target != target {
			t := b.Targets[e.Target]
			if t.Address != r.policy.Self {
				return ReasonRelay, t.Address + "/" + t.Id
			}
			if !r.policy.Target(t.Id) {
				return ReasonTarget, t.Id
			}
			target = e.Target
		}
		if e.Sender != sender && e.Sender != 0 {
			if p := b.Senders[e.Sender-1]; p == nil || p.Address != from {
				return ReasonSender, p.GetAddress()
			}
			sender = e.Sender
		}
		kept = append(kept, e)
	}
	b.Envelopes = kept
	return "", nil
}

// peerAddr returns the network address of a peer.
func peerAddr(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		return p.Addr.String()
	}
	return ""
}
