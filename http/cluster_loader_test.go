package http

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/errdefs"
)

// fakeLoader is a [Loader] that records its calls.
type fakeLoader struct {
	mu    sync.Mutex
	loads []ClientLoad
	calls []string
}

func newFakeLoader() *fakeLoader {
	return &fakeLoader{loads: []ClientLoad{
		{Address: "10.0.0.2:8848", All: 31, SDK: 30, Limits: `{"countLimit":50000}`, Load: 1},
		{Address: "10.0.0.1:8848", All: 0, SDK: 0, Limits: `{}`, Load: 0.25},
	}}
}

func (c *fakeLoader) record(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, fmt.Sprintf(format, args...))
}

func (c *fakeLoader) Client(id string) (Client, bool) {
	for _, client := range c.Clients() {
		if client.ID == id {
			return client, true
		}
	}
	return Client{}, false
}

func (c *fakeLoader) Clients() []Client {
	return []Client{{
		ID: "1700000000000_10.0.0.9_40000", Addr: netip.MustParseAddrPort("10.0.0.9:40000"), ClientIP: "10.1.0.9", Port: 9848, Version: "Nacos-Java-Client:v2.0.4", App: "shop", Tenant: "t",
		Labels: map[string]string{"source": "sdk", "module": "naming"}, Since: time.UnixMilli(1617892880057), LastActive: time.UnixMilli(1617892880058),
	}}
}

func (c *fakeLoader) Count() int { return len(c.Clients()) }

func (c *fakeLoader) Loads(context.Context) []ClientLoad { return slices.Clone(c.loads) }

func (c *fakeLoader) Reset(id, redirect string) { c.record("reset %s to %q", id, redirect) }

func (c *fakeLoader) Shrink(_ context.Context, address string, keep int, redirect string) error {
	c.record("shrink %s to %d, to %q", address, keep, redirect)
	if address == "10.0.0.3:8848" {
		return errdefs.Unavailable("gone")
	}
	return nil
}

// The connection endpoints respond as Nacos 2.0.3's ServerLoaderController does.
func TestLoader(t *testing.T) {
	c := newFakeLoader()
	r := start(t, func(cfg *Config) { cfg.Loader = c })
	for _, tt := range []struct {
		target string
		code   int
		body   string // with the prefix "…", a substring
		calls  string
	}{
		{"current", 200, `{"1700000000000_10.0.0.9_40000":{"traced":false,"abilities":null,"metaInfo":{"connectType":"GRPC","clientIp":"10.1.0.9","remoteIp":"10.0.0.9","remotePort":40000,"localPort":9848,` +
			`"version":"Nacos-Java-Client:v2.0.4","connectionId":"1700000000000_10.0.0.9_40000","createTime":"2021-04-08T14:41:20.057+00:00","lastActiveTime":1617892880058,"appName":"shop","tenant":"t",` +
			`"labels":{"module":"naming","source":"sdk"},"tag":null,"clusterSource":false,"sdkSource":true},"connected":true,"labels":{"module":"naming","source":"sdk"}}}`, ""},
		{"cluster", 200, `{"avg":15,"completed":true,"detail":[{"address":"10.0.0.1:8848","metric":{"conCount":"0","cpu":"-1.0","diskFree":"0","limitRule":"{}","load":"0.25","release":"","sdkConCount":"0"}},` +
			`{"address":"10.0.0.2:8848","metric":{"conCount":"31","cpu":"-1.0","diskFree":"0","limitRule":"{\"countLimit\":50000}","load":"1.0","release":"","sdkConCount":"30"}}],"max":30,"memberCount":2,"metricsCount":2,"min":0,"threshold":16.5,"total":30}`, ""},
		{"reloadCurrent?count=5", 200, "success", `shrink 10.0.0.1:8848 to 5, to ""`},
		{"reloadCurrent?count=0&redirectAddress=10.0.0.2:8848", 200, "success", `shrink 10.0.0.1:8848 to 0, to "10.0.0.2:8848"`},
		{"reloadCurrent?count=0&redirectAddress=203.0.113.9:8848", 400, "…redirectAddress 203.0.113.9:8848 is not a node of this cluster", ""},
		{"reloadClient?connectionId=c1&redirectAddress=10.0.0.2", 400, "…redirectAddress", ""},
		{"reloadCurrent?count=0&closeHttp=true&address=10.0.0.2:8848", 400, "…leave out address", ""},
		{"reloadCurrent?count=-1", 200, "success", ""},
		{"reloadCurrent", 500, "…'count' is not present", ""},
		{"reloadCurrent?count=x", 500, "…NumberFormatException", ""},
		{"reloadClient?connectionId=c1&redirectAddress=10.0.0.2:8848", 200, "success", `reset c1 to "10.0.0.2:8848"`},
		{"reloadClient", 500, "…'connectionId' is not present", ""},
		{"smartReloadCluster", 200, "Ok", ""}, // the other node is not ready
		{"smartReloadCluster?loaderFactor=x", 400, "…loaderFactor", ""},
		{"smartReloadCluster?loaderFactor=NaN", 400, "…loaderFactor", ""},
	} {
		c.calls = nil
		a := r.send("GET", "/v2/core/loader/"+tt.target, "")
		part, partial := strings.CutPrefix(tt.body, "…")
		if a.code != tt.code || !partial && a.body != tt.body || partial && !strings.Contains(a.body, part) {
			t.Errorf("%s: %d %s, want %d %s", tt.target, a.code, a.body, tt.code, tt.body)
		}
		if calls := strings.Join(c.calls, "; "); calls != tt.calls {
			t.Errorf("%s: loader calls %q, want %q", tt.target, calls, tt.calls)
		}
	}
	c.loads[0].Address = "10.0.0.4:8848"
	for query, want := range map[string]string{"": `shrink 10.0.0.4:8848 to 16, to "10.0.0.1:8848"`, "?loaderFactor=1": ""} {
		c.calls = nil
		if a := r.send("GET", "/v2/core/loader/smartReloadCluster"+query, ""); a.body != "Ok" || strings.Join(c.calls, "; ") != want {
			t.Errorf("smartReloadCluster%s: %s, loader calls %q, want %q", query, a.body, c.calls, want)
		}
	}
	c.loads[0].Address = "10.0.0.3:8848"
	if a := r.send("GET", "/v2/core/loader/smartReloadCluster", ""); a.code != 200 || a.body != "Fail" {
		t.Errorf("unresponsive node: %d %s", a.code, a.body)
	}
	withoutLoader := start(t)
	if a := withoutLoader.send("GET", "/v2/core/loader/cluster", ""); a.code != 200 || !strings.Contains(a.body, `"detail":[]`) || !strings.Contains(a.body, `"avg":0`) {
		t.Errorf("without 2.x clients: %d %s", a.code, a.body)
	}
	if a := withoutLoader.send("GET", "/v2/core/loader/current", ""); a.code != 200 || a.body != "{}" {
		t.Errorf("without 2.x clients: %d %s", a.code, a.body)
	}
}

