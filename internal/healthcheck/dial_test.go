package healthcheck

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/proctest"
)

// networkProber returns a prober that uses the real network. Tests run its checks directly.
// They never time out, because a busy machine could cause that; timeouts are tested in virtual time.
func networkProber(t *testing.T) *Prober {
	p := New(Config{Dial: dialUntimed, Switches: naming.DefaultSwitches, Report: func(context.Context, naming.Key, naming.SetHealth) error { return nil }})
	t.Cleanup(p.Stop)
	return p
}

func addrOf(a net.Addr) naming.Addr {
	tcp := a.(*net.TCPAddr)
	return naming.Addr{IP: tcp.IP.String(), Port: tcp.Port, Cluster: naming.DefaultCluster}
}

// closedAddr returns an address that nothing listens on.
func closedAddr(t *testing.T) naming.Addr {
	return addrOf(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: proctest.FreePort(t)})
}

// untimedConn ignores deadlines.
type untimedConn struct{ net.Conn }

func (untimedConn) SetDeadline(time.Time) error      { return nil }
func (untimedConn) SetReadDeadline(time.Time) error  { return nil }
func (untimedConn) SetWriteDeadline(time.Time) error { return nil }

func dialUntimed(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := dialer(true)(context.WithoutCancel(ctx), network, address)
	if err != nil {
		return nil, err
	}
	return untimedConn{conn}, nil
}

func TestTCP(t *testing.T) {
	p := networkProber(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() // no Accept needed: the kernel completes the handshake
	a := addrOf(l.Addr())
	if out := p.probe(defaultPlan, a); out.result != passed || out.String() != "tcp:ok" {
		t.Errorf("%+v", out)
	}
	named := a
	named.IP = "localhost"
	if out := p.probe(defaultPlan, named); out.result != passed {
		t.Errorf("by name: %+v", out)
	}
	if out := p.probe(defaultPlan, closedAddr(t)); out.result != failedImmediately {
		t.Errorf("closed port: %+v", out)
	}
	if out := p.probe(newPlan(spec{fixedPort: true, port: a.Port}), closedAddr(t)); out.result != passed {
		t.Errorf("check port: %+v", out)
	}
	for _, port := range []int{0, -1, 70000} {
		if out := p.probe(defaultPlan, naming.Addr{IP: "127.0.0.1", Port: port}); out.result != failed {
			t.Errorf("port %d: %+v", port, out)
		}
	}
	if out := p.probe(defaultPlan, naming.Addr{IP: "no such name", Port: 80}); out.result != failed {
		t.Errorf("%+v", out)
	}
	if l6, err := net.Listen("tcp", "[::1]:0"); err == nil {
		defer l6.Close()
		for _, ip := range []string{"::1", "[::1]", "[0:0:0:0:0:0:0:1%eth9]"} {
			if out := p.probe(defaultPlan, naming.Addr{IP: ip, Port: addrOf(l6.Addr()).Port}); out.result != passed {
				t.Errorf("%s: %+v", ip, out)
			}
		}
	}
}

func TestHTTP(t *testing.T) {
	p := networkProber(t)
	var elsewhere atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	defer other.Close()
	var lastReq *http.Request
	mux := http.NewServeMux()
	mux.HandleFunc("/ok", func(w http.ResponseWriter, r *http.Request) { lastReq = r })
	mux.HandleFunc("/code/{code}", func(w http.ResponseWriter, r *http.Request) {
		var code int
		fmt.Sscan(r.PathValue("code"), &code)
		w.Header().Set("Location", other.URL)
		w.WriteHeader(code)
	})
	mux.HandleFunc("/hints", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		w.WriteHeader(http.StatusOK)
	})
	mux.HandleFunc("/endless", func(w http.ResponseWriter, r *http.Request) {
		for {
			if _, err := w.Write(make([]byte, 1<<16)); err != nil {
				return
			}
		}
	})
	mux.HandleFunc("/headers", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Long", strings.Repeat("x", 2*maxResponseHeader))
	})
	srv := httptest.NewServer(mux)
	defer srv.Close()
	a := addrOf(srv.Listener.Addr())
	for _, c := range []struct {
		path     string
		expected int
		want     result
		busy     bool
	}{
		{"/ok", 0, passed, false},
		{"ok", 200, passed, false},
		{"/ok?a=b%20c", 200, passed, false},
		{"/ok", 204, failedImmediately, false},
		{"/code/204", 204, passed, false},
		{"/code/204", 200, failedImmediately, false},
		{"/code/404", 0, failedImmediately, false},
		{"/code/500", 0, failedImmediately, false},
		{"/code/503", 0, failed, true},
		{"/code/503", 503, passed, false},
		{"/code/302", 0, failed, true},
		{"/code/301", 0, failedImmediately, false},
		{"/code/307", 0, failedImmediately, false},
		{"/hints", 0, passed, false},
		{"/endless", 0, passed, false},
		{"/headers", 0, failed, false},
		{other.URL, 0, failedImmediately, false},                      // treated as a path on the instance
		{"/" + other.URL[len("http:"):], 0, failedImmediately, false}, // "///host:port"
		{other.URL[len("http:"):], 0, failedImmediately, false},       // "//host:port"
		{"/%zz", 0, failed, false},                                    // invalid path
		{"/ok HTTP/1.1\r\nHost: evil\r\n\r\n", 0, failed, false},      // invalid path
		{"/ok?a HTTP/1.1\r\nHost: evil\r\n\r\n", 0, failed, false},    // invalid path
	} {
		plan := newPlan(spec{kind: kindHTTP, path: c.path, expected: c.expected})
		plan.timeout = proctest.Timeout
		out := p.probe(plan, a)
		if out.result != c.want || out.busy != c.busy {
			t.Errorf("%q, expected %d: %v %+v", c.path, c.expected, out, out)
		}
	}
	if elsewhere.Load() != 0 {
		t.Error("another address was requested")
	}
	out := p.probe(newPlan(spec{kind: kindHTTP, path: "/ok?q=1", headers: "X-A:1|bad|Host:example.org|y: z |c:d:e|User-Agent:me"}), a)
	if out.result != passed || lastReq.Host != "example.org" || lastReq.Header.Get("X-A") != "1" || lastReq.Header.Get("Y") != "z" ||
		lastReq.Header.Get("C") != "" || lastReq.UserAgent() != "me" || lastReq.RequestURI != "/ok?q=1" || lastReq.Method != "GET" {
		t.Errorf("%+v %+v", out, lastReq)
	}
	if p.probe(newPlan(spec{kind: kindHTTP, path: "/ok"}), a); lastReq.UserAgent() != "VIPServer" {
		t.Errorf("%+v", lastReq.Header)
	}
	if out := p.probe(newPlan(spec{kind: kindHTTP, path: "/"}), closedAddr(t)); out.result != failedImmediately {
		t.Errorf("closed port: %+v", out)
	}
}

