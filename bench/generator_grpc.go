package bench

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/grpc/grpcpb"
	"nactor/internal/localcluster"
)

// overGRPC is the protocol of 2.x clients. Its requests are length-prefixed payloads.
type overGRPC struct {
	onPush     func(body []byte) // may be nil
	acceptGzip bool              // as the Java SDK does
}

const (
	grpcPortOffset = 1000
	grpcSuccess    = `"resultCode":200`

	frameHeaderLen = 9
	prefixLen      = 5 // of a gRPC message: compression flag and length
	// receiveWindow is large enough that only the connection's window ever needs an update.
	receiveWindow = 1 << 30
)

// grpcMessage encodes a payload with its length prefix.
func grpcMessage(p *grpcpb.Payload) []byte {
	b, err := proto.MarshalOptions{}.MarshalAppend(binary.BigEndian.AppendUint32([]byte{0}, uint32(proto.Size(p))), p)
	if err != nil {
		panic(err) // only a type or header that is not UTF-8 could cause this
	}
	return b
}

// grpcRequest returns a request as the Java SDK sends it. fields are JSON members.
func grpcRequest(kind, fields string) []byte {
	p := newPayload(kind, `{"headers":{},`+fields+`}`)
	p.Metadata.ClientIp, p.Metadata.Headers = "127.0.0.1", map[string]string{"app": "bench"}
	return grpcMessage(p)
}

func (overGRPC) withToken(request []byte, token string) []byte {
	var p grpcpb.Payload
	if err := proto.Unmarshal(request[prefixLen:], &p); err != nil {
		panic(err) // grpcRequest built it
	}
	p.Metadata.Headers["accessToken"] = token
	return grpcMessage(&p)
}

func (overGRPC) address(addr string) (*net.TCPAddr, error) {
	to, err := overHTTP{}.address(addr)
	if err == nil {
		to.Port += grpcPortOffset
	}
	return to, err
}

// setUp does what an SDK does after it connects. The setup request has no response, so a health
// check shows when the server has handled it.
func (overGRPC) setUp(ctx context.Context, g *generator) error {
	internal := func(kind string) func(int) []byte {
		request := internalRequest(kind)
		return func(int) []byte { return request }
	}
	if err := g.each(ctx, grpcSuccess, internal("ServerCheckRequest")); err != nil {
		return err
	}
	for _, c := range g.conns {
		c.session.(*grpcSession).openPushStream()
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	return localcluster.Await(ctx, func() error { return g.each(ctx, grpcSuccess, internal("HealthCheckRequest")) })
}

// stall closes the flow control window of every stream, as a client does that has stopped reading.
func (overGRPC) stall(g *generator) error {
	for _, c := range g.conns {
		c.session.(*grpcSession).frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		if err := c.flush(); err != nil {
			return err
		}
	}
	return nil
}

// grpcSession speaks just enough HTTP/2 for one call at a time and the stream of pushes. It decodes
// no headers. It ignores the server's flow control windows, which one small request never fills.
type grpcSession struct {
	onPush     func(body []byte)
	acceptGzip bool
	in         bytes.Reader
	frames     *http2.Framer // writes go to a bytes.Buffer, and cannot fail
	encoder    *hpack.Encoder
	headers    bytes.Buffer

	nextStream, callStream, pushStream uint32
	received                           uint32 // bytes since the last window update
	last                               response
	pushes                             []byte // the incomplete push, if any
	pushSize                           int    // of the push that onPush gets, as it was sent
}

func (p overGRPC) newSession(out *bytes.Buffer) session {
	s := &grpcSession{onPush: p.onPush, acceptGzip: p.acceptGzip, nextStream: 1}
	s.frames, s.encoder = http2.NewFramer(out, &s.in), hpack.NewEncoder(&s.headers)
	s.frames.SetReuseFrames()
	out.WriteString(http2.ClientPreface)
	s.frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow})
	s.frames.WriteWindowUpdate(0, receiveWindow)
	return s
}

func (s *grpcSession) send(request []byte) {
	s.last = response{body: s.last.body[:0]}
	s.callStream = s.open("/Request/request", request, true)
}

var setupRequest = grpcRequest("ConnectionSetupRequest",
	`"clientVersion":"Nacos-Java-Client:v2.0.3","tenant":"","labels":{"source":"sdk","module":"naming"},"module":"internal"`)

func (s *grpcSession) openPushStream() {
	s.pushStream = s.open("/BiRequestStream/requestBiStream", setupRequest, false)
}

