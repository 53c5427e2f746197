//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// checkTarget is a health check target that records when it is checked.
type checkTarget struct {
	*httptest.Server
	port    int
	handler func(http.ResponseWriter, *http.Request)

	mu sync.Mutex
	at []time.Time
}

// newCheckTarget starts a target with the given handler.
func newCheckTarget(t *testing.T, handler func(http.ResponseWriter, *http.Request)) *checkTarget {
	c := &checkTarget{handler: handler}
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		c.at = append(c.at, time.Now())
		handler := c.handler
		c.mu.Unlock()
		handler(w, r)
	}))
	t.Cleanup(c.Close)
	c.port = portOf(t, c.Server)
	return c
}

// setHandler replaces the handler and clears the recorded checks.
func (c *checkTarget) setHandler(handler func(http.ResponseWriter, *http.Request)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handler, c.at = handler, nil
}

// checkTimes returns the times of the checks.
func (c *checkTarget) checkTimes() []time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.at)
}

// gaps returns the intervals between the checks.
func (c *checkTarget) gaps() (gaps []time.Duration) {
	at := c.checkTimes()
	for i := 1; i < len(at); i++ {
		gaps = append(gaps, at[i].Sub(at[i-1]))
	}
	return gaps
}

// respondWith returns a handler that responds with a status.
func respondWith(status int) func(http.ResponseWriter, *http.Request) {
	return func(w http.ResponseWriter, r *http.Request) {
		if status == http.StatusFound {
			w.Header().Set("Location", "/elsewhere")
		}
		w.WriteHeader(status)
	}
}

// respondLate responds after the check has timed out.
func respondLate(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// registerHTTPChecked creates a service with an HTTP health checker and registers an instance.
func (c *client) registerHTTPChecked(service string, port int) {
	c.t.Helper()
	c.must(http.MethodPost, "/nacos/v1/ns/service", url.Values{"serviceName": {service}})
	c.setCluster(service, 80, true, `{"type":"HTTP","path":"/","headers":""}`)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {service}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(port)}, "ephemeral": {"false"}})
}

// A definite failure takes effect at once. A transient failure or a recovery takes three checks. A
// redirect is a failure and is not followed.
func TestHealthFlips(t *testing.T) {
	t.Parallel()
	c := newClient(t, proctest.Start(t, t.TempDir()).Addr)
	c.setSwitch("batch", fastChecks)
	for _, tt := range []struct {
		name    string
		handler func(http.ResponseWriter, *http.Request)
		checks  int
	}{
		{"not-found", respondWith(http.StatusNotFound), 1},
		{"error", respondWith(http.StatusInternalServerError), 1},
		{"busy", respondWith(http.StatusServiceUnavailable), 3},
		{"redirect", respondWith(http.StatusFound), 3},
		{"silent", respondLate, 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := newClient(t, c.addr)
			s := newCheckTarget(t, tt.handler)
			c.registerHTTPChecked(tt.name, s.port)
			awaitFlip := func(healthy bool, checks int) {
				t.Helper()
				beforeFlip := 0 // checks seen while the health was still unchanged
				proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("healthy: %v", healthy), func() bool {
					n := len(s.checkTimes())
					if c.healthOf(tt.name, s.port) == healthy {
						return true
					}
					beforeFlip = n
					return false
				})
				if n := len(s.checkTimes()); n < checks || beforeFlip > checks+1 { // one may be in flight
					t.Errorf("healthy: %v after %d to %d checks, want %d", healthy, beforeFlip, n, checks)
				}
			}
			awaitFlip(false, tt.checks)
			s.setHandler(respondWith(http.StatusOK))
			awaitFlip(true, 3)
		})
	}
}

// In a cluster, one node checks an instance and all nodes show the result. When that node dies,
// another takes over. Offline instances are checked too.
func TestHealthChecksInCluster(t *testing.T) {
	t.Parallel()
	trio := startTrio(t, "--set", "nactor.upgrade.check-interval=500")
	c := trio.clients[0]
	c.setSwitch("batch", fastChecks)
	s, disabled := newCheckTarget(t, respondWith(http.StatusOK)), newCheckTarget(t, respondWith(http.StatusOK))
	c.registerHTTPChecked("checked", s.port)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"checked"}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(disabled.port)}, "ephemeral": {"false"}, "enabled": {"false"}})
	proctest.Eventually(t, proctest.Timeout, "ten checks", func() bool { return len(s.gaps()) >= 10 })
	gaps := s.gaps()
	var sum time.Duration
	for _, g := range gaps {
		sum += g
	}
	if mean := sum / time.Duration(len(gaps)); mean < 400*time.Millisecond {
		t.Errorf("checked every %v by all nodes together: %v", mean, gaps)
	}

	s.setHandler(respondWith(http.StatusNotFound))
	trio.awaitAll("unhealthy", func(c *client) bool { return !c.healthOf("checked", s.port) })

	var owner struct{ ResponsibleServer string }
	if err := json.Unmarshal([]byte(c.must(http.MethodGet, "/nacos/v1/ns/operator/distro/server", url.Values{"serviceName": {"checked"}})), &owner); err != nil {
		t.Fatal(err)
	}
	var survivors []*client
	for i, n := range trio.nodes {
		if n.Addr == owner.ResponsibleServer {
			n.Kill()
		} else {
			survivors = append(survivors, trio.clients[i])
		}
	}
	if len(survivors) != 2 {
		t.Fatalf("%q is not a member", owner.ResponsibleServer)
	}
	s.setHandler(respondWith(http.StatusOK))
	for _, c := range survivors {
		proctest.Eventually(t, proctest.Timeout, "the new owner marks the instance healthy", func() bool { return c.healthOf("checked", s.port) })
	}
	if len(disabled.checkTimes()) == 0 {
		t.Error("an offline instance was never checked")
	}
}