// A server that accepts and then sends nothing, or garbage, fails the check. A timeout counts as
// busy.
func TestHTTPBadServers(t *testing.T) {
	for _, c := range []struct {
		name  string
		serve func(net.Conn)
		want  outcome
		after time.Duration
	}{
		{"no response", func(c net.Conn) { io.Copy(io.Discard, c) }, outcome{result: failed, busy: true}, responseTimeout},
		{"garbage", func(c net.Conn) {
			go io.Copy(io.Discard, c)
			io.WriteString(c, "SSH-2.0-OpenSSH\r\n\r\n")
		}, outcome{result: failed}, 0},
		{"endless 103 responses", func(c net.Conn) {
			go io.Copy(io.Discard, c)
			for {
				if _, err := io.WriteString(c, "HTTP/1.1 103 Early Hints\r\n\r\n"); err != nil {
					return
				}
			}
		}, outcome{result: failed}, 0},
		{"a byte at a time", func(c net.Conn) {
			go io.Copy(io.Discard, c)
			for {
				if _, err := io.WriteString(c, "H"); err != nil {
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
		}, outcome{result: failed, busy: true}, responseTimeout},
		{"closes", func(c net.Conn) { c.Close() }, outcome{result: failed}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t, Config{})
				var served sync.WaitGroup
				w.dialFn = func(context.Context, string) (net.Conn, error) {
					ours, theirs := net.Pipe()
					served.Go(func() {
						c.serve(theirs)
						theirs.Close()
					})
					return ours, nil
				}
				begin := time.Now()
				out := w.probe(newPlan(spec{kind: kindHTTP, path: "/"}), naming.Addr{IP: "10.0.0.1", Port: 80})
				if took := time.Since(begin); out.result != c.want.result || out.busy != c.want.busy || took != c.after {
					t.Errorf("after %v %+v", took, out)
				}
				served.Wait()
			})
		})
	}
}

// Stop cancels a check that is waiting for a response.
func TestStopEndsHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t, Config{})
		w.dialFn = func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go io.Copy(io.Discard, theirs)
			return ours, nil
		}
		w.publish(view(withChecker(naming.HealthChecker{Type: "HTTP", Path: "/"}), persistent("10.0.0.1", true)))
		for w.Stats().HTTP == 0 {
			advance(timerResolution)
		}
		begin := time.Now()
		w.Stop()
		if took := time.Since(begin); took != 0 {
			t.Errorf("stopped after %v", took)
		}
		synctest.Wait()
	})
}

func TestForbidden(t *testing.T) {
	for ip, want := range map[string]bool{
		"169.254.169.254": true, "169.254.0.1": true, "::ffff:169.254.169.254": true, "fe80::1": true, "fe80::1%eth0": true,
		"febf::1": true, "fd00:ec2::254": true, "100.100.100.200": true, "192.0.0.192": true, "224.0.0.1": true, "64:ff9b::a9fe:a9fe": true,
		"127.0.0.1": false, "10.0.0.1": false, "192.168.1.1": false, "8.8.8.8": false, "::1": false, "fd00::1": false, "169.253.0.1": false,
	} {
		if got := forbidden(netip.MustParseAddr(ip)); got != want {
			t.Errorf("%s: %v", ip, got)
		}
	}
}

