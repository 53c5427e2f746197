package http

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"

	"nactor/internal/adminapi"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/naming/namingtest"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
	"nactor/test/harness/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// registry is an in-memory fake of a node. It records every command.
type registry struct {
	coverage naming.Coverage // of the lists from all nodes

	mu           sync.Mutex
	layout       naming.Layout // of new services; the zero value is v2 only
	now          naming.Instant
	services     map[naming.Key]*fsm.Service
	views        map[naming.Key]*naming.View
	subs         map[naming.Key][]naming.Subscriber
	commands     []string
	describers   []func() string // describe each command again, to detect aliased buffers
	rejected     int             // number of commands that failed
	revision     uint64
	fail         error
	maxInstances int // per service; 0 for no limit
	panics       bool
	block        chan struct{} // Do waits until it is closed
	blocked      atomic.Int32  // number of blocked calls

	switches    *naming.Switches
	switchesSet []string
	namespaces  []naming.Namespace
	status      nodestate.Status
	actors      []adminapi.ActorDetail
}

func newRegistry() *registry {
	return &registry{
		now: 1, services: map[naming.Key]*fsm.Service{}, views: map[naming.Key]*naming.View{}, subs: map[naming.Key][]naming.Subscriber{},
		switches: naming.DefaultSwitches(), status: nodestate.Status{State: "UP"},
	}
}

func (f *registry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if _, ok := ctx.(*fasthttp.RequestCtx); ok {
		panic("a RequestCtx escaped package http")
	}
	if f.block != nil {
		f.blocked.Add(1)
		<-f.block
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commands = append(f.commands, describe(key, cmd))
	f.describers = append(f.describers, func() string { return describe(key, cmd) })
	if f.panics {
		panic("registry on fire")
	}
	if f.fail != nil {
		return naming.Result{}, f.fail
	}
	s := f.services[key]
	if s == nil {
		created := fsm.Service{State: *fsm.New(f.layout.Serving(), key)}
		s = &created
	}
	e := f.step(key, s, cmd)
	if e.Err != nil {
		f.rejected++
	}
	return e.Result, e.Err
}

func (f *registry) step(key naming.Key, s *fsm.Service, cmd naming.Command) naming.Effects {
	rules := naming.DefaultRules()
	rules.HealthCheck, rules.MaxInstances = f.switches.HealthCheckEnabled, f.maxInstances
	e := s.Step(naming.Env{Now: f.now, Rules: &rules, DoubleWrite: f.layout.DoubleWrite}, cmd)
	if e.Err != nil {
		return naming.Effects{Err: e.Err}
	}
	f.revision++
	delete(f.views, key)
	if !e.Empty {
		v := s.View()
		v.Revision = f.revision
		f.views[key] = v
	}
	delete(f.services, key)
	if !e.Empty || s.Repairs() > 0 {
		f.services[key] = s
	}
	return e
}

// advance moves the clock forward.
func (f *registry) advance(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(d)
	for key, s := range f.services {
		f.step(key, s, naming.Tick{})
	}
}

func (f *registry) ViewIn(_ context.Context, key naming.Key, x naming.DataModel) (*naming.View, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return nil, f.fail
	}
	s := f.services[key]
	if s == nil {
		return nil, nil
	}
	return s.ViewIn(x, f.layout.DoubleWrite), nil
}

func (f *registry) ServicesIn(ctx context.Context, ns string, x naming.DataModel) ([]naming.Key, error) {
	f.mu.Lock()
	var all []naming.Key
	for k := range f.services {
		all = append(all, k)
	}
	f.mu.Unlock()
	var out []naming.Key
	for _, k := range all {
		v, err := f.ViewIn(ctx, k, x)
		if err != nil {
			return nil, err
		}
		if v != nil && (ns == "" || ns == k.Namespace) {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, naming.Key.Compare)
	return out, nil
}

// usesV1Model reports whether the v1 data model serves.
func (f *registry) by1X() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.layout.Serves == naming.V1
}

// describe formats a command, dereferencing its pointers.
func describe(key naming.Key, cmd naming.Command) string {
	inst := func(in *naming.Instance) string {
		if in == nil {
			return "nil"
		}
		return fmt.Sprintf("{%s %d %s weight=%g enabled=%t healthy=%t ephemeral=%t %v}", in.IP, in.Port, in.Cluster, in.Weight, in.Enabled, in.Healthy, in.Ephemeral, in.Metadata)
	}
	switch c := cmd.(type) {
	case naming.InDataModel:
		return fmt.Sprintf("in %v: %s", c.DataModel, describe(key, c.Command))
	case naming.Register:
		return fmt.Sprintf("%v Register %s", key, inst(c.Instance))
	case naming.Beat:
		return fmt.Sprintf("%v Beat %v %s", key, c.Addr, inst(c.Instance))
	case naming.Patch:
		s := fmt.Sprintf("%v Patch %v", key, c.Addr)
		if c.Weight != nil {
			s += fmt.Sprintf(" weight=%g", *c.Weight)
		}
		if c.Enabled != nil {
			s += fmt.Sprintf(" enabled=%t", *c.Enabled)
		}
		if c.Metadata != nil {
			s += fmt.Sprintf(" metadata=%v", *c.Metadata)
		}
		return s
	}
	return fmt.Sprintf("%v %T %+v", key, cmd, cmd)
}

