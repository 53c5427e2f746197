//go:build !race

package http

import (
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth/access/accesstest"
)

// Guards against new allocations on the hot routes. Only the names and the command, which the
// registry keeps, are allocated.
func TestAllocations(t *testing.T) {
	s, _ := benchServer(t)
	limits := map[string]float64{"light beat": 2, "full beat": 2, "list of 10": 0, "register": 3, "configuration": 0}
	for _, tt := range benchRequests {
		if n := testing.AllocsPerRun(1000, s.prepared(t, tt.raw)); n > limits[tt.name] {
			t.Errorf("%s: %v allocations, want at most %v", tt.name, n, limits[tt.name])
		}
	}
}

func TestAuthorizationDoesNotAllocate(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	open, _ := benchServer(t)
	guarded, _ := benchServer(t, func(c *Config) { c.Access = control })
	raw := benchRequest("PUT", inst+"/beat?serviceName=orders&ip=10.0.0.1&port=80&accessToken="+token(accesstest.Writer), "")
	without, with := testing.AllocsPerRun(1000, open.prepared(t, raw)), testing.AllocsPerRun(1000, guarded.prepared(t, raw))
	if with > without {
		t.Errorf("a heartbeat needs %v allocations with authorization, and %v without", with, without)
	}
}

func TestContextPathDoesNotAllocate(t *testing.T) {
	for _, custom := range []string{"/", "/registry"} {
		s, _ := benchServer(t, func(c *Config) { c.ContextPath = custom })
		uri := strings.TrimSuffix(custom, "/") + inst + "/list?serviceName=s"
		var h fasthttp.RequestHeader
		if n := testing.AllocsPerRun(100, func() { h.SetRequestURI(uri); s.rewriteContextPath(&h) }); n > 0 {
			t.Errorf("%s: %v allocations", custom, n)
		}
	}
}