func TestPlanMoves(t *testing.T) {
	for _, tt := range []struct {
		counts []int
		want   string // from, to, and how many stay
	}{
		{[]int{24, 1, 0}, "[{0 2 16} {0 1 9}]"},
		{[]int{5, 12, 0}, "[{1 2 7} {1 0 6}]"},
		{[]int{15, 15, 0}, "[{0 2 10} {1 2 10}]"},
		{[]int{105, 100, 95}, "[]"},
		{[]int{1, 1, 0}, "[]"},
		{[]int{0, 0}, "[]"},
		{nil, "[]"},
	} {
		var loads []ClientLoad
		for i, n := range tt.counts {
			loads = append(loads, ClientLoad{Address: fmt.Sprint(i), All: n, SDK: n})
		}
		if got := fmt.Sprint(planMoves(loads, loaderFactor)); got != tt.want {
			t.Errorf("%v: got %s, want %s", tt.counts, got, tt.want)
		}
	}
}

func TestReloadClosesHTTPConnections(t *testing.T) {
	r := start(t, func(cfg *Config) { cfg.Loader = newFakeLoader() })
	open := func(request string) *bufio.Reader {
		c, err := r.ln.Dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetReadDeadline(time.Now().Add(20 * time.Second))
		io.WriteString(c, request)
		return bufio.NewReader(c)
	}
	var response fasthttp.Response
	idle := open(livenessRequest)
	if err := response.Read(idle); err != nil {
		t.Fatal(err)
	}
	const body = "Listening-Configs=a%02g%02%01"
	waiting := open(fmt.Sprintf("POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: node\r\n%s: 30000\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s",
		longPollHeader, len(body), body))
	eventually(t, "the long poll is waiting", func() bool { return r.server.cfg.Configs.ListenCount() > 0 })

	if a := r.send("GET", "/v2/core/loader/reloadCurrent?count=0&closeHttp=true", ""); a.code != 200 {
		t.Fatal(a)
	}
	if err := response.Read(waiting); err != nil || response.StatusCode() != 200 || !response.ConnectionClose() {
		t.Errorf("the long poll got %v, %v", &response, err)
	}
	if _, err := idle.ReadByte(); !errors.Is(err, io.EOF) {
		t.Errorf("the idle connection is open: %v", err)
	}
	r.expectStatus(t, "a new connection", 200, livenessRequest, livenessRequest)
}
