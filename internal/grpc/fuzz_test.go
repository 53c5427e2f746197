package grpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"nactor/internal/grpc/grpcpb"
)

// fuzzKinds are the unary request types, plus an unknown one.
var fuzzKinds = []string{typeInstance, typeBatch, typePersistent, typeQuery, typeList, typeSubscribe, typeHealthCheck, typeServerCheck, "x"}

// detachedTransport returns a transport that no gRPC server reads, and the context of a call on it.
func detachedTransport(t testing.TB) (*transport, context.Context) {
	conn, _ := net.Pipe()
	tr := &transport{
		Conn: conn, listener: &trackingListener{}, id: "1_127.0.0.1_2", remote: netip.MustParseAddrPort("127.0.0.1:2"),
		remoteIP: "127.0.0.1", registered: make(chan struct{}),
	}
	return tr, grpcpeer.NewContext(t.Context(), &grpcpeer.Peer{Addr: tr.RemoteAddr()})
}

// checkResponse fails the test unless out is JSON with a success field and does not report a panic.
func checkResponse(t *testing.T, m *message) {
	t.Helper()
	out := m.payload()
	var a map[string]any
	if err := json.Unmarshal(out.GetBody().GetValue(), &a); err != nil {
		t.Fatalf("%s: %v", out.GetBody().GetValue(), err)
	}
	if _, ok := a["success"].(bool); !ok || a["message"] == "internal server error" {
		t.Fatalf("got %s", out.GetBody().GetValue())
	}
}

// Every request gets a JSON response with a success field. The seeds pair each type with each body,
// valid or not.
func FuzzAccept(f *testing.F) {
	for i := range fuzzKinds {
		for _, body := range []string{``, `null`, `{`, `{"serviceName":"s"}`,
			`{` + orders + `,"type":"registerInstance",` + instanceJSON("10.0.0.1") + `}`,
			`{` + orders + `,"type":"deregisterInstance",` + instanceJSON("10.0.0.1") + `}`,
			`{` + orders + `,"type":"batchRegisterInstance","instances":[null,{"ip":"1.1.1.1"}]}`,
			`{"serviceName":"a@@b@@c","subscribe":true}`, `{"pageSize":-1}`,
			`{` + orders + `,"subscribe":true,"clusters":"a,b,"}`, `{` + orders + `,"cluster":"c","healthyOnly":true}`,
			`{"groupName":"g","pageNo":2,"pageSize":1}`,
			`{` + orders + `,"type":"registerInstance","instance":{"ip":"::1","port":1,"weight":1e308,` +
				`"metadata":{"preserved.heart.beat.timeout":"9e18"}}}`} {
			f.Add(byte(i), []byte(body))
		}
	}
	r := newRig(f, nil)
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		tr, ctx := detachedTransport(t)
		c, err := r.server.addClient(tr, newIdentity(setupRequest{}, nil))
		if err != nil {
			t.Fatal(err)
		}
		defer r.server.removeClient(c)
		checkResponse(t, r.server.acceptInTurn(ctx, newPayload(fuzzKinds[int(kind)%len(fuzzKinds)], body)))
	})
}

// scriptedStream is a stream whose client sends the given messages and reads everything.
type scriptedStream struct {
	grpc.ServerStream
	ctx  context.Context
	in   [][]byte
	sent atomic.Int64
	bad  atomic.Pointer[string]
}

func (s *scriptedStream) Context() context.Context { return s.ctx }

func (s *scriptedStream) RecvMsg(m any) error {
	if len(s.in) == 0 {
		return io.EOF
	}
	next := s.in[0]
	s.in = s.in[1:]
	if err := proto.Unmarshal(next, m.(proto.Message)); err != nil {
		return fmt.Errorf("as gRPC does: %w", err)
	}
	return nil
}

func (s *scriptedStream) SendMsg(m any) error {
	if p, ok := m.(*message); !ok || !json.Valid(p.payload().GetBody().GetValue()) {
		text := fmt.Sprint(m)
		s.bad.Store(&text)
		return errors.New("invalid message")
	}
	s.sent.Add(1)
	return nil
}

// Arbitrary bytes, sent as a request or as a sequence of stream messages, lead to a response or to
// the end of the stream. This covers protobuf decoding, setup and acks.
func FuzzFrames(f *testing.F) {
	marshal := func(kind, body string) []byte {
		b, err := proto.Marshal(newPayload(kind, []byte(body)))
		if err != nil {
			f.Fatal(err)
		}
		return b
	}
	join := func(frames ...[]byte) (out []byte) {
		for _, b := range frames {
			out = protowire.AppendBytes(out, b)
		}
		return out
	}
	set := marshal(typeSetup, `{"clientVersion":"v","tenant":"t","labels":{"source":"sdk","module":"naming","AppName":"a"}}`)
	f.Add(join(set, marshal("NotifySubscriberResponse", `{"requestId":"1","resultCode":200}`)))
	f.Add(join(set, set, marshal("ClientDetectionResponse", `{}`), marshal(typeQuery, `{"serviceName":"s"}`)))
	f.Add(join(marshal(typeSetup, `{"labels":[]}`), marshal(typeSetup, `null`), []byte{0xff}))
	f.Add(join(marshal("", ``), nil, set))
	for _, kind := range fuzzKinds {
		f.Add(join(marshal(kind, `{`+orders+`,"type":"registerInstance",`+instanceJSON("10.0.0.1")+`}`)))
	}
	r := newRig(f, nil)
	f.Fuzz(func(t *testing.T, data []byte) {
		var frames [][]byte
		for len(data) > 0 && len(frames) < 20 {
			one, n := protowire.ConsumeBytes(data)
			if n < 0 {
				one, n = data, len(data)
			}
			frames, data = append(frames, one), data[n:]
		}
		tr, ctx := detachedTransport(t)
		s := &scriptedStream{ctx: ctx, in: frames}
		if err := r.server.stream(nil, s); err != nil {
			t.Fatal(err)
		}
		if bad := s.bad.Load(); bad != nil {
			t.Fatalf("sent %s", *bad)
		}
		if r.server.Len() != 0 {
			t.Fatal("the client was not removed")
		}
		c, err := r.server.addClient(tr, newIdentity(setupRequest{}, nil))
		if err != nil {
			t.Fatal(err)
		}
		defer r.server.removeClient(c)
		for _, b := range frames {
			in := &grpcpb.Payload{}
			if proto.Unmarshal(b, in) == nil {
				checkResponse(t, r.server.acceptInTurn(ctx, in))
			}
		}
	})
}
