// Package grpctest has a 2.x client for tests that need many connections.
package grpctest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/grpc/grpcpb"
)

// Client is a minimal 2.x client on one connection. It has none of an SDK's caches, queues and
// threads, so one process can run thousands. It acks pushes like an SDK, but does not reconnect.
type Client struct {
	conn   *grpc.ClientConn
	stream grpc.ClientStream
	tcp    atomic.Pointer[net.TCPConn]
	cancel context.CancelFunc
	onPush func(serviceInfo []byte)
	ended  chan struct{} // nil until the stream is set up
	reset  atomic.Bool
}

// bufferSize is the size of each connection's buffers. SDKs use more, which here would only cost
// the test memory.
const bufferSize = 2 << 10

// Connect connects to the gRPC port at addr and sends the setup request. If onPush is not nil, it
// is called with the JSON of each pushed service, one at a time.
func Connect(ctx context.Context, addr string, onPush func(serviceInfo []byte)) (*Client, error) {
	return ConnectFrom(ctx, netip.Addr{}, addr, onPush)
}

// ConnectFrom is [Connect] from a local address, unless that is zero.
func ConnectFrom(ctx context.Context, source netip.Addr, addr string, onPush func(serviceInfo []byte)) (*Client, error) {
	var dialer net.Dialer
	if source.IsValid() {
		dialer.LocalAddr = &net.TCPAddr{IP: source.AsSlice()}
	}
	return ConnectWith(ctx, &dialer, addr, onPush)
}

// ConnectWith is [Connect] with a dialer.
func ConnectWith(ctx context.Context, dialer *net.Dialer, addr string, onPush func(serviceInfo []byte)) (*Client, error) {
	c := &Client{onPush: onPush}
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(),
		grpc.WithReadBufferSize(bufferSize), grpc.WithWriteBufferSize(bufferSize), grpc.WithIdleTimeout(0),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, "tcp", addr)
			if err == nil {
				c.tcp.Store(conn.(*net.TCPConn))
			}
			return conn, err
		}))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	c.conn = conn
	streamCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	c.cancel = cancel
	// The first request also establishes the connection.
	if err := c.call(ctx, "ServerCheckRequest", "{}"); err != nil {
		c.Close()
		return nil, err
	}
	c.stream, err = conn.NewStream(streamCtx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		"/BiRequestStream/requestBiStream")
	if err == nil {
		err = c.stream.SendMsg(newPayload("ConnectionSetupRequest",
			`{"clientVersion":"Nactor-Bench:v1","tenant":"","labels":{"source":"sdk","module":"naming"}}`))
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("set up a client at %s: %w", addr, err)
	}
	c.ended = make(chan struct{})
	go c.read()
	return c, nil
}

func newPayload(kind, body string) *grpcpb.Payload {
	return &grpcpb.Payload{Metadata: &grpcpb.Metadata{Type: kind}, Body: &anypb.Any{Value: []byte(body)}}
}

// read receives and acks pushes until the stream ends.
func (c *Client) read() {
	defer close(c.ended)
	for {
		in := &grpcpb.Payload{}
		if c.stream.RecvMsg(in) != nil {
			return
		}
		var push struct {
			RequestID   string          `json:"requestId"`
			ServiceInfo json.RawMessage `json:"serviceInfo"`
		}
		if json.Unmarshal(in.GetBody().GetValue(), &push) != nil || push.RequestID == "" {
			continue
		}
		if in.GetMetadata().GetType() == "ConnectResetRequest" {
			c.reset.Store(true)
		}
		kind := "ClientDetectionResponse"
		if push.ServiceInfo != nil {
			kind = "NotifySubscriberResponse"
			if c.onPush != nil {
				c.onPush(push.ServiceInfo)
			}
		}
		if c.stream.SendMsg(newPayload(kind, fmt.Sprintf(`{"resultCode":200,"success":true,"requestId":%q}`, push.RequestID))) != nil {
			return
		}
	}
}

// call sends a request and returns an error unless it succeeds.
func (c *Client) call(ctx context.Context, kind, body string) error {
	out := &grpcpb.Payload{}
	if err := c.conn.Invoke(ctx, "/Request/request", newPayload(kind, body), out); err != nil {
		return fmt.Errorf("%s to %s: %w", kind, c.conn.Target(), err)
	}
	if resp := out.GetBody().GetValue(); !bytes.Contains(resp, []byte(`"success":true`)) {
		return fmt.Errorf("%s to %s: rejected with %.300s", kind, c.conn.Target(), resp)
	}
	return nil
}

// Register registers or replaces the client's instance in a service, with one metadata entry.
func (c *Client) Register(ctx context.Context, service, ip string, port int, name, value string) error {
	return c.call(ctx, "InstanceRequest", fmt.Sprintf(
		`{"requestId":"1","namespace":"public","serviceName":%q,"groupName":"DEFAULT_GROUP","type":"registerInstance",`+
			`"instance":{"ip":%q,"port":%d,"weight":1,"healthy":true,"enabled":true,"ephemeral":true,`+
			`"clusterName":"DEFAULT","metadata":{%q:%q}}}`,
		service, ip, port, name, value))
}

// Subscribe subscribes to a service, which need not exist.
func (c *Client) Subscribe(ctx context.Context, service string) error {
	return c.call(ctx, "SubscribeServiceRequest", fmt.Sprintf(
		`{"requestId":"1","namespace":"public","serviceName":%q,"groupName":"DEFAULT_GROUP","subscribe":true,"clusters":""}`, service))
}

// Publish publishes a config.
func (c *Client) Publish(ctx context.Context, dataID, content string) error {
	return c.call(ctx, "ConfigPublishRequest", fmt.Sprintf(
		`{"requestId":"1","tenant":"","dataId":%q,"group":"DEFAULT_GROUP","content":%q}`, dataID, content))
}

// Ended returns a channel that is closed when the connection is.
func (c *Client) Ended() <-chan struct{} { return c.ended }

// AskedToMove reports whether the server has asked the client to reconnect elsewhere.
func (c *Client) AskedToMove() bool { return c.reset.Load() }

// CheckHealth sends a HealthCheckRequest, which keeps the connection alive.
func (c *Client) CheckHealth(ctx context.Context) error {
	return c.call(ctx, "HealthCheckRequest", `{"requestId":"1"}`)
}

// Close closes the connection gracefully.
func (c *Client) Close() {
	c.cancel()
	c.conn.Close()
	if c.ended != nil {
		<-c.ended
	}
}

// Abort drops the connection with a TCP reset, as if the process had died.
func (c *Client) Abort() {
	if tcp := c.tcp.Load(); tcp != nil {
		tcp.SetLinger(0)
		tcp.Close()
	}
	c.Close()
}
