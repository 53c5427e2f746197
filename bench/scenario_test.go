package bench

import (
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

func TestServers(t *testing.T) {
	got, err := Options{Servers: []string{"new=127.0.0.1:8848", "127.0.0.1:8858"}, PIDs: []int{7}}.servers()
	if want := []target{{name: "new", addrs: []string{"127.0.0.1:8848"}, pids: []int{7}}, {name: "127.0.0.1:8858", addrs: []string{"127.0.0.1:8858"}}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range []Options{{Servers: []string{"new"}}, {Servers: []string{"=127.0.0.1:8848"}}, {PIDs: []int{7}}, {Servers: []string{"a:1"}, PIDs: []int{-1}}} {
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
	proctest.RequireLinux(t, "the load generator")
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	o := Options{Servers: []string{server.Listener.Addr().String()}, Services: 1, Instances: 1, Connections: 1, Rounds: 1, Time: time.Millisecond}
	var out strings.Builder
	if err := Run(t.Context(), o, &out, io.Discard); err == nil || out.Len() > 0 {
		t.Errorf("%v, %s", err, &out)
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
