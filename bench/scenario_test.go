package bench

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestServers(t *testing.T) {
	got, err := Options{Servers: []string{"new=127.0.0.1:8848", "127.0.0.1:8858"}, PIDs: []int{7}}.servers()
	if want := []target{{"new", "127.0.0.1:8848", 7, ""}, {"127.0.0.1:8858", "127.0.0.1:8858", 0, ""}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []Options{{Servers: []string{"new"}}, {Servers: []string{"=127.0.0.1:8848"}}, {PIDs: []int{7}}} {
		if _, err := bad.servers(); err == nil {
			t.Errorf("no error for %+v", bad)
		}
	}
}

// An --only filter that matches nothing fails before any request is sent.
func TestNothingToMeasure(t *testing.T) {
	o := Options{Servers: []string{"nowhere:1"}, Services: 1, Instances: 1, Connections: 1, Rounds: 1, Time: 1, Only: "hartbeat"}
	if err := Run(t.Context(), o, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), "hartbeat") {
		t.Error(err)
	}
}

// A server that rejects all registrations is not measured.
func TestNothingIsRegistered(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	o := Options{Servers: []string{server.Listener.Addr().String()}, Services: 1, Instances: 1, Connections: 1, Rounds: 1, Time: time.Millisecond}
	var out strings.Builder
	if err := Run(t.Context(), o, &out, io.Discard); err == nil || out.Len() > 0 {
		t.Errorf("%v, %s", err, &out)
	}
}

// Rejected requests do not count as throughput, even if they have status 200.
func TestRejectionsAreCounted(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the load generator works on Linux only")
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n := requests.Add(1); strings.HasPrefix(r.URL.Path, "/some") && n%2 == 0 {
			fmt.Fprint(w, "ok")
		} else {
			fmt.Fprint(w, "no")
		}
	}))
	defer server.Close()
	for path, want := range map[string]string{"/some": "% errors", "/none": "failed"} {
		load := epollLoad{addr: server.Listener.Addr().String(), connections: 1, time: 20 * time.Millisecond, success: []byte("ok"),
			requests: [][]byte{fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: test\r\n\r\n", path)}}
		var o Outcome
		var err error
		// Three requests mean that two responses were read. A busy machine needs longer for that.
		for requests.Store(0); requests.Load() < 3 && load.time < time.Minute; load.time *= 2 {
			requests.Store(0)
			o, err = load.run(t.Context())
		}
		s := score{total: Outcome{Latency: histogram()}}
		s.add(o, 0, err)
		if got := s.cell(s); !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v", path, got, err)
		}
	}
}

// Nacos closes a connection after 100 requests.
func TestLoadReconnects(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") }))
	defer server.Close()
	o, err := Load{Addr: server.Listener.Addr().String(), Connections: 2, Count: 10, Request: Fleet{Services: 1, Instances: 1}.List}.Run(t.Context())
	if err != nil || o.Requests != 10 || o.Errors != 0 {
		t.Errorf("%d requests, %d failed: %v, %v", o.Requests, o.Errors, err, o.FirstError)
	}
}
