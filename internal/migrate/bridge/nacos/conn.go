package nacos

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/grpc/grpcpb"
	"nactor/internal/wake"
)

const (
	answerTime = 5 * time.Second // for an answer
	setupTime  = 5 * time.Second // until a new connection is known to the server
	setupPause = 20 * time.Millisecond
	// aliveEvery is how often a connection is tried out: a server that stands still does not close it.
	aliveEvery = 3 * time.Second

	maxMessage = 64 << 20
)

// Errors of a server that does not know a connection, a request, or a token.
const (
	codeUnregistered = 301
	codeNoHandler    = 302
	codeDenied       = 403
)

// refused is an answer that is an error.
type refused struct {
	code    int
	message string
}

func (e *refused) Error() string { return fmt.Sprintf("it answers %d: %.300s", e.code, e.message) }

func isRefused(err error, code int) bool {
	r, ok := errors.AsType[*refused](err)
	return ok && r.code == code
}

// conn is one client of 2.x, as the server sees it.
type conn struct {
	cc     *grpc.ClientConn
	stream grpc.ClientStream
	header func() map[string]string
	pushed func(kind string, body []byte)
	denied wake.Signal

	sending sync.Mutex // held while something is sent over the stream
	wg      sync.WaitGroup
	ended   context.Context
	end     context.CancelCauseFunc
}

// dial connects to the gRPC port of a server, and returns when it takes registrations. pushed is called with what the server
// sends by itself, one message after the other; it must return soon.
func (s *Server) dial(ctx context.Context, pushed func(kind string, body []byte)) (*conn, error) {
	security := insecure.NewCredentials()
	if s.options.TLS {
		security = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	cc, err := grpc.NewClient("passthrough:///"+s.grpcAddress, grpc.WithTransportCredentials(security), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)))
	if err != nil {
		return nil, err
	}
	c := &conn{cc: cc, header: s.header, pushed: pushed, denied: s.Denied}
	c.ended, c.end = context.WithCancelCause(ctx)
	if err := c.begin(); err != nil {
		c.close(err)
		return nil, fmt.Errorf("connect to the gRPC port of the other server, %s: %w", s.grpcAddress, err)
	}
	return c, nil
}

func (c *conn) begin() error {
	// A request first: the stream belongs to the connection that this one makes.
	if err := c.ask("ServerCheckRequest", struct{}{}, nil); err != nil {
		return err
	}
	var err error
	c.stream, err = c.cc.NewStream(c.ended, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream")
	if err != nil {
		return err
	}
	if err := c.send("ConnectionSetupRequest", map[string]any{
		"clientVersion": "Nactor-Bridge:v1", "tenant": "", "labels": map[string]string{"source": "sdk", "module": "naming"}, "abilityTable": struct{}{},
	}); err != nil {
		return err
	}
	c.wg.Go(c.receive)
	// Not every version says when it knows the connection.
	for late := time.Now().Add(setupTime); ; {
		err := c.ask("HealthCheckRequest", struct{}{}, nil)
		if err == nil {
			break
		}
		if _, starting := errors.AsType[*refused](err); !starting || time.Now().After(late) {
			return err
		}
		select {
		case <-time.After(setupPause):
		case <-c.ended.Done():
			return context.Cause(c.ended)
		}
	}
	c.wg.Go(c.stayAlive)
	return nil
}

// close ends the connection and waits for its goroutines.
func (c *conn) close(why error) {
	c.end(why)
	c.cc.Close()
	c.wg.Wait()
}

// stayAlive ends the connection when the server does not answer any more.
func (c *conn) stayAlive() {
	t := time.NewTicker(aliveEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			err := c.ask("HealthCheckRequest", struct{}{}, nil)
			if status.Code(err) == codes.DeadlineExceeded { // it may stand still for a moment, and what is registered would go with the connection
				err = c.ask("HealthCheckRequest", struct{}{}, nil)
			}
			if err != nil {
				c.end(err)
				return
			}
		case <-c.ended.Done():
			return
		}
	}
}

// receive answers what the server sends. It may ask to connect again, elsewhere, to have as many clients as others. The bridge stays: what it has
// registered would be missing for a moment.
func (c *conn) receive() {
	for {
		m := &grpcpb.Payload{}
		if err := c.stream.RecvMsg(m); err != nil {
			c.end(fmt.Errorf("the connection has ended: %w", err))
			return
		}
		kind, body := m.GetMetadata().GetType(), m.GetBody().GetValue()
		if kind == "SetupAckRequest" {
			continue
		}
		var request struct{ RequestID string }
		_ = json.Unmarshal(body, &request) // without an id the answer is of no use, and does no harm
		if err := c.send(strings.TrimSuffix(kind, "Request")+"Response", map[string]any{"requestId": request.RequestID, "resultCode": 200}); err != nil {
			c.end(err)
			return
		}
		if c.pushed != nil {
			c.pushed(kind, body)
		}
	}
}

func (c *conn) frame(kind string, value any) (*grpcpb.Payload, error) {
	body, err := json.Marshal(value)
	return &grpcpb.Payload{Metadata: &grpcpb.Metadata{Type: kind, Headers: c.header()}, Body: &anypb.Any{Value: body}}, err
}

// send sends a message over the stream.
func (c *conn) send(kind string, value any) error {
	m, err := c.frame(kind, value)
	if err != nil {
		return err
	}
	c.sending.Lock()
	defer c.sending.Unlock()
	return c.stream.SendMsg(m)
}

// ask sends a request and reads the answer into answer, unless that is nil.
func (c *conn) ask(kind string, request, answer any) error {
	m, err := c.frame(kind, request)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ended, answerTime)
	defer cancel()
	reply := &grpcpb.Payload{}
	if err := c.cc.Invoke(ctx, "/Request/request", m, reply); err != nil {
		return err
	}
	body := reply.GetBody().GetValue()
	var result struct {
		ResultCode, ErrorCode int
		Message               string
	}
	if err := json.Unmarshal(body, &result); err != nil {
		return fmt.Errorf("read a %s: %w", reply.GetMetadata().GetType(), err)
	}
	if result.ErrorCode == codeDenied {
		c.denied.Send()
	}
	if result.ResultCode != 200 {
		return &refused{result.ErrorCode, result.Message}
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(body, answer)
}
