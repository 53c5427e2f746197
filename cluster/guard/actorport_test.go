package guard

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const (
	bytesValue  = "google.protobuf.BytesValue"
	stringValue = "google.protobuf.StringValue"
	inbox       = "inbox-test"
)

// node is an actor system with a guarded remote, an inbox that counts messages, and a grain that
// must not be reached.
type node struct {
	system *actor.ActorSystem
	remote *remote.Remote
	guard  *ActorPort
	addr   string
	got    atomic.Int64 // messages in the inbox
	bad    atomic.Int64 // messages to the grain, and stops or restarts
	grain  *actor.PID
	srv    any                // Proto.Actor's gRPC service, captured from the first stream
	serve  grpc.StreamHandler // its stream handler
	first  sync.Once
	ready  chan struct{} // closed when srv and serve are set
	log    logBuffer
}

var quiet = slog.New(slog.DiscardHandler)

// sharedNodes returns the nodes that all tests use, two without a key and two with one. They start
// before any connection is made and keep running, because Proto.Actor sets gRPC's global logger at
// each start, which would race with open connections.
var sharedNodes = sync.OnceValue(func() (w struct{ plain, keyed [2]*node }) {
	var open []net.Conn
	for i := range 2 {
		for key, n := range map[Key]**node{{}: &w.plain[i], keyA(): &w.keyed[i]} {
			*n = start(key, true)
			// Reading a byte proves that the server has finished logging its start.
			c, err := net.Dial("tcp", (*n).addr)
			must(err)
			if !key.IsZero() {
				cfg := key.ClientTLS()
				cfg.NextProtos = []string{"h2"}
				c = tls.Client(c, cfg)
			}
			must(c.SetDeadline(time.Now().Add(time.Minute)))
			_, err = c.Read(make([]byte, 1))
			must(err)
			open = append(open, c)
		}
	}
	for _, c := range open {
		// Writing a byte orders the server's reads of the logger after the last start.
		_, err := c.Write([]byte("x"))
		must(err)
		must(c.Close())
	}
	started = []*node{w.plain[0], w.plain[1], w.keyed[0], w.keyed[1]}
	return w
})

// started are the nodes to be stopped at the end.
var started []*node

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// resetNodes returns the two shared nodes for a key, with their counters and logs reset.
func resetNodes(t testing.TB, key Key) (a, b *node) {
	pair := sharedNodes().plain
	if !key.IsZero() {
		pair = sharedNodes().keyed
	}
	for _, n := range pair {
		n.got.Store(0)
		n.log.reset()
		n.guard.mu.Lock()
		clear(n.guard.counts)
		n.guard.logLimit.Reset()
		n.guard.mu.Unlock()
	}
	return pair[0], pair[1]
}

// notMember is the address of a node that is not a member.
const notMember = "198.51.100.1:1"

// start starts a node, with or without the guard.
func start(key Key, guarded bool) *node {
	n := &node{ready: make(chan struct{})}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	n.addr = l.Addr().String()
	must(l.Close())
	n.guard, err = NewActorPort(key, Policy{
		Self: n.addr, Types: []string{bytesValue, stringValue},
		Target: func(id string) bool { return strings.HasPrefix(id, "inbox-") },
		Peer:   func(address string) bool { return address != notMember },
		Filter: Filter{Logger: slog.New(slog.NewTextHandler(&n.log, nil))},
	})
	must(err)
	var opts []remote.ConfigOption
	if guarded {
		opts = append(n.guard.Options(), remote.WithServerOptions(append(n.guard.serverOptions(), grpc.ChainStreamInterceptor(n.capture))...))
	}
	opts = append(opts, remote.WithAdvertisedHost(n.addr), remote.WithEndpointWriterQueueSize(1024), remote.WithEndpointWriterBatchSize(64))
	n.system = actor.NewActorSystemWithConfig(actor.Configure(
		actor.WithDeadLetterThrottleInterval(time.Millisecond), // its goroutine lives that long
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return quiet })))
	rc := remote.Configure("127.0.0.1", int(l.Addr().(*net.TCPAddr).Port), opts...)
	rc.MaxRetryCount = 1
	n.remote = remote.NewRemote(n.system, rc)
	n.remote.Start()

	count := func(c *atomic.Int64) *actor.Props {
		return actor.PropsFromFunc(func(ctx actor.Context) {
			switch ctx.Message().(type) {
			case *actor.Started:
			case *actor.Stopping, *actor.Stopped, *actor.Restarting:
				n.bad.Add(1)
			default:
				c.Add(1)
			}
		})
	}
	_, err = n.system.Root.SpawnNamed(count(&n.got), inbox)
	must(err)
	n.grain, err = n.system.Root.SpawnNamed(count(&n.bad), "service:public%40%40g$7")
	must(err)
	return n
}

