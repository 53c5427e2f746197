package demo

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLoadCountsWrongResponses(t *testing.T) {
	instance := func(port int, healthy bool) string {
		return fmt.Sprintf(`{"ip":"127.0.0.1","port":%d,"healthy":%v}`, port, healthy)
	}
	a, b, c := instance(8001, true), instance(8002, true), instance(8003, true)
	node := func(status, beatCode int, hosts ...string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(status)
			if strings.HasSuffix(r.URL.Path, "/beat") {
				fmt.Fprintf(w, `{"code":%d}`, beatCode)
				return
			}
			io.WriteString(w, `{"hosts":[`+strings.Join(hosts, ",")+`]}`)
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	good, starting := node(200, 10200, c, a, b), node(503, 0)
	// A round is a query to the first node, and heartbeats to the first, second and first. The first is being replaced.
	for _, tc := range []struct {
		name              string
		nodes             []string
		wrong, failedOver int
	}{
		{"correct", []string{good, good}, 0, 0},
		{"an instance is missing", []string{node(200, 10200, a, b), good}, 1, 0},
		{"an instance is unhealthy", []string{node(200, 10200, a, b, instance(8003, false)), good}, 1, 0},
		{"an instance too many", []string{node(200, 10200, a, b, c, instance(8004, true)), good}, 1, 0},
		{"heartbeats find no instance", []string{node(200, 20404, a, b, c), good}, 2, 0},
		{"an error is not retried", []string{node(500, 0), good}, 3, 0},
		{"one node is down", []string{starting, good}, 0, 3},
		{"another node is down", []string{good, starting}, 1, 0},
		{"all nodes are down", []string{starting, starting}, 4, 3},
	} {
		l := newLoad(tc.nodes)
		l.replacing(0)
		l.round(t.Context(), 0, 0)
		got := l.snapshot()
		if got.queries != 1 || got.heartbeats != 3 || got.wrong != tc.wrong || got.failedOver != tc.failedOver {
			t.Errorf("%s: %v; want %d wrong, %d failed over", tc.name, got, tc.wrong, tc.failedOver)
		}
	}
	l := newLoad([]string{starting, good})
	l.replacing(0)()
	l.round(t.Context(), 0, 0)
	if got := l.snapshot(); got.wrong != 3 {
		t.Errorf("a node is down after its replacement: %v; want 3 wrong", got)
	}
}