// For every kind of check, a forbidden address is not dialed and the result is inconclusive.
func TestForbiddenIsNotDialed(t *testing.T) {
	connected := make(chan string, 1)
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			connected <- c.RemoteAddr().String()
			c.Close()
		}
	}()
	port := l.Addr().(*net.TCPAddr).Port
	p := New(Config{Switches: naming.DefaultSwitches, Report: func(context.Context, naming.Key, naming.SetHealth) error { return nil }})
	defer p.Stop()
	// Addresses of other hosts go only to the rule, so that a broken rule contacts nobody.
	for _, ip := range []string{"169.254.169.254", "fe80::1", "::ffff:a9fe:a9fe", "64:ff9b::a9fe:a9fe", "64:ff9b::7f00:1"} {
		if checkAddress(net.JoinHostPort(ip, "80"), false) == nil {
			t.Errorf("%s may be dialed", ip)
		}
	}
	for _, ip := range []string{"127.0.0.1", "127.1.2.3", "0.0.0.0", "::", "[::1]", "localhost"} {
		for _, plan := range []*plan{defaultPlan, newPlan(spec{kind: kindHTTP, path: "/latest/meta-data"}), newPlan(spec{kind: kindMySQL, command: "select 1"})} {
			if out := p.probe(plan, naming.Addr{IP: ip, Port: port}); out.result != inconclusive {
				t.Errorf("%s: %+v", ip, out)
			}
		}
	}
	select {
	case from := <-connected:
		t.Errorf("connected from %s", from)
	default:
	}
}

func TestOwnNetworkAddressMayBeDialed(t *testing.T) {
	own, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range own {
		ip := netip.MustParsePrefix(a.String()).Addr()
		err := checkAddress(netip.AddrPortFrom(ip, 80).String(), false) // only the rule: nothing is dialed
		if allowed := err == nil; allowed != ip.IsGlobalUnicast() {
			t.Errorf("%s: got %v", ip, err)
		}
	}
}

func TestSpecOf(t *testing.T) {
	meta := &naming.ServiceMeta{Clusters: []naming.ClusterMeta{
		{Name: "a", CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}},
		{Name: "b", CheckPort: 81, Checker: naming.HealthChecker{Type: "http", Path: "/p", Headers: "k:v", ExpectedResponseCode: 204}},
		{Name: "c", UseInstancePort: true},
		{Name: "d", CheckPort: 82, Checker: naming.HealthChecker{Type: "NONE"}},
		{Name: "e", CheckPort: 83, Checker: naming.HealthChecker{Type: "MYSQL", User: "u", Password: "p", Command: "select 1"}}, // the port is ignored
	}}
	for cluster, want := range map[string]spec{
		"a": {}, "b": {kind: kindHTTP, fixedPort: true, port: 81, path: "/p", headers: "k:v", expected: 204}, "c": {},
		"d": {kind: kindNone, fixedPort: true, port: 82}, "e": {kind: kindMySQL, user: "u", password: "p", command: "select 1"}, "f": {},
	} {
		if got := specOf(meta, cluster); got != want {
			t.Errorf("%s: %+v, want %+v", cluster, got, want)
		}
	}
	if got := specOf(nil, "a"); got != (spec{}) {
		t.Errorf("%+v", got)
	}
}

// makeAllDue makes every check due now.
func (p *Prober) makeAllDue() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range slices.Clone(p.due.heap) {
		p.due.remove(t)
		p.enqueue(t, 0)
	}
}

// End to end over the network: an HTTP service goes down and comes back.
func TestNetwork(t *testing.T) {
	var down atomic.Bool
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer srv.Close()
	reports := make(chan naming.SetHealth, 100)
	p := New(Config{AllowThisHost: true, Switches: naming.DefaultSwitches, Report: func(_ context.Context, _ naming.Key, c naming.SetHealth) error {
		reports <- c
		return nil
	}})
	defer p.Stop()
	a := addrOf(srv.Listener.Addr())
	in := &naming.Instance{IP: a.IP, Port: a.Port, Cluster: a.Cluster, Enabled: true, Healthy: true}
	meta := withChecker(naming.HealthChecker{Type: "HTTP", Path: "/health"})
	for _, healthy := range []bool{false, true} {
		down.Store(!healthy)
		current := *in
		current.Healthy = !healthy
		p.Watch(view(meta, &current))
		tick := time.NewTicker(5 * time.Millisecond)
		for deadline := time.After(time.Minute); ; {
			p.makeAllDue()
			select {
			case <-tick.C:
				continue
			case r := <-reports:
				if r != (naming.SetHealth{Addr: a, Healthy: healthy, Probe: true}) {
					continue // left over from the previous view
				}
			case <-deadline:
				t.Fatalf("not reported: healthy %v", healthy)
			}
			break
		}
		tick.Stop()
	}
}