func (f *registry) seen() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := f.commands
	f.commands, f.describers = nil, nil
	return out
}

func (f *registry) View(key naming.Key) *naming.View {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.views[key]
}

func (f *registry) Services(ns string) iter.Seq[naming.Key] {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []naming.Key
	for k := range f.views {
		if ns == "" || k.Namespace == ns {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, naming.Key.Compare)
	return slices.Values(out)
}

func (f *registry) ServicePage(ns, group string, occupied bool, no, size int) ([]naming.Key, int) {
	return namingtest.PageOf(f, ns, group, occupied, no, size)
}

func (f *registry) Namespaces() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []string
	for k := range f.views {
		if !slices.Contains(out, k.Namespace) {
			out = append(out, k.Namespace)
		}
	}
	slices.Sort(out)
	return out
}

func (f *registry) Counts() naming.Counts {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := naming.Counts{Services: len(f.views)}
	for _, v := range f.views {
		n.Instances += len(v.Instances)
	}
	for _, s := range f.subs {
		n.Subscribers += len(s)
	}
	return n
}

func (f *registry) Subscribe(key naming.Key, s naming.Subscriber) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.subs[key] = append(f.subs[key], s)
}

// remoteSubscription is a subscription on another node.
var remoteSubscription = naming.Subscription{Key: naming.Key{Namespace: "public", Group: "far", Name: "away"}, Subscriber: naming.Subscriber{
	Addr: netip.MustParseAddrPort("10.0.0.7:54321"), Agent: "Nacos-Go-Client:v1.1.6"}}

