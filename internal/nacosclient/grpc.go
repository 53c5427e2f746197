package nacosclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fastjson"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/grpc/grpcpb"
	"nactor/internal/sys/network"
)

const (
	setupTimeout      = 5 * time.Second // for the server to register a new connection
	setupPollInterval = 20 * time.Millisecond
	// keepaliveInterval is how often the connection is probed, since a stalled server does not
	// close it.
	keepaliveInterval = 3 * time.Second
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
	return fmt.Sprintf("the server returned error %d: %.300s", e.code, e.message)
}

// HasCode reports whether err is a gRPC response with the given error code.
func HasCode(err error, code int) bool {
	r, ok := errors.AsType[*responseError](err)
	return ok && r.code == code
}

// DialOptions configure a [Conn].
type DialOptions struct {
	ClientVersion string // shown in the server's list of connections
	ClientIP      string // selects a config's beta release
	asMember      bool   // connects to the port between the nodes, one above that of the clients
	// OnPush, if set, receives the server's pushes one at a time. It must not block.
	OnPush func(kind string, body []byte)
}

// Conn is a gRPC connection of a 2.x naming client. It does not reconnect.
type Conn struct {
	client   *Client
	cc       *grpc.ClientConn
	stream   grpc.ClientStream
	onPush   func(kind string, body []byte)
	ip       string
	asMember bool

	sendMu sync.Mutex // serializes sends on the stream
	wg     sync.WaitGroup
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// GRPCAddress returns the host:port of the server's gRPC port, which is 1000 above its HTTP port.
func (c *Client) GRPCAddress() string { return c.addressAbove(1000) }

func (c *Client) addressAbove(offset int) string {
	const defaultPort = 8848
	u, err := url.Parse(c.url)
	if err != nil {
		return c.name
	}
	port, _ := strconv.Atoi(u.Port())
	return net.JoinHostPort(u.Hostname(), strconv.Itoa(cmp.Or(port, defaultPort)+offset))
}

// Dial opens a connection that lasts until ctx is done, and returns once the server accepts
// requests over it. The client's Token, OnDenied, Timeout, MaxResponse and GRPCTLS options apply.
func (c *Client) Dial(ctx context.Context, o DialOptions) (*Conn, error) {
	creds := insecure.NewCredentials()
	if c.options.GRPCTLS {
		creds = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	dialer := network.Of(ctx).GRPC()
	if c.options.DialGRPC != nil {
		dialer = grpc.WithContextDialer(c.options.DialGRPC)
	}
	limit := c.options.MaxResponse
	address, labels := c.GRPCAddress(), map[string]string{"source": "sdk", "module": "naming"}
	if o.asMember {
		address, labels = c.addressAbove(1001), map[string]string{"source": "cluster"}
	}
	cc, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(creds), dialer,
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(limit), grpc.MaxCallSendMsgSize(limit)))
	if err != nil {
		return nil, err
	}
	conn := &Conn{client: c, cc: cc, onPush: o.OnPush, ip: o.ClientIP, asMember: o.asMember}
	conn.ctx, conn.cancel = context.WithCancelCause(ctx)
	if err := conn.setup(o.ClientVersion, labels); err != nil {
		conn.Close()
		return nil, fmt.Errorf("connect to the gRPC port %s: %w", address, err)
	}
	return conn, nil
}

func (c *Conn) setup(clientVersion string, labels map[string]string) error {
	// Send a unary request first: the stream is bound to the connection that it opens.
	if err := c.Request("ServerCheckRequest", struct{}{}, nil); err != nil {
		return err
	}
	var err error
	c.stream, err = c.cc.NewStream(c.ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream")
	if err != nil {
		return err
	}
	if err := c.send("ConnectionSetupRequest", map[string]any{
		"clientVersion": clientVersion,
		"tenant":        "",
		"labels":        labels,
		"abilityTable":  struct{}{},
	}); err != nil {
		return err
	}
	c.wg.Go(c.receive)
	// Not every version acknowledges the setup, so poll until requests succeed.
	for deadline := time.Now().Add(setupTimeout); ; {
		err := c.Request("HealthCheckRequest", struct{}{}, nil)
		if err == nil {
			break
		}
		if _, starting := errors.AsType[*responseError](err); !starting || time.Now().After(deadline) {
			return err
		}
		select {
		case <-time.After(setupPollInterval):
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
	c.wg.Go(c.keepalive)
	return nil
}

// Done returns a channel that is closed when the connection has ended. Close must still be called.
func (c *Conn) Done() <-chan struct{} { return c.ctx.Done() }

// Err returns why the connection has ended, or nil.
func (c *Conn) Err() error { return context.Cause(c.ctx) }

// Abort ends the connection with an error, without waiting.
func (c *Conn) Abort(cause error) { c.cancel(cause) }

// Close ends the connection and waits for its goroutines.
func (c *Conn) Close() {
	c.cancel(context.Canceled)
	c.cc.Close()
	c.wg.Wait()
}

// keepalive ends the connection when the server stops responding.
func (c *Conn) keepalive() {
	t := time.NewTicker(keepaliveInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			err := c.Request("HealthCheckRequest", struct{}{}, nil)
			if status.Code(err) == codes.DeadlineExceeded { // retry once: closing on a brief stall would drop all registrations
				err = c.Request("HealthCheckRequest", struct{}{}, nil)
			}
			if err != nil {
				c.cancel(err)
				return
			}
		case <-c.ctx.Done():
			return
		}
	}
}

// receive acknowledges the server's pushes and passes them to onPush. A request to reconnect to
// another server, for load balancing, is acknowledged but ignored, because reconnecting would
// briefly drop the registered instances.
func (c *Conn) receive() {
	for {
		m := &grpcpb.Payload{}
		if err := c.stream.RecvMsg(m); err != nil {
			c.cancel(fmt.Errorf("connection closed: %w", err))
			return
		}
		kind, body := m.GetMetadata().GetType(), m.GetBody().GetValue()
		if kind == "SetupAckRequest" {
			continue
		}
		// An acknowledgment without an ID is useless but harmless.
		ack := map[string]any{"requestId": fastjson.GetString(body, "requestId"), "resultCode": 200}
		if err := c.send(strings.TrimSuffix(kind, "Request")+"Response", ack); err != nil {
			c.cancel(err)
			return
		}
		if c.onPush != nil {
			c.onPush(kind, body)
		}
	}
}

func (c *Conn) encode(kind string, value any) (*grpcpb.Payload, error) {
	body, err := json.Marshal(value)
	metadata := &grpcpb.Metadata{Type: kind, ClientIp: c.ip, Headers: map[string]string{}}
	if token := c.client.token(); token != "" {
		metadata.Headers["accessToken"] = token
	}
	if c.asMember { // Nacos 3 requires the server identity
		for name := range c.client.options.Header {
			metadata.Headers[name] = c.client.options.Header.Get(name)
		}
	}
	return &grpcpb.Payload{Metadata: metadata, Body: &anypb.Any{Value: body}}, err
}

// send sends a message over the stream.
func (c *Conn) send(kind string, value any) error {
	m, err := c.encode(kind, value)
	if err != nil {
		return err
	}
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	return c.stream.SendMsg(m)
}

// Request sends a request and decodes the result into response, unless that is nil.
func (c *Conn) Request(kind string, request, response any) error {
	m, err := c.encode(kind, request)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.client.options.Timeout)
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
	if response == nil {
		return nil
	}
	return json.Unmarshal(body, response)
}
