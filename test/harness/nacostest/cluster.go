package nacostest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// Cluster is the HTTP API of a Nacos 2.5 cluster, as far as replacing it needs: a backend for
// javatest.Proxied. Tests use it through that API, as they use Nactor.
//   - All nodes have the same data, without delay. Nothing expires, and configs have only a data ID.
//   - Ephemeral instances are lost when the last node exits. Everything else is in raft: it stays,
//     and only a majority can change it.
//   - Services have quirks of their own; see cluster_services.go.
//
// Set the fields before the first node starts.
type Cluster struct {
	Standalone bool
	TokenKey   auth.Secret // turns authentication on
	Identity   [2]string   // the header and value that need no token
	// Fingerprints, if set, has the only fingerprint with which a user's token is accepted, as in a
	// Nacos 3.3.2 that requires them.
	Fingerprints map[string]string
	NoDistro     bool // the port for other nodes rejects all requests

	routes    *http.ServeMux
	intercept atomic.Pointer[Interceptor]

	mu        sync.Mutex
	processes map[string]int // by the address of each member that has ever started
	services  map[Service]*service
	switches  *naming.Switches
	configs   map[string]bool
}

// ClusterVersion is the release that a [Cluster] simulates.
const ClusterVersion = "2.5.5"

// NewCluster returns a cluster without data.
func NewCluster() *Cluster {
	c := &Cluster{routes: http.NewServeMux(), processes: map[string]int{}, services: map[Service]*service{}, switches: naming.DefaultSwitches()}
	c.configs = map[string]bool{}
	fixed := func(v any) handler { return func(*http.Request) any { return v } }
	emptyPage := fixed(object{"totalCount": 0, "pageItems": []any{}})
	for pattern, h := range map[string]handler{
		"GET /v1/console/server/state":     c.state,
		"GET /v1/console/health/readiness": fixed("OK"),
		"GET /v1/console/namespaces":       fixed(object{"code": 200, "data": []object{{"namespace": "", "namespaceShowName": "public"}}}),
		"GET /v1/ns/operator/metrics":      fixed(object{"status": "UP"}),
		"GET /v1/ns/operator/switches":     func(*http.Request) any { return c.switches },
		"PUT /v1/ns/operator/switches":     c.secured(c.inRaft(c.setSwitch)),
		"GET /v1/core/cluster/nodes":       c.secured(c.members),
		"GET /v1/cs/configs":               c.secured(c.getConfig(emptyPage)),
		"POST /v1/cs/configs":              c.secured(c.writeConfig),
		"DELETE /v1/cs/configs":            c.secured(c.writeConfig),
		"GET /v1/auth/users":               c.secured(emptyPage),
		"GET /v1/auth/roles":               c.secured(emptyPage),
		"GET /v1/auth/permissions":         c.secured(emptyPage),
	} {
		c.handle(pattern, h)
	}
	for pattern, h := range c.serviceRoutes() {
		c.handle(pattern, c.secured(h))
	}
	rpc := newGRPC(c.handleGRPC, c.stream)
	c.routes.Handle("POST /Request/", rpc)
	c.routes.Handle("POST /BiRequestStream/", rpc)
	return c
}

// handler runs with mu held. It returns an [apiError], plain text, or a value to send as JSON.
type handler func(*http.Request) any

type object = map[string]any

func (c *Cluster) handle(pattern string, h handler) {
	c.routes.HandleFunc(strings.Replace(pattern, " ", " /nacos", 1), func(w http.ResponseWriter, r *http.Request) {
		r.ParseForm() // before the lock, because the client may stall
		status, body := c.execute(h, r)
		w.WriteHeader(status)
		w.Write(body)
	})
}

func (c *Cluster) execute(h handler, r *http.Request) (status int, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch v := h(r).(type) {
	case apiError:
		return v.status, []byte(v.detail)
	case string:
		return http.StatusOK, []byte(v)
	default:
		body, _ = json.Marshal(v)
		return http.StatusOK, body
	}
}

func (c *Cluster) getConfig(search handler) handler {
	return func(r *http.Request) any {
		if r.FormValue("show") != "all" {
			return search(r)
		}
		if id := r.FormValue("dataId"); c.configs[id] {
			return object{"dataId": id}
		}
		return ""
	}
}

