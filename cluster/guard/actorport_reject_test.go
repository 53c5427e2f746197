package guard

import (
	"math"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestAttacks(t *testing.T) {
	for name, key := range map[string]Key{"plain": {}, "with a key": keyA()} {
		t.Run(name, func(t *testing.T) { attacks(t, key) })
	}
}

func attacks(t *testing.T, key Key) {
	n, _ := resetNodes(t, key)
	c := n.client(t, key)
	wantRejected := func(reason string, err error) {
		t.Helper()
		want := codes.PermissionDenied
		switch reason {
		case ReasonSize:
			want = codes.ResourceExhausted
		case ReasonPayload:
			want = codes.InvalidArgument
		case ReasonCount:
			if status.Code(err) == codes.Internal { // rejected before decoding
				want = codes.Internal
			}
		}
		if status.Code(err) != want {
			t.Errorf("%s: ended with %v", reason, err)
		}
		// For an oversized message, gRPC responds to the peer before the guard counts it.
		eventually(t, reason+" is counted", func() bool { return n.guard.Rejected()[reason] > 0 })
		// Each is counted once, under one reason.
		n.guard.mu.Lock()
		delete(n.guard.counts, reason)
		rest := total(n.guard.counts)
		n.guard.mu.Unlock()
		if rest != n.guard.Rejected()[ReasonClosed]+n.guard.Rejected()[ReasonDeadLetter] {
			t.Errorf("%s: also counted %v", reason, n.guard.Rejected())
		}
	}

	_, err := c.ListProcesses(t.Context(), &remote.ListProcessesRequest{})
	wantRejected(ReasonMethod, err)
	_, err = c.GetProcessDiagnostics(t.Context(), &remote.GetProcessDiagnosticsRequest{})
	wantRejected(ReasonMethod, err)

	self := actor.NewPID(n.addr, inbox)
	one := func(change func(*remote.MessageBatch, *remote.MessageEnvelope)) *remote.RemoteMessage {
		b := n.validBatch(1)
		change(b, b.Envelopes[0])
		return batch(b)
	}
	type B = *remote.MessageBatch
	type E = *remote.MessageEnvelope
	typed := func(m proto.Message) *remote.RemoteMessage {
		return one(func(b B, e E) {
			b.TypeNames[0], e.MessageData = string(proto.MessageName(m)), encode(m)
			b.Targets[0].Id = n.grain.Id
		})
	}
	for _, a := range []struct {
		what, reason string
		m            *remote.RemoteMessage
	}{
		{"empty tables", ReasonIndex, batch(&remote.MessageBatch{Envelopes: []*remote.MessageEnvelope{{Target: 7, TypeId: 9}}})},
		{"target index too large", ReasonIndex, one(func(_ B, e E) { e.Target = 1 })},
		{"target index negative", ReasonIndex, one(func(_ B, e E) { e.Target = -1 })},
		{"target index MaxInt32", ReasonIndex, one(func(_ B, e E) { e.Target = math.MaxInt32 })},
		{"type index too large", ReasonIndex, one(func(_ B, e E) { e.TypeId = 1 })},
		{"type index negative", ReasonIndex, one(func(_ B, e E) { e.TypeId = math.MinInt32 })},
		{"sender index too large", ReasonIndex, one(func(_ B, e E) { e.Sender = 2 })},
		{"sender index negative", ReasonIndex, one(func(_ B, e E) { e.Sender = -1 })},
		{"target request id", ReasonRequestID, one(func(_ B, e E) { e.TargetRequestId = 1 })},
		{"sender request id", ReasonRequestID, one(func(_ B, e E) { e.SenderRequestId = math.MaxUint32 })},
		{"JSON", ReasonSerializer, one(func(_ B, e E) { e.SerializerId = 1 })},
		{"serializer id too large", ReasonSerializer, one(func(_ B, e E) { e.SerializerId = 2 })},
		{"serializer id negative", ReasonSerializer, one(func(_ B, e E) { e.SerializerId = -1 })},
		{"stop", ReasonType, typed(&actor.Stop{})},
		{"poison", ReasonType, typed(&actor.PoisonPill{})},
		{"watch", ReasonType, typed(&actor.Watch{Watcher: self})},
		{"unwatch", ReasonType, typed(&actor.Unwatch{Watcher: self})},
		{"terminated without a PID", ReasonType, typed(&actor.Terminated{})},
		{"terminated", ReasonType, typed(&actor.Terminated{Who: actor.NewPID(clientAddr, "x")})},
		{"touch", ReasonType, typed(&actor.Touch{})},
		{"stop to the inbox", ReasonType, one(func(b B, e E) { b.TypeNames[0], e.MessageData = "actor.Stop", nil })},
		{"spawn", ReasonType, typed(&remote.ActorPidRequest{Kind: "x"})},
		{"grain", ReasonTarget, one(func(b B, _ E) { b.Targets[0].Id = n.grain.Id })},
		{"activator", ReasonTarget, one(func(b B, _ E) { b.Targets[0].Id = "activator" })},
		{"system actor", ReasonTarget, one(func(b B, _ E) { b.Targets[0].Id = "$1" })},
		{"future", ReasonTarget, one(func(b B, _ E) { b.Targets[0].Id = "future$1" })},
		{"second of two targets", ReasonTarget, one(func(b B, e E) {
			b.Targets = append(b.Targets, actor.NewPID(n.addr, n.grain.Id))
			b.Envelopes = append(b.Envelopes, &remote.MessageEnvelope{Target: 1})
		})},
		{"relay", ReasonRelay, one(func(b B, _ E) { b.Targets[0].Address = clientAddr })},
		{"relay to an empty address", ReasonRelay, one(func(b B, _ E) { b.Targets[0].Address = "" })},
		{"spoofed sender", ReasonSender, one(func(b B, e E) { e.Sender, b.Senders[0].Address = 1, "10.9.9.9:1" })},
		{"too many", ReasonCount, batch(n.validBatch(maxEnvelopes + 1))},
		{"too many, empty", ReasonCount, batch(&remote.MessageBatch{Envelopes: slices.Repeat([]*remote.MessageEnvelope{{}}, 200_000)})},
		{"too many targets", ReasonCount, batch(&remote.MessageBatch{Targets: slices.Repeat([]*actor.PID{{}}, 200_000)})},
		{"too big", ReasonSize, one(func(_ B, e E) { e.MessageData = make([]byte, DefaultMaxBytes) })},
		{"100 MB", ReasonSize, one(func(_ B, e E) { e.MessageData = make([]byte, 100<<20) })},
		{"not protobuf", ReasonPayload, one(func(_ B, e E) { e.MessageData = []byte{0xff, 0xff} })},
		{"not UTF-8", ReasonPayload, one(func(b B, e E) { b.TypeNames[0], e.MessageData = stringValue, []byte{0x0a, 1, 0xff} })},
		{"second connect request", ReasonOrder, connectRequest(clientAddr)},
		{"empty message", ReasonKind, &remote.RemoteMessage{}},
		{"disconnect request", ReasonKind, &remote.RemoteMessage{MessageType: &remote.RemoteMessage_DisconnectRequest{DisconnectRequest: &remote.DisconnectRequest{}}}},
	} {
		t.Run(a.what, func(t *testing.T) { wantRejected(a.reason, send(t, c, connectRequest(clientAddr), a.m)) })
	}
	wantRejected(ReasonOrder, send(t, c, batch(n.validBatch(1))))
	wantRejected(ReasonOrder, send(t, c, connectRequest("")))
	wantRejected(ReasonPeer, send(t, c, connectRequest(notMember)))
	wantRejected(ReasonKind, send(t, c, &remote.RemoteMessage{MessageType: &remote.RemoteMessage_ConnectRequest{ConnectRequest: &remote.ConnectRequest{}}}))
	wantRejected(ReasonKind, send(t, c, &remote.RemoteMessage{MessageType: &remote.RemoteMessage_ConnectRequest{ConnectRequest: &remote.ConnectRequest{
		ConnectionType: &remote.ConnectRequest_ClientConnection{ClientConnection: &remote.ClientConnection{}},
	}}}))
	if n.got.Load() != 0 {
		t.Errorf("%d messages of rejected batches arrived", n.got.Load())
	}
	n.checkHealthy(t, key)
}

// Two million empty messages would take 300 MB: they are counted before they are decoded.
func TestCountBeforeDecode(t *testing.T) {
	c := newCodec(newRejections(nil, ""))
	decode := func(m *remote.RemoteMessage) (*remote.RemoteMessage, error) {
		var got remote.RemoteMessage
		return &got, c.Unmarshal(mem.BufferSlice{mem.SliceBuffer(encode(m))}, &got)
	}
	many := &remote.MessageBatch{Envelopes: slices.Repeat([]*remote.MessageEnvelope{{}}, maxEntries)}
	if got, err := decode(batch(many)); err != nil || len(got.GetMessageBatch().Envelopes) != maxEntries {
		t.Error(err)
	}
	many.TypeNames = []string{"x"}
	if got, err := decode(batch(many)); err != errTooManyEntries || got.MessageType != nil {
		t.Error(err)
	}
	// The same batch in two parts, which protobuf would merge.
	half := encode(batch(&remote.MessageBatch{Envelopes: slices.Repeat([]*remote.MessageEnvelope{{}}, maxEntries/2+1)}))
	if n := countEntries(slices.Concat(half, half)); n <= maxEntries {
		t.Errorf("counted %d", n)
	}
	large := &remote.MessageBatch{Envelopes: []*remote.MessageEnvelope{{MessageData: make([]byte, 1<<20)}}}
	if got, err := decode(batch(large)); err != nil || len(got.GetMessageBatch().Envelopes[0].MessageData) != 1<<20 {
		t.Error(err)
	}
	for _, broken := range [][]byte{{0xff}, {0x0a}, {0x0a, 5, 1}, {0x0a, 1, 0xff}, slices.Concat([]byte{0x0a, 2, 0x22, 9}, half)} {
		if n := countEntries(broken); n > maxEntries {
			t.Errorf("% x: %d", broken[:2], n)
		}
	}
	if n := c.rejections.Rejected()[ReasonCount]; n != 1 {
		t.Errorf("counted %d rejections", n)
	}
}

// A peer's dead letter, or a message from a later release, must not close the stream that carries
// all other messages.
func TestDropped(t *testing.T) {
	n, _ := resetNodes(t, Key{})
	b := n.validBatch(4)
	b.TypeNames = append(b.TypeNames, deadLetter, "nactor.actors.OfALaterRelease")
	b.Targets = append(b.Targets, actor.NewPID(n.addr, "node-here"))
	b.Envelopes[1] = &remote.MessageEnvelope{TypeId: 1, Target: 1}
	b.Envelopes[2] = &remote.MessageEnvelope{TypeId: 2}
	if err := send(t, n.client(t, Key{}), connectRequest(clientAddr), batch(b)); err != nil {
		t.Error(err)
	}
	eventually(t, "the other two arrive", func() bool { return n.got.Load() == 2 })
	if r := n.guard.Rejected(); r[ReasonDeadLetter] != 1 || r[ReasonUnknown] != 1 || r[ReasonType]+r[ReasonTarget] != 0 {
		t.Errorf("counted %v", r)
	}
}

func TestPeers(t *testing.T) {
	for name, key := range map[string]Key{"plain": {}, "with a key": keyA()} {
		t.Run(name, func(t *testing.T) {
			a, b := resetNodes(t, key)
			const n = 1000
			from := actor.NewPID(a.addr, "node-a")
			for range n {
				a.system.Root.RequestWithCustomSender(actor.NewPID(b.addr, inbox), wrapperspb.Bytes([]byte("x")), from)
			}
			eventually(t, "all messages arrive", func() bool { return b.got.Load() == n })
			if r := b.guard.Rejected(); total(r) != r[ReasonClosed] {
				t.Errorf("rejected %v", r)
			}
			// The target does not exist, so a dead letter comes back to a sender that does not
			// exist either.
			a.system.Root.RequestWithCustomSender(actor.NewPID(b.addr, "inbox-none"), wrapperspb.Bytes(nil), from)
			eventually(t, "the dead letter comes back", func() bool { return a.guard.Rejected()[ReasonDeadLetter] == 1 })
		})
	}
}

func TestUnauthenticatedOnRemote(t *testing.T) {
	n, _ := resetNodes(t, keyA())
	for name, key := range map[string]Key{"without a key": {}, "with another key": keyB()} {
		c := n.client(t, key)
		if _, err := c.ListProcesses(t.Context(), &remote.ListProcessesRequest{}); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: ListProcesses: %v", name, err)
		}
		if err := send(t, c, connectRequest(clientAddr), batch(n.validBatch(1))); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: Receive: %v", name, err)
		}
	}
	if n.got.Load() != 0 {
		t.Error("an unauthenticated message arrived")
	}
	eventually(t, "both are counted", func() bool {
		r := n.guard.Rejected()
		return r[ReasonPlaintext] > 0 && r[ReasonKey] > 0
	})
	// The clients retry on their own, but only one line a minute is logged.
	if lines := strings.Count(n.log.String(), "\n"); lines != 1 || !strings.Contains(n.log.String(), Property) {
		t.Errorf("%d lines:\n%s", lines, n.log.String())
	}
	n.checkHealthy(t, keyA())
}

