package guard

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

// fakeStream is a stream whose messages come from a slice.
type fakeStream struct {
	grpc.ServerStream
	ctx  context.Context
	rest []*remote.RemoteMessage
}

func (w *fakeStream) Context() context.Context { return w.ctx }
func (w *fakeStream) SendMsg(any) error        { return nil }
func (w *fakeStream) RecvMsg(m any) error {
	if len(w.rest) == 0 {
		return io.EOF
	}
	// Like gRPC, decode into m, so that nothing is shared with the sender.
	err := proto.Unmarshal(encode(w.rest[0]), m.(proto.Message))
	w.rest = w.rest[1:]
	if err != nil {
		return status.Error(codes.Internal, err.Error())
	}
	return nil
}

// receive passes messages through the guard to Proto.Actor's handler.
func (n *node) receive(messages ...*remote.RemoteMessage) error {
	return n.guard.stream(n.srv, &fakeStream{ctx: context.Background(), rest: messages}, &grpc.StreamServerInfo{}, n.serve)
}

// capturing starts a node whose handler has been captured.
func capturing(t testing.TB) *node {
	n, _ := resetNodes(t, Key{})
	if err := send(t, n.client(t, Key{}), connectRequest(clientAddr)); err != nil {
		t.Fatal(err)
	}
	<-n.ready
	return n
}

// A panic in Proto.Actor ends the stream, not the process.
func TestPanicIsContained(t *testing.T) {
	var log logBuffer
	r, err := NewActorPort(Key{}, Policy{Self: "127.0.0.1:1", Target: func(string) bool { return true }, Filter: Filter{Logger: slog.New(slog.NewTextHandler(&log, nil))}})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		err := r.stream(nil, &fakeStream{ctx: t.Context()}, &grpc.StreamServerInfo{}, func(any, grpc.ServerStream) error { panic("index out of range") })
		if status.Code(err) != codes.Internal {
			t.Error(err)
		}
	}
	if r.Rejected()[ReasonPanic] != 3 || strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "index out of range") {
		t.Errorf("%v\n%s", r.Rejected(), log.String())
	}
	if err := r.stream(nil, &fakeStream{ctx: t.Context()}, &grpc.StreamServerInfo{}, func(any, grpc.ServerStream) error { return errors.New("x") }); status.Code(err) != codes.InvalidArgument {
		t.Error(err)
	}
}

// These panics are why the guard exists. If this test fails, Proto.Actor has become more robust.
func TestUnguardedRemotePanics(t *testing.T) {
	n := capturing(t)
	for what, b := range map[string]*remote.MessageBatch{
		"target":     {Envelopes: []*remote.MessageEnvelope{{Target: 7}}},
		"type":       {Targets: []*actor.PID{{}}, Envelopes: []*remote.MessageEnvelope{{TypeId: 9}}},
		"sender":     {Targets: []*actor.PID{{}}, TypeNames: []string{bytesValue}, Envelopes: []*remote.MessageEnvelope{{Sender: 1}}},
		"serializer": {Targets: []*actor.PID{{}}, TypeNames: []string{bytesValue}, Envelopes: []*remote.MessageEnvelope{{SerializerId: 2}}},
		"name":       {Targets: []*actor.PID{{}}, TypeNames: []string{"no.Such"}, Envelopes: []*remote.MessageEnvelope{{}}},
		"terminated": {Targets: []*actor.PID{{}}, TypeNames: []string{"actor.Terminated"}, Envelopes: []*remote.MessageEnvelope{{}}},
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", what)
				}
			}()
			n.serve(n.srv, &fakeStream{ctx: t.Context(), rest: []*remote.RemoteMessage{connectRequest(clientAddr), batch(b)}})
		}()
	}
}