// open starts a stream with one message.
func (s *grpcSession) open(path string, message []byte, end bool) (id uint32) {
	id, s.nextStream = s.nextStream, s.nextStream+2
	s.headers.Reset()
	headers := [...][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "bench"},
		{"content-type", "application/grpc"}, {"te", "trailers"},
	}
	for _, h := range headers {
		s.encoder.WriteField(hpack.HeaderField{Name: h[0], Value: h[1]})
	}
	if s.acceptGzip {
		s.encoder.WriteField(hpack.HeaderField{Name: "grpc-accept-encoding", Value: "gzip"})
	}
	s.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: s.headers.Bytes(), EndHeaders: true})
	s.frames.WriteData(id, end, message)
	return id
}

func (s *grpcSession) receive(in []byte) (n int, r *response, err error) {
	for len(in)-n >= frameHeaderLen {
		end := n + frameHeaderLen + int(binary.BigEndian.Uint32(in[n:])>>8)
		if end > len(in) {
			break
		}
		s.in.Reset(in[n:end])
		n = end
		frame, err := s.frames.ReadFrame()
		if err != nil {
			return n, nil, err
		}
		ended, err := s.handle(frame)
		switch id := frame.Header().StreamID; {
		case err != nil:
			return n, nil, err
		case ended && id == s.callStream:
			if s.last.body, err = inflate(s.last.body); err != nil {
				return n, nil, err
			}
			r, s.callStream = &s.last, 0
		case ended && id == s.pushStream:
			return n, nil, errors.New("the server ended the client's stream")
		}
	}
	return n, r, nil
}

// handle handles a frame, and reports whether it ends its stream.
func (s *grpcSession) handle(frame http2.Frame) (ended bool, err error) {
	switch f := frame.(type) {
	case *http2.DataFrame:
		s.received += f.Length
		if s.received > receiveWindow/2 {
			s.frames.WriteWindowUpdate(0, s.received)
			s.received = 0
		}
		if f.StreamID == s.pushStream {
			return false, s.handlePushes(f.Data())
		}
		s.last.body = append(s.last.body, f.Data()...)
	case *http2.HeadersFrame:
		return f.StreamEnded(), nil
	case *http2.RSTStreamFrame:
		return true, nil
	case *http2.GoAwayFrame:
		return false, fmt.Errorf("the server is closing the connection: %v %s", f.ErrCode, f.DebugData())
	case *http2.SettingsFrame:
		if !f.IsAck() {
			s.frames.WriteSettingsAck()
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			s.frames.WritePing(true, f.Data)
		}
	}
	return false, nil
}

var inflaters = sync.Pool{New: func() any { return new(gzip.Reader) }}

// inflate returns a length-prefixed message as it would be without compression.
func inflate(message []byte) ([]byte, error) {
	if len(message) < prefixLen || message[0] == 0 {
		return message, nil
	}
	z := inflaters.Get().(*gzip.Reader)
	defer inflaters.Put(z)
	if err := z.Reset(bytes.NewReader(message[prefixLen:])); err != nil {
		return nil, fmt.Errorf("decompress a message: %w", err)
	}
	plain, err := io.ReadAll(z)
	if err != nil {
		return nil, fmt.Errorf("decompress a message: %w", err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(plain))), plain...), nil
}

// handlePushes reports and acknowledges the pushes that data completes.
func (s *grpcSession) handlePushes(data []byte) error {
	rest := append(s.pushes, data...)
	for len(rest) >= prefixLen {
		end := prefixLen + int(binary.BigEndian.Uint32(rest[1:]))
		if end > len(rest) {
			break
		}
		message, err := inflate(rest[:end])
		if err != nil {
			return err
		}
		s.pushSize = end
		var p grpcpb.Payload
		if err := proto.Unmarshal(message[prefixLen:], &p); err != nil {
			return fmt.Errorf("decode a push: %w", err)
		}
		rest = rest[end:]
		body := p.GetBody().GetValue()
		if s.onPush != nil {
			s.onPush(body)
		}
		if _, id, found := bytes.Cut(body, []byte(`"requestId":"`)); found {
			id, _, _ = bytes.Cut(id, []byte(`"`))
			kind := strings.TrimSuffix(p.GetMetadata().GetType(), "Request") + "Response"
			s.frames.WriteData(s.pushStream, false,
				grpcMessage(newPayload(kind, `{"resultCode":200,"success":true,"requestId":"`+string(id)+`"}`)))
		}
	}
	s.pushes = append(s.pushes[:0], rest...)
	return nil
}

func newPayload(kind, body string) *grpcpb.Payload {
	return &grpcpb.Payload{Metadata: &grpcpb.Metadata{Type: kind}, Body: &anypb.Any{Value: []byte(body)}}
}