// A node whose key does not match its peer's gets an error that explains it.
func TestWrongKeyIsExplained(t *testing.T) {
	keyed, _ := resetNodes(t, keyA())
	plain, _ := resetNodes(t, Key{})
	for _, c := range []struct {
		to   *node
		key  Key
		want string
	}{
		{keyed, keyB(), "the cluster key differs: set nactor.cluster.key to the same secret on every node"},
		{plain, keyA(), "set nactor.cluster.key on that node too"},
	} {
		r, err := NewActorPort(c.key, Policy{Self: "127.0.0.1:1", Target: func(string) bool { return false }})
		if err != nil {
			t.Fatal(err)
		}
		conn, err := grpc.NewClient(c.to.addr, r.dialOptions()...)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err = remote.NewRemotingClient(conn).Receive(t.Context()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Error(err)
		}
	}
}

func TestHalfOpenOnTheRemote(t *testing.T) {
	n, _ := resetNodes(t, keyA())
	for range 500 {
		c, err := net.Dial("tcp", n.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	n.checkHealthy(t, keyA())
	eventually(t, "the oldest are evicted", func() bool { return n.guard.Rejected()[ReasonEvicted] >= 500-maxPending })
}

func TestInvalidPolicy(t *testing.T) {
	any := func(string) bool { return true }
	for what, p := range map[string]Policy{
		"no targets":  {Self: "127.0.0.1:1"},
		"no address":  {Target: any},
		"not linked":  {Self: "127.0.0.1:1", Target: any, Types: []string{"no.Such"}},
		"stop":        {Self: "127.0.0.1:1", Target: any, Types: []string{"actor.Stop"}},
		"poison":      {Self: "127.0.0.1:1", Target: any, Types: []string{"actor.PoisonPill"}},
		"terminated":  {Self: "127.0.0.1:1", Target: any, Types: []string{bytesValue, "actor.Terminated"}},
		"touch":       {Self: "127.0.0.1:1", Target: any, Types: []string{"actor.Touch"}},
		"not message": {Self: "127.0.0.1:1", Target: any, Types: []string{"google.protobuf"}},
	} {
		if _, err := NewActorPort(Key{}, p); err == nil {
			t.Errorf("%s: accepted", what)
		}
	}
}
