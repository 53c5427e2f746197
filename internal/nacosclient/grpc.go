package nacosclient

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
)

const (
	setupTime  = 5 * time.Second // until a new connection is known to the server
	setupPause = 20 * time.Millisecond
	// aliveEvery is how often a connection is tried out: a server that stands still does not close it.
	aliveEvery = 3 * time.Second
)

// Error codes of gRPC responses.
const (
	CodeUnregistered = 301 // the server does not know the connection
	CodeNoHandler    = 302 // the server does not know the request type
	codeDenied       = 403
)

// responseError is a gRPC response that reports a failure.
type responseError struct {
	code    int
	message string
}

func (e *responseError) Error() string {
	return fmt.Sprintf("it answers %d: %.300s", e.code, e.message)
}

// HasCode reports whether err is a gRPC response with the given error code.
func HasCode(err error, code int) bool {
	r, ok := errors.AsType[*responseError](err)
	return ok && r.code == code
}

// DialOptions configure a [Conn].
type DialOptions struct {
	Address       string // host:port of the gRPC port
	TLS           bool
	ClientVersion string // the server lists the connection under it
	// Pushed, if set, receives the server's pushes one at a time. It must return soon.
	Pushed func(kind string, body []byte)
}

// Conn is a gRPC connection of a 2.x naming client. It does not reconnect.
type Conn struct {
	client *Client
	cc     *grpc.ClientConn
	stream grpc.ClientStream
	pushed func(kind string, body []byte)

	sending sync.Mutex // held while something is sent over the stream
	wg      sync.WaitGroup
	ended   context.Context
	end     context.CancelCauseFunc
}

// Dial opens a connection that lasts until ctx ends, and returns once the server accepts requests
// over it. The client's Token, Denied, Timeout and MaxResponse options apply.
func (c *Client) Dial(ctx context.Context, o DialOptions) (*Conn, error) {
	security := insecure.NewCredentials()
	if o.TLS {
		security = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	limit := c.options.MaxResponse
	cc, err := grpc.NewClient("passthrough:///"+o.Address, grpc.WithTransportCredentials(security), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(limit), grpc.MaxCallSendMsgSize(limit)))
	if err != nil {
		return nil, err
	}
	conn := &Conn{client: c, cc: cc, pushed: o.Pushed}
	conn.ended, conn.end = context.WithCancelCause(ctx)
	if err := conn.begin(o.ClientVersion); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (c *Conn) begin(clientVersion string) error {
	// A request first: the stream belongs to the connection that this one makes.
	if err := c.Request("ServerCheckRequest", struct{}{}, nil); err != nil {
		return err
	}
	var err error
	c.stream, err = c.cc.NewStream(c.ended, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream")
	if err != nil {
		return err
	}
	if err := c.send("ConnectionSetupRequest", map[string]any{
		"clientVersion": clientVersion, "tenant": "", "labels": map[string]string{"source": "sdk", "module": "naming"}, "abilityTable": struct{}{},
	}); err != nil {
		return err
	}
	c.wg.Go(c.receive)
	// Not every version says when it knows the connection.
	for late := time.Now().Add(setupTime); ; {
		err := c.Request("HealthCheckRequest", struct{}{}, nil)
		if err == nil {
			break
		}
		if _, starting := errors.AsType[*responseError](err); !starting || time.Now().After(late) {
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

// Done is closed when the connection has ended. It must still be closed.
func (c *Conn) Done() <-chan struct{} { return c.ended.Done() }

// Err returns why the connection has ended, or nil.
func (c *Conn) Err() error { return context.Cause(c.ended) }

// Abort ends the connection with an error, without waiting.
func (c *Conn) Abort(why error) { c.end(why) }

// Close ends the connection and waits for its goroutines.
func (c *Conn) Close() {
	c.end(context.Canceled)
	c.cc.Close()
	c.wg.Wait()
}

// stayAlive ends the connection when the server does not answer any more.
func (c *Conn) stayAlive() {
	t := time.NewTicker(aliveEvery)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			err := c.Request("HealthCheckRequest", struct{}{}, nil)
			if status.Code(err) == codes.DeadlineExceeded { // it may stand still for a moment, and what is registered would go with the connection
				err = c.Request("HealthCheckRequest", struct{}{}, nil)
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

// receive answers what the server sends. A request to reconnect elsewhere, for load balancing, is
// acknowledged but ignored: registered instances would be missing for a moment.
func (c *Conn) receive() {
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

func (c *Conn) frame(kind string, value any) (*grpcpb.Payload, error) {
	body, err := json.Marshal(value)
	metadata := &grpcpb.Metadata{Type: kind}
	if token := c.client.token(); token != "" {
		metadata.Headers = map[string]string{"accessToken": token}
	}
	return &grpcpb.Payload{Metadata: metadata, Body: &anypb.Any{Value: body}}, err
}

// send sends a message over the stream.
func (c *Conn) send(kind string, value any) error {
	m, err := c.frame(kind, value)
	if err != nil {
		return err
	}
	c.sending.Lock()
	defer c.sending.Unlock()
	return c.stream.SendMsg(m)
}

// Request sends a request and reads the answer into answer, unless that is nil.
func (c *Conn) Request(kind string, request, answer any) error {
	m, err := c.frame(kind, request)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ended, c.client.options.Timeout)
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
		c.client.denied()
	}
	if result.ResultCode != 200 {
		return &responseError{result.ErrorCode, result.Message}
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(body, answer)
}