func (c *Cluster) writeConfig(r *http.Request) any {
	c.configs[r.FormValue("dataId")] = r.Method == http.MethodPost
	return true
}

func failure(status int, format string, args ...any) apiError {
	return apiError{status: status, detail: fmt.Sprintf(format, args...)}
}

// ClusterHeader is in every response of a [Cluster], so that tests can tell it from its successor.
const ClusterHeader = "Simulated-Nacos"

func (c *Cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set(ClusterHeader, ClusterVersion)
	if f := c.intercept.Load(); f == nil || *f == nil || !(*f)(w, r) {
		c.routes.ServeHTTP(w, r)
	}
}

// Intercept sets the interceptor, or removes it if f is nil.
func (c *Cluster) Intercept(f Interceptor) { c.intercept.Store(&f) }

// As201 is an [Interceptor] that makes a standalone [Cluster] identify as Nacos 2.0.1.
func As201(w http.ResponseWriter, r *http.Request) bool {
	differs := r.URL.Path == "/nacos/v1/console/server/state"
	if differs {
		fmt.Fprint(w, `{"version":"2.0.1","standalone_mode":"standalone"}`)
	}
	return differs
}

// metadataGroups has what a service loses if the first node starts without a raft group's directory.
var metadataGroups = map[string]func(*service){
	"naming_instance_metadata": func(s *service) { clear(s.overrides) },
	"naming_service_metadata":  func(s *service) { s.serviceSettings = defaultSettings() },
}

// Started implements javatest.Backend.
func (c *Cluster) Started(address, home string) (exited func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for group, forget := range metadataGroups {
		dir := filepath.Join(home, "data/protocol/raft", group)
		if _, err := os.Stat(dir); err != nil && c.running() == 0 {
			for _, s := range c.services {
				forget(s)
			}
		}
		os.MkdirAll(dir, 0o755)
	}
	if c.running() == 0 {
		c.dropEphemeral()
	}
	c.processes[address]++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.processes[address]--
	}
}

func (c *Cluster) running() (nodes int) {
	for _, count := range c.processes {
		nodes += min(count, 1)
	}
	return nodes
}

func (c *Cluster) secured(h handler) handler {
	return func(r *http.Request) any {
		if c.TokenKey == nil || r.Header.Get(c.Identity[0]) == c.Identity[1] {
			return h(r)
		}
		token := cmp.Or(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), r.Header.Get("accessToken"), r.FormValue("accessToken"))
		if token == "" {
			return failure(http.StatusForbidden, "user not found!")
		}
		claims, err := c.TokenKey.Verify(token, time.Now())
		if err != nil {
			return failure(http.StatusForbidden, "%v", err)
		}
		if want, exists := c.Fingerprints[claims.User]; c.Fingerprints != nil {
			if !exists || claims.Fingerprint != want {
				return failure(http.StatusForbidden, "token is invalid or has been revoked!")
			}
		}
		return h(r)
	}
}

func (c *Cluster) inRaft(h handler) handler {
	return func(r *http.Request) any {
		if c.running() <= len(c.processes)/2 {
			return failure(http.StatusInternalServerError, "The Raft Group did not find the Leader node")
		}
		return h(r)
	}
}

func (c *Cluster) state(*http.Request) any {
	mode := "cluster"
	if c.Standalone {
		mode = "standalone"
	}
	return object{"version": ClusterVersion, "startup_mode": mode, "auth_enabled": strconv.FormatBool(c.TokenKey != nil)}
}

func (c *Cluster) members(*http.Request) any {
	var all []distro.Member
	for _, address := range slices.Sorted(maps.Keys(c.processes)) {
		m := distro.MemberAt(address)
		m.ExtendInfo.Version = ClusterVersion
		if c.processes[address] == 0 {
			m.State = nodestate.Down
		}
		all = append(all, m)
	}
	return object{"code": 200, "data": all}
}

func (c *Cluster) setSwitch(r *http.Request) any {
	next, err := c.switches.Set(r.FormValue("entry"), r.FormValue("value"))
	if err != nil {
		return failure(http.StatusBadRequest, "%v", err)
	}
	c.switches = next
	return "ok"
}
