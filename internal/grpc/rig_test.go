package grpc

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"nactor/internal/auth/access"
	"nactor/internal/auth/authtest"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/proctest"
)

// rig is a server backed by an in-memory registry.
type rig struct {
	*namingtest.Oracle
	t         testing.TB
	server    *Server
	addr      string
	connect   func(context.Context) (net.Conn, error)
	readiness atomic.Uint32
	in1XMode  atomic.Bool
	switches  atomic.Pointer[naming.Switches]
	ejected   atomic.Int32

	mu    sync.Mutex
	conns map[string]*fakeConnection
}

func newRig(t testing.TB, configure func(*Config)) *rig {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := rigOn(t, l, configure)
	r.connect = func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", r.addr) }
	return r
}

// newMemRig is like [newRig] with in-memory connections, for tests in virtual time.
func newMemRig(t testing.TB, configure func(*Config)) *rig {
	t.Helper()
	l := &memListener{Listener: bufconn.Listen(64 << 10)}
	r := rigOn(t, l, configure)
	r.connect = l.DialContext
	return r
}

// memListener gives each connection a distinct remote address.
type memListener struct {
	*bufconn.Listener
	accepted int
}

func (l *memListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.accepted++
	return addrConn{c, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1000 + l.accepted}}, nil
}

// addrConn overrides the remote address of a connection.
type addrConn struct {
	net.Conn
	remote net.Addr
}

func (f addrConn) RemoteAddr() net.Addr { return f.remote }

func rigOn(t testing.TB, l net.Listener, configure func(*Config)) *rig {
	t.Helper()
	r := &rig{Oracle: namingtest.NewOracle(namingtest.V2), t: t, conns: map[string]*fakeConnection{}}
	r.switches.Store(naming.DefaultSwitches())
	cfg := Config{Logger: slog.New(slog.DiscardHandler), Registry: r.Oracle, Reader: r.Oracle, Connections: r,
		Switches: r.switches.Load, Readiness: func() Readiness { return Readiness(r.readiness.Load()) }, In1XMode: r.in1XMode.Load,
		Access: access.New(access.Config{Store: authtest.New(t)})}
	configService, err := center.New(center.Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Configs, cfg.MCP = configService, &mcp.Registry{Configs: configService, Services: r.Oracle}
	if configure != nil {
		configure(&cfg)
	}
	r.server = New(cfg)
	configService.OnPresence(r.server.ConfigPresenceChanged)
	r.addr = l.Addr().String()
	done := make(chan error, 1)
	go func() { done <- r.server.Serve(l) }()
	t.Cleanup(func() {
		if err := r.server.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		if n := r.open(); n != 0 {
			t.Errorf("%d connections are open after shutdown", n)
		}
	})
	return r
}

// fakeConnection publishes synchronously and notifies all subscribers.
type fakeConnection struct {
	r    *rig
	info naming.ConnectionInfo

	mu   sync.Mutex
	pubs map[naming.Key][]*naming.Instance
	subs map[naming.Key]bool
}

func (r *rig) Connect(info naming.ConnectionInfo) naming.Connection {
	c := &fakeConnection{r: r, info: info, pubs: map[naming.Key][]*naming.Instance{}, subs: map[naming.Key]bool{}}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[info.ID] = c
	return c
}

func (r *rig) open() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.conns)
}

func (r *rig) notify(key naming.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.conns {
		c.mu.Lock()
		if c.subs[key] {
			c.info.Changed(key, 1)
		}
		c.mu.Unlock()
	}
}

func (c *fakeConnection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	c.mu.Lock()
	before := c.pubs[key]
	c.pubs[key] = instances
	c.mu.Unlock()
	for _, in := range before {
		if _, err := c.r.Do(ctx, key, naming.Deregister{Addr: in.Addr(), Ephemeral: true}); err != nil {
			return err
		}
	}
	for _, in := range instances {
		copied := *in
		if _, err := c.r.Do(ctx, key, naming.Register{Instance: &copied}); err != nil {
			return err
		}
	}
	c.r.notify(key)
	return nil
}

func (c *fakeConnection) Withdraw(ctx context.Context, key naming.Key, _ *naming.Addr) error {
	return c.Publish(ctx, key, nil)
}

func (c *fakeConnection) Publishes(key naming.Key) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.pubs[key]) > 0
}

func (c *fakeConnection) Subscribe(key naming.Key, _ string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subs[key] = true
}

