package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/tier"
)

// generatorFor returns a generator with one connection to a handler.
func generatorFor(t *testing.T, handler http.HandlerFunc) *generator {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	g, err := newGenerator(t.Context(), overHTTP{}, []string{server.Listener.Addr().String()}, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.close)
	return g
}

func gets(paths ...string) [][]byte {
	return build(len(paths), func(i int) []byte { return fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: test\r\n\r\n", paths[i]) })
}

// Rejected requests do not count as throughput, even if they have status 200. The responses are
// large, chunked and close their connection, as some of Nacos's do.
func TestRejectionsAreCounted(t *testing.T) {
	g := generatorFor(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		fmt.Fprint(w, strings.Repeat(" ", 1<<20), r.URL.Path)
	})
	o, err := g.run(t.Context(), workload{requests: gets("/ok", "/no", "/ok", "/ok"), success: "ok", once: true})
	var s score
	s.add(o, 0)
	if got := s.cell(s); err != nil || got != "1.00, 25.0 % errors" {
		t.Errorf("%s, %v", got, err)
	}
	if _, err := g.run(t.Context(), workload{requests: gets("/no"), success: "ok", once: true}); err == nil {
		t.Error("no error although all requests were rejected")
	}
}

// A stall counts for every request that was due during it, not only for the one in flight.
func TestPacedLatencyIncludesWaiting(t *testing.T) {
	tier.CI(t)
	const stall = 200 * time.Millisecond
	var stalled atomic.Bool
	g := generatorFor(t, func(http.ResponseWriter, *http.Request) {
		if !stalled.Swap(true) {
			time.Sleep(stall)
		}
	})
	o, err := g.run(t.Context(), workload{requests: gets("/"), time: 5 * time.Millisecond, rate: 1000})
	if fastest := time.Duration(o.Latency.Min()) * time.Microsecond; err != nil || o.Requests != 5 || fastest < stall/2 {
		t.Errorf("%d requests, the fastest in %v: %v", o.Requests, fastest, err)
	}
}