func (n *node) stop() {
	n.remote.Shutdown(false)
	n.system.Shutdown()
}

// capture saves Proto.Actor's stream handler.
func (n *node) capture(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	n.first.Do(func() {
		n.srv, n.serve = srv, handler
		close(n.ready)
	})
	return handler(srv, ss)
}

// client returns a client of the node's remote that uses key.
func (n *node) client(t testing.TB, key Key) remote.RemotingClient {
	creds := insecure.NewCredentials()
	if !key.IsZero() {
		cfg := key.ClientTLS()
		cfg.VerifyConnection = nil // an attacker would not verify the server
		creds = credentials.NewTLS(cfg)
	}
	conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(creds))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return remote.NewRemotingClient(conn)
}

const clientAddr = "192.0.2.7:9"

func connectRequest(addr string) *remote.RemoteMessage {
	return &remote.RemoteMessage{MessageType: &remote.RemoteMessage_ConnectRequest{ConnectRequest: &remote.ConnectRequest{
		ConnectionType: &remote.ConnectRequest_ServerConnection{ServerConnection: &remote.ServerConnection{SystemId: "s", Address: addr}},
	}}}
}

func batch(b *remote.MessageBatch) *remote.RemoteMessage {
	return &remote.RemoteMessage{MessageType: &remote.RemoteMessage_MessageBatch{MessageBatch: b}}
}

// send sends messages on a new stream and returns the stream's final status.
func send(t testing.TB, c remote.RemotingClient, messages ...*remote.RemoteMessage) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, err := c.Receive(ctx)
	if err != nil {
		return err
	}
	for _, m := range messages {
		if s.Send(m) != nil {
			break // Recv returns the cause
		}
	}
	if err := s.CloseSend(); err != nil {
		return err
	}
	for {
		if _, err := s.Recv(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func encode(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

// validBatch returns a batch of count messages to the inbox.
func (n *node) validBatch(count int) *remote.MessageBatch {
	b := &remote.MessageBatch{
		TypeNames: []string{bytesValue}, Targets: []*actor.PID{actor.NewPID(n.addr, inbox)}, Senders: []*actor.PID{actor.NewPID(clientAddr, "node-x")},
	}
	for range count {
		b.Envelopes = append(b.Envelopes, &remote.MessageEnvelope{MessageData: encode(wrapperspb.Bytes([]byte("x")))})
	}
	return b
}

// checkHealthy fails the test if the node does not accept messages or its grain was reached.
func (n *node) checkHealthy(t testing.TB, key Key) {
	t.Helper()
	before := n.got.Load()
	if err := send(t, n.client(t, key), connectRequest(clientAddr), batch(n.validBatch(1))); err != nil {
		t.Errorf("a peer is rejected: %v", err)
	}
	eventually(t, "a message of a peer arrives", func() bool { return n.got.Load() > before })
	if n.bad.Load() != 0 {
		t.Error("the grain was reached")
	}
	if _, ok := n.system.ProcessRegistry.GetLocal(n.grain.Id); !ok {
		t.Error("the grain is gone")
	}
	if p := n.guard.Rejected()[ReasonPanic]; p != 0 {
		t.Errorf("%d panics", p)
	}
}

func TestDialsTheEndpointOfAName(t *testing.T) {
	to, _ := resetNodes(t, keyA())
	r, err := NewActorPort(keyA(), Policy{
		Self: "127.0.0.1:1", Target: func(string) bool { return false }, Endpoint: func(string) string { return to.addr },
	})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient("passthrough:///localhost:0", r.dialOptions()...) // no server has port 0
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := remote.NewRemotingClient(conn).Receive(t.Context()); err != nil {
		t.Error(err)
	}
}
