package http

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const admittedInstance = "?serviceName=s&ip=127.0.0.1&port=1"

func TestFullNodeKeepsItsInstances(t *testing.T) {
	t.Parallel()
	control := admission.New(admission.Options{Memory: 10 << 20})
	r := start(t, func(c *Config) { c.Admission = control })
	r.send("POST", "/v1/ns/instance"+admittedInstance, "")
	if err := control.Register(netip.Addr{}, 8<<20); err != nil { // above admission.Full, where a closed connection earns no credit
		t.Fatal(err)
	}
	for _, tt := range []struct {
		method, target, body string
		want                 int
	}{
		{"POST", "/v1/ns/instance" + admittedInstance, "", fasthttp.StatusOK},
		{"PUT", "/v1/ns/instance/beat" + admittedInstance, "", fasthttp.StatusOK},
		{"POST", "/v2/ns/instance" + admittedInstance + "2", "", fasthttp.StatusServiceUnavailable},
		{"POST", "/v1/cs/configs/listener", "Listening-Configs=d%02g%02%01", fasthttp.StatusServiceUnavailable},
		{"DELETE", "/v1/ns/instance" + admittedInstance, "", fasthttp.StatusOK},
	} {
		if a := r.send(tt.method, tt.target, tt.body, longPollHeader+": 30000"); a.code != tt.want {
			t.Errorf("%s %s: %v, want %d", tt.method, tt.target, a, tt.want)
		}
	}
}

func TestOverloadSparesProbesAndHeartbeats(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	var control *admission.Controller
	control = admission.New(admission.Options{Yield: func() {
		if _, open := control.TryEnter(admission.Read, nil); !open {
			<-ctx.Done()
		}
		time.Sleep(50 * time.Millisecond) // a slow yield
	}})
	var running, requests sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = control.Run(ctx) })
	r := start(t, func(c *Config) { c.Admission = control })
	const list = "/v1/ns/instance/list?serviceName=s"
	proctest.Eventually(t, proctest.Timeout, "a query is rejected", func() bool { return r.send("GET", list, "").code == fasthttp.StatusServiceUnavailable })
	for _, request := range [][2]string{
		{"GET", "/v1/console/health/liveness"}, {"PUT", "/v1/ns/instance/beat" + admittedInstance},
		{"DELETE", "/v1/ns/instance" + admittedInstance}, {"GET", "/v1/cs/configs?dataId=d&group=g"},
		{"GET", "/v1/cs/configs?search=blur&dataId=&group=mcp-server-versions&pageNo=1&pageSize=50"},
		{"GET", "/v3/admin/cs/config/list?search=blur&groupName=mcp-server-versions"},
	} {
		requests.Go(func() {
			if a := r.send(request[0], request[1], ""); a.code == fasthttp.StatusServiceUnavailable {
				t.Errorf("%s: %v", request, a)
			}
		})
	}
	requests.Wait()
}

func TestClientAddr(t *testing.T) {
	s := New(complete(Config{Admission: admission.New(admission.Options{Proxies: []netip.Prefix{netip.MustParsePrefix("127.1.0.0/16")}})}))
	for _, tt := range []struct{ peer, forwarded, want string }{
		{"127.0.0.2", "127.0.0.9", "127.0.0.2"},
		{"127.1.0.1", "", "127.1.0.1"},
		{"127.1.0.1", "127.0.0.8, 127.0.0.9 ,127.1.0.2", "127.0.0.9"},
		{"127.1.0.1", "unknown", "127.1.0.1"},
	} {
		var ctx fasthttp.RequestCtx
		ctx.Init(&fasthttp.Request{}, &net.TCPAddr{IP: net.ParseIP(tt.peer)}, nil)
		ctx.Request.Header.Set(forwardedHeader, tt.forwarded)
		if got := s.newRequest(&ctx).clientAddr(); got.String() != tt.want {
			t.Errorf("from %s for %q: %v, want %s", tt.peer, tt.forwarded, got, tt.want)
		}
	}
}