func (c *fakeConnection) Unsubscribe(key naming.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.subs, key)
}

func (c *fakeConnection) Detach() {
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	delete(c.r.conns, c.info.ID)
}

func (c *fakeConnection) Eject() {
	c.r.ejected.Add(1)
	c.Close()
}

func (c *fakeConnection) Close() {
	c.mu.Lock()
	pubs := c.pubs
	c.pubs = map[naming.Key][]*naming.Instance{}
	c.mu.Unlock()
	for key, list := range pubs {
		for _, in := range list {
			if _, err := c.r.Do(context.Background(), key, naming.Deregister{Addr: in.Addr(), Ephemeral: true}); err != nil {
				c.r.t.Errorf("withdraw %s: %v", in.IP, err)
			}
		}
	}
	c.Detach()
}

func newPayload(kind string, body []byte) *grpcpb.Payload {
	return &grpcpb.Payload{Metadata: &grpcpb.Metadata{Type: kind}, Body: &anypb.Any{Value: body}}
}

// payload returns the message as a client decodes it, or nil if it cannot.
func (m *message) payload() *grpcpb.Payload {
	out := &grpcpb.Payload{}
	if data, err := (codec{}).Marshal(m); err != nil || proto.Unmarshal(data.Materialize(), out) != nil {
		return nil
	}
	return out
}

// peer is a raw gRPC client, without any SDK logic.
type peer struct {
	t      testing.TB
	conn   *grpc.ClientConn
	stream grpc.ClientStream
	pushes chan *grpcpb.Payload
}

// dial connects without sending a setup request.
func (r *rig) dial(opts ...grpc.DialOption) *peer {
	r.t.Helper()
	opts = append(opts, grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return r.connect(ctx) }))
	conn, err := grpc.NewClient("passthrough:///"+r.addr, append(opts, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { conn.Close() })
	return &peer{t: r.t, conn: conn, pushes: make(chan *grpcpb.Payload, 1000)}
}

// dialAs connects as a version of an SDK, and waits until the server knows the client.
func (r *rig) dialAs(version string) *peer {
	r.t.Helper()
	p := r.dial()
	p.open()
	p.send(typeSetup, `{"clientVersion":"`+version+`"}`)
	p.call(typeHealthCheck, `{}`)
	return p
}

// setup opens the stream and sends a setup request.
func (p *peer) setup() {
	p.t.Helper()
	p.open()
	p.send(typeSetup, `{"clientVersion":"Test:v1","tenant":"","labels":{"source":"sdk","module":"naming","AppName":"app"}}`)
}

// open opens the stream. Pushes are delivered to p.pushes, which is closed when the stream ends.
func (p *peer) open() {
	p.t.Helper()
	var err error
	p.stream, err = p.conn.NewStream(p.t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		"/BiRequestStream/requestBiStream")
	if err != nil {
		p.t.Fatal(err)
	}
	go func() {
		defer close(p.pushes)
		for {
			in := &grpcpb.Payload{}
			if p.stream.RecvMsg(in) != nil {
				return
			}
			p.pushes <- in
		}
	}()
}

func (p *peer) send(kind, body string) {
	p.t.Helper()
	if err := p.stream.SendMsg(newPayload(kind, []byte(body))); err != nil {
		p.t.Fatal(err)
	}
}

// call sends a request and returns the type and JSON body of the response.
func (p *peer) call(kind, body string) (string, string) {
	p.t.Helper()
	out := &grpcpb.Payload{}
	if err := p.conn.Invoke(p.t.Context(), "/Request/request", newPayload(kind, []byte(body)), out); err != nil {
		p.t.Fatalf("%s: %v: SDKs reconnect on a gRPC error", kind, err)
	}
	return out.GetMetadata().GetType(), string(out.GetBody().GetValue())
}

// awaitPush returns the next push.
func (p *peer) awaitPush() (kind string, body map[string]any) {
	p.t.Helper()
	select {
	case in, ok := <-p.pushes:
		if !ok {
			p.t.Fatal("the stream has ended")
		}
		if err := json.Unmarshal(in.GetBody().GetValue(), &body); err != nil {
			p.t.Fatal(err)
		}
		return in.GetMetadata().GetType(), body
	case <-time.After(time.Minute):
		p.t.Fatal("no push")
	}
	return "", nil
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, ok)
}