// random returns a batch that is mostly valid.
func (n *node) random(r *rand.Rand) *remote.MessageBatch {
	pick := func(s ...string) string { return s[r.IntN(len(s))] }
	// Each part is usually valid, so that some whole batches pass too.
	name := func() string {
		if r.IntN(16) > 0 {
			return pick(bytesValue, stringValue)
		}
		return pick("", "actor.Stop", "actor.PID", "actor.Terminated", "actor.Watch", deadLetter, "remote.ActorPidRequest", "no.Such", "remote.JsonMessage")
	}
	address := func(right string) string {
		if r.IntN(16) > 0 {
			return right
		}
		return pick("", "nonhost", clientAddr, n.addr, ":", "127.0.0.1:1")
	}
	id := func() string {
		if r.IntN(16) > 0 {
			return pick(inbox, "inbox-none")
		}
		return pick("", "inbox", "activator", "EndpointSupervisor", "future$1", "$1", n.grain.Id, "inbox-"+strings.Repeat("x", 1000))
	}
	index := func(length int) int32 {
		if r.IntN(64) > 0 {
			return int32(r.IntN(max(length, 1)))
		}
		return []int32{-1, math.MinInt32, math.MaxInt32, int32(length), int32(length) + 1}[r.IntN(5)]
	}
	rare := func(x int32) int32 {
		if r.IntN(64) > 0 {
			return 0
		}
		return x
	}
	data := func() []byte {
		if r.IntN(8) > 0 {
			return encode(wrapperspb.String("x"))
		}
		b := make([]byte, r.IntN(20))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		return b
	}
	b := &remote.MessageBatch{}
	for range r.IntN(4) {
		b.TypeNames = append(b.TypeNames, name())
	}
	for range r.IntN(4) {
		b.Targets = append(b.Targets, &actor.PID{Address: address(n.addr), Id: id(), RequestId: uint32(rare(3))})
	}
	for range r.IntN(4) {
		b.Senders = append(b.Senders, &actor.PID{Address: address(clientAddr), Id: id()})
	}
	for range r.IntN(6) {
		e := &remote.MessageEnvelope{
			TypeId: index(len(b.TypeNames)), Target: index(len(b.Targets)), MessageData: data(), SerializerId: rare(int32(r.IntN(5)) - 2),
			TargetRequestId: uint32(rare(1)), SenderRequestId: uint32(rare(7)),
		}
		if r.IntN(2) > 0 {
			e.Sender = index(len(b.Senders) + 1)
		}
		if r.IntN(8) == 0 {
			e.MessageHeader = &remote.MessageHeader{HeaderData: map[string]string{"": "x"}}
		}
		b.Envelopes = append(b.Envelopes, e)
	}
	return b
}

func TestFuzzedBatches(t *testing.T) {
	batches := 100_000
	if !tier.IsFull {
		batches = 10_000
	}
	n := capturing(t)
	r := randtest.New(t)
	passed := 0
	for range batches {
		b := n.random(r)
		// Nothing listens at clientAddr, so remove the senders that would get a response.
		for _, e := range b.Envelopes {
			if e.Sender > 0 && int(e.Sender) <= len(b.Senders) && e.Target >= 0 && int(e.Target) < len(b.Targets) && b.Targets[e.Target].Id != inbox {
				e.Sender = 0
			}
		}
		if n.receive(connectRequest(clientAddr), batch(b)) == nil && len(b.Envelopes) > 0 {
			passed++
		}
	}
	t.Logf("%d of %d passed, %d messages; rejected %v", passed, batches, n.got.Load(), n.guard.Rejected())
	if passed < batches/100 || passed > batches*9/10 {
		t.Errorf("%d of %d batches passed: the generator needs adjusting", passed, batches)
	}
	n.checkHealthy(t, Key{})
}

// FuzzRemoteBatch passes any batch that decodes through the guard to Proto.Actor's handler, which
// must neither panic nor reach a protected actor.
func FuzzActorPortBatch(f *testing.F) {
	n := capturing(f)
	seed := &node{addr: "127.0.0.1:9000", grain: n.grain} // inputs outlive the port of one run
	f.Add(encode(seed.validBatch(2)))
	f.Add(encode(&remote.MessageBatch{Envelopes: []*remote.MessageEnvelope{{Target: 7, TypeId: 9}}}))
	f.Add(encode(&remote.MessageBatch{
		TypeNames: []string{"actor.Stop"}, Targets: []*actor.PID{actor.NewPID(seed.addr, n.grain.Id)}, Envelopes: []*remote.MessageEnvelope{{}},
	}))
	f.Add(encode(&remote.MessageBatch{
		TypeNames: []string{"actor.Terminated"}, Targets: []*actor.PID{actor.NewPID(seed.addr, inbox)}, Envelopes: []*remote.MessageEnvelope{{}},
	}))
	r := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		f.Add(encode(seed.random(r)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var b remote.MessageBatch
		if proto.Unmarshal(data, &b) != nil {
			return
		}
		for _, p := range b.Targets {
			if p.Address == seed.addr {
				p.Address = n.addr
			}
		}
		// A response would dial the sender, which is not under test.
		for _, e := range b.Envelopes {
			if e.Sender > 0 && int(e.Sender) <= len(b.Senders) {
				e.Sender = 0
			}
		}
		err := n.receive(connectRequest(clientAddr), batch(&b))
		if n.guard.Rejected()[ReasonPanic] > 0 || n.bad.Load() > 0 {
			t.Fatalf("%v: %v", err, &b)
		}
	})
}