// grpcSubscription returns a subscription of one 2.x client, on the connection with the given port.
func grpcSubscription(port uint16) naming.Subscription {
	return naming.Subscription{Key: naming.Key{Namespace: "public", Group: "far", Name: "off"}, Subscriber: naming.Subscriber{
		Addr: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.8"), port), Agent: "Nacos-Java-Client:v2.0.4", App: "shop", Connection: string(rune('a' + port%2))}}
}

func (f *registry) Subscriptions(_ context.Context, filter naming.SubscriptionFilter, everywhere bool) ([]naming.Subscription, naming.Coverage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []naming.Subscription
	for key, subs := range f.subs {
		for _, s := range subs {
			out = append(out, naming.Subscription{Key: key, Subscriber: s})
		}
	}
	coverage := naming.Complete
	if everywhere {
		out, coverage = append(out, remoteSubscription, remoteSubscription, grpcSubscription(40001), grpcSubscription(40002)), f.coverage
	}
	matches := filter.SubscriberMatcher()
	return slices.DeleteFunc(out, func(s naming.Subscription) bool { return !filter.MatchesService(s.Key) || !matches(s.Subscriber) }), coverage
}

func (f *registry) Hosts(ctx context.Context, resources []string) (hosts []string, _ naming.Coverage) {
	counts := auth.ServiceFilter(resources)
	if counts == nil {
		counts = func(naming.Key) bool { return true }
	}
	subs, coverage := f.Subscriptions(ctx, naming.SubscriptionFilter{}, true)
	for _, s := range subs {
		if counts(s.Key) {
			hosts = append(hosts, s.Host())
		}
	}
	for key := range filterSeq(f.Services(""), counts) {
		for _, in := range f.View(key).Instances {
			hosts = append(hosts, ipaddr.Canonical(in.IP))
		}
		for _, in := range offlineInstancesOf(f.View(key)) {
			hosts = append(hosts, in.ip)
		}
	}
	slices.SortFunc(hosts, ipaddr.Compare)
	return slices.Compact(hosts), coverage
}

func (f *registry) Subscribers(key naming.Key) []naming.Subscriber {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.subs[key])
}

// rig is a test server with a client.
type rig struct {
	t testing.TB
	*registry
	server *Server
	ln     *fasthttputil.InmemoryListener
	logs   *logs
	store  *configstest.Memory // config store
	served chan error
	from   *net.TCPAddr // the peer address for a handlerRig
}

// logs captures log output.
type logs struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logs) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// start returns a server that serves connections.
func start(t testing.TB, change ...func(*Config)) *rig {
	t.Helper()
	r := handlerRig(t, change...)
	r.ln, r.served = fasthttputil.NewInmemoryListener(), make(chan error, 1)
	go func() { r.served <- r.server.Serve(loopbackListener{r.ln}) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := r.server.Shutdown(ctx); err != nil && !strings.Contains(err.Error(), "closed forcibly") {
			t.Errorf("shut down: %v", err)
		}
		if err := <-r.served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return r
}

// handlerRig returns a server without a listener. Requests go straight to its handler, which saves
// the shutdown time.
func handlerRig(t testing.TB, change ...func(*Config)) *rig {
	r := &rig{t: t, registry: newRegistry(), logs: &logs{}, from: peer}
	cfg := Config{
		Registry: r.registry, Reader: r.registry, DataModels: r.registry, Subscriptions: r.registry, Audience: r.registry, Settings: settings{r.registry},
		Members: node{r.registry}, Inspector: node{r.registry}, ReloadConfigs: func(...configs.Key) {}, Upgrade: fakeUpgrade{}, Bridge: fakeBridge{r.registry}, Pushes: func() PushStats { return PushStats{Sent: 7, Failed: 2, AvgCost: 3e6, MaxCost: 9e6} },
		Logger:      slog.New(slog.NewTextHandler(r.logs, nil)),
		PushAllowed: func(_, _ netip.Addr) bool { return true },
		In1XMode:    r.by1X,
	}
	cfg.Access = openControl(t)
	r.store = &configstest.Memory{}
	configService, err := center.New(center.Config{Store: r.store})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Configs = configService
	for _, c := range change {
		c(&cfg)
	}
	r.server = New(complete(cfg))
	return r
}

// response is a received response.
type response struct {
	code int
	ct   string
	body string
	head *fasthttp.ResponseHeader
}

func (a response) String() string { return fmt.Sprintf("%d %s", a.code, a.body) }

// send sends a request; header lines are "Name: value".
func (r *rig) send(method, path, body string, headers ...string) response {
	r.t.Helper()
	req, resp := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	req.Header.SetMethod(method)
	req.Header.DisableNormalizing()
	req.SetRequestURI("http://127.0.0.1" + contextPath + path)
	req.URI().DisablePathNormalizing = true
	if body != "" {
		req.Header.SetContentType("application/x-www-form-urlencoded;charset=UTF-8")
		req.SetBodyString(body)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		req.Header.Set(name, value)
		req.UseHostHeader = req.UseHostHeader || name == "Host"
	}
	if r.ln == nil {
		resp = r.handle(req)
	} else if err := r.do(req, resp); err != nil {
		r.t.Fatalf("%s %s: %v", method, path, err)
	}
	return response{resp.StatusCode(), string(resp.Header.ContentType()), string(resp.Body()), &resp.Header}
}

// handle serializes and reparses a request, as a connection would, and passes it to the handler.
func (r *rig) handle(req *fasthttp.Request) *fasthttp.Response {
	r.t.Helper()
	var b bytes.Buffer
	bw := bufio.NewWriter(&b)
	var ctx fasthttp.RequestCtx
	var in fasthttp.Request
	err := errors.Join(req.Write(bw), bw.Flush(), in.Read(bufio.NewReaderSize(&b, readBufferSize+len(req.RequestURI()))))
	if err != nil {
		r.t.Fatal(err)
	}
	ctx.Init(&in, r.from, nil)
	ctx.Response.Header.SetNoDefaultContentType(true)
	r.server.fast.Handler(&ctx)
	if in.Header.IsHead() {
		ctx.Response.ResetBody()
	}
	return &ctx.Response
}

// do sends one request over a new connection.
func (r *rig) do(req *fasthttp.Request, resp *fasthttp.Response) error {
	c, err := r.ln.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	bw := bufio.NewWriter(c)
	if err := req.Write(bw); err != nil {
		return err
	}
	if err := bw.Flush(); err != nil {
		return err
	}
	resp.SkipBody = req.Header.IsHead()
	resp.Header.SetNoDefaultContentType(true)
	return resp.Read(bufio.NewReader(c))
}

// raw sends bytes and returns the responses, one per line, until the connection closes or no more
// data is buffered.
func (r *rig) raw(b string) string {
	r.t.Helper()
	c, err := r.ln.Dial()
	if err != nil {
		r.t.Fatal(err)
	}
	defer c.Close()
	go c.Write([]byte(b))
	var out strings.Builder
	br := bufio.NewReader(c)
	for {
		resp := fasthttp.AcquireResponse()
		c.SetReadDeadline(time.Now().Add(time.Minute))
		if err := resp.Read(br); err != nil {
			return out.String()
		}
		fmt.Fprintf(&out, "%d %s\n", resp.StatusCode(), resp.Body())
		if resp.ConnectionClose() {
			return out.String()
		}
		if br.Buffered() == 0 {
			return out.String()
		}
	}
}

// loopbackListener makes in-memory connections appear to come from localhost.
type loopbackListener struct{ net.Listener }

func (l loopbackListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return loopbackConn{c}, nil
}

type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return peer }
