package http

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/auth/authtest"
	"nactor/internal/events/eventstest"
	"nactor/internal/nodestate"
)

// openControl returns access control with authentication off.
func openControl(t testing.TB, changes ...auth.Change) *access.Control {
	secret := make(auth.Secret, 32)
	return access.New(access.Config{
		Events:  eventstest.Recorder(t),
		Trusted: access.Localhost, Store: authtest.New(t, changes...), Secret: func() (auth.Secret, error) { return secret, nil }, BcryptCost: bcrypt.MinCost,
	})
}

// authRig returns a server with the users of accesstest.
func authRig(t testing.TB, change func(*access.Config)) (r *rig, token func(string) string) {
	control, token := accesstest.Control(t, change)
	return handlerRig(t, func(c *Config) {
		c.Access, c.Loader, c.Identity = control, newFakeLoader(), Identity{"Who-Am-I", "one of you"}
	}), token
}

var (
	remoteAddr = &net.TCPAddr{IP: net.IPv4(10, 0, 0, 9), Port: 40000}
	localAddr  = peer
)

// caller is an identity with which every route is tried.
type caller struct {
	name    string
	from    *net.TCPAddr
	user    string // whose token is sent; "" for none
	headers []string
	allowed []accessLevel // in addition to unsupported and public
}

// Every route is tried with every kind of caller. testdata/routes.txt lists the access levels.
func TestAccess(t *testing.T) {
	d := readDocument(t)
	clients := []accessLevel{authenticated, clientRead, clientList, clientWrite, configRead, configWrite}
	all := append([]accessLevel{account, admin, clusterOnly}, clients...)
	wrong, nacos := []string{"Authorization: Bearer abc"}, []string{"User-Agent: Nacos-Server:v2.0.3", "serverIdentity: security"}
	for required, callers := range map[bool][]caller{
		true: {
			{"anonymous", remoteAddr, "", nil, nil},
			{"anonymous on localhost", localAddr, "", nil, nil},
			{"invalid token", remoteAddr, "", wrong, nil},
			{"spoofed Nacos server", remoteAddr, "", nacos, nil},
			{"server with our identity header", remoteAddr, "", []string{"Who-Am-I: one of you"}, []accessLevel{clusterOnly}},
			{"plain", remoteAddr, accesstest.Plain, nil, []accessLevel{authenticated}},
			{"reader", remoteAddr, accesstest.Reader, nil, []accessLevel{authenticated, clientRead, clientList, configRead, account}}, // the examples use its account
			{"writer", remoteAddr, accesstest.Writer, nil, clients},
			{"administrator", remoteAddr, accesstest.Admin, nil, all},
		},
		false: {
			{"anonymous", remoteAddr, "", nil, clients},
			{"invalid token", remoteAddr, "", wrong, clients},
			{"spoofed Nacos server", remoteAddr, "", nacos, clients},
			{"writer", remoteAddr, accesstest.Writer, nil, clients},
			{"administrator", remoteAddr, accesstest.Admin, nil, all},
			{"localhost", localAddr, "", nil, all},
			{"proxy on localhost", localAddr, "", []string{"X-Forwarded-For: 10.0.0.9"}, clients},
			{"this server's health check", localAddr, "", []string{HealthCheckHeader + ": true"}, clients},
			{"image on another site", localAddr, "", []string{"User-Agent: Mozilla/5.0"}, clients},
			{"URL typed in the address bar", localAddr, "", []string{"User-Agent: Mozilla/5.0", "Sec-Fetch-Site: none"}, all},
			{"DNS rebinding", localAddr, "", []string{"Host: evil.example:8848"}, clients},
		},
	} {
		for _, who := range callers {
			t.Run(fmt.Sprintf("auth required %t/%s", required, who.name), func(t *testing.T) { who.tryAll(t, d, required) })
		}
	}
}

// tryAll calls every route with the examples of the OpenAPI document.
func (who caller) tryAll(t *testing.T, d *document, required bool) {
	var r *rig
	var token func(string) string
	var accounts *auth.Accounts
	for _, rt := range routes() {
		if r == nil || r.server.cfg.Access.Accounts() != accounts { // the previous route changed the accounts
			r, token = authRig(t, func(c *access.Config) { c.Required = required })
			accounts = r.server.cfg.Access.Accounts()
		}
		r.reset()
		r.from = who.from
		a := r.example(d, rt, who.withToken(token)...)
		allowed := rt.access == unsupported || rt.access == public || slices.Contains(who.allowed, rt.access)
		if allowed != (a.code != 403) {
			t.Errorf("%s %s (%s): %v", rt.method, rt.path, rt.access, a)
		}
		if n := len(r.commands) + len(r.switchesSet) + len(r.namespaces); !allowed && (n > 0 || r.server.cfg.Access.Accounts() != accounts) {
			t.Errorf("%s %s was rejected but executed", rt.method, rt.path)
		}
	}
}

func (who caller) withToken(token func(string) string) []string {
	if who.user == "" {
		return who.headers
	}
	return append(slices.Clone(who.headers), "Authorization: Bearer "+token(who.user))
}

// example calls a route with the examples of the OpenAPI document.
func (r *rig) example(d *document, rt route, headers ...string) response {
	r.t.Helper()
	op, args := d.paths[rt.path][rt.method], url.Values{}
	for _, p := range op.params {
		if p.example != nil {
			args.Set(p.name, fmt.Sprint(p.example))
		}
	}
	return r.send(rt.method, expandPath(rt.path, args), op.body, headers...)
}

func TestCredentialsInHeaders(t *testing.T) {
	r, token := authRig(t, nil)
	r.from = remoteAddr
	const target = "/v1/ns/instance/list?serviceName=s"
	password := url.Values{"username": {accesstest.Reader}, "password": {accesstest.Password}}.Encode()
	for _, tt := range []struct {
		params  string
		headers []string
		want    int
	}{
		{"", []string{"accessToken: " + token(accesstest.Reader)}, 200},
		{"", []string{"username: " + accesstest.Reader, "password: " + accesstest.Password}, 200},
		{"", []string{"username: " + accesstest.Reader, "password: wrong"}, 403},
		{"", []string{"accessToken: " + token(accesstest.Plain)}, 403},
		{"&" + password, []string{"accessToken: outdated", "password: wrong"}, 200},
	} {
		if a := r.send("GET", target+tt.params, "", tt.headers...); a.code != tt.want {
			t.Errorf("%q %q: %v", tt.params, tt.headers, a)
		}
	}
}

// Any user may read the push statistics, but only an administrator may reset them.
func TestOnlyAdminResetsPushStatistics(t *testing.T) {
	r, token := authRig(t, func(c *access.Config) { c.Required = true })
	r.from = remoteAddr
	for user, want := range map[string]int{accesstest.Reader: 403, accesstest.Writer: 403, accesstest.Admin: 200} {
		who := caller{user: user}
		for query, want := range map[string]int{"": 200, "?reset=true": want} {
			if a := r.send("GET", "/v1/ns/operator/push/state"+query, "", who.withToken(token)...); a.code != want {
				t.Errorf("%s with query %q: %v", user, query, a)
			}
		}
	}
}

// Only an administrator learns where the nodes are installed, with authentication on or off.
func TestOnlyAdminSeesHomes(t *testing.T) {
	for _, required := range []bool{true, false} {
		r, token := authRig(t, func(c *access.Config) { c.Required = required })
		r.from = remoteAddr
		for _, user := range []string{"", accesstest.Writer, accesstest.Admin} {
			who := caller{user: user, headers: []string{pageHeader + ": 1"}}
			a := r.send("GET", "/v1/console/access", "", who.withToken(token)...)
			if strings.Contains(a.body, "/srv/nacos-a") != (user == accesstest.Admin) {
				t.Errorf("authentication %v, user %q: %v", required, user, a)
			}
		}
	}
}

// A CORS preflight for the console's header is not granted.
func TestCORSPreflightIsNotGranted(t *testing.T) {
	r := start(t)
	a := r.send("OPTIONS", configsPath, "", "Origin: http://evil.example", "Access-Control-Request-Method: POST", "Access-Control-Request-Headers: nactor-page")
	for name := range a.head.All() {
		if strings.HasPrefix(string(name), "Access-Control-") {
			t.Errorf("%d with %s", a.code, name)
		}
	}
}

// Cross-site requests change nothing, even from a browser on the server's host. Official clients
// send neither header.
func TestCrossSiteRequests(t *testing.T) {
	d := readDocument(t)
	for _, tt := range []struct {
		headers  []string
		rejected bool
	}{
		{[]string{"Sec-Fetch-Site: cross-site"}, true},
		{[]string{"Sec-Fetch-Site: same-site"}, true},
		{[]string{"Origin: http://evil.example"}, true},
		{[]string{"Origin: null"}, true},
		{[]string{"Sec-Fetch-Site: same-origin", "Origin: http://127.0.0.1"}, false},
		{[]string{"Sec-Fetch-Site: none"}, false},
		{[]string{"Origin: http://127.0.0.1"}, false},
		{[]string{"Origin: http://nacos.example.com", "Nactor-Page: console"}, false}, // behind a proxy with another Host
		{[]string{"Sec-Fetch-Site: cross-site", "Nactor-Page: console"}, true},
		{nil, false},
	} {
		r, _ := authRig(t, func(c *access.Config) { c.Required = false })
		for _, rt := range routes() {
			if rt.access == unsupported || rt.method == "GET" && rt.access != admin {
				continue
			}
			r.reset()
			a := r.example(d, rt, tt.headers...)
			// A login with the examples' wrong password also gets 403.
			if denied := a.code == 403 && !isLogin(rt) || strings.Contains(a.body, errCrossSite.Error()); denied != tt.rejected {
				t.Errorf("%s %s with %q: %v", rt.method, rt.path, tt.headers, a)
			}
			if tt.rejected && len(r.commands)+len(r.switchesSet)+len(r.namespaces) > 0 {
				t.Errorf("%s %s with %q was rejected but executed", rt.method, rt.path, tt.headers)
			}
		}
	}
}

// An isolated node may not know that a user was deleted.
func TestIsolatedNodeTrustsNoAccount(t *testing.T) {
	d := readDocument(t)
	r, token := authRig(t, func(c *access.Config) { c.Required = true })
	r.status = nodestate.Status{State: "WRITE_ONLY", Reason: "no leader", Isolated: true}
	bearer := "Authorization: Bearer " + token(accesstest.Admin)
	var served []string
	for _, rt := range routes() {
		if rt.access != public && rt.access != unsupported && r.example(d, rt, bearer).code != 503 {
			served = append(served, rt.path)
		}
	}
	slices.Sort(served)
	if want := []string{"/v1/core/cluster/nodes", "/v1/ns/instance/beat", "/v2/core/cluster/node/list", "/v2/ns/instance/beat",
		"/v3/admin/core/cluster/node/list", "/v3/console/core/cluster/nodes"}; !slices.Equal(served, want) {
		t.Errorf("served: %v, want %v", served, want)
	}
	for _, path := range []string{"/v1/auth/login", "/v1/auth/users/login"} {
		if a := r.send("POST", path+"?username=a&password=b", ""); a.code != 503 {
			t.Errorf("%s: %v", path, a)
		}
	}
	r.reset()
	a := r.send("PUT", "/v1/ns/instance/beat?serviceName=new&ip=10.0.0.1&port=80&beat="+url.QueryEscape(`{"ip":"10.0.0.1","port":80,"metadata":{"a":"b"}}`), "", bearer)
	if a.code != 200 || len(r.commands) != 1 || !strings.HasSuffix(r.commands[0], " nil") {
		t.Errorf("want the heartbeat accepted but no instance registered: %v, %+v", a, r.commands)
	}
}

// Only a minority may become unready, so an isolated node can be up. It then serves only discovery.
func TestIsolatedNodeThatIsUp(t *testing.T) {
	expectOnlyDiscovery(t, nodestate.Status{State: "UP", Reason: "no database", Isolated: true})
}

func TestUnreadyNodeThatServesDiscovery(t *testing.T) {
	expectOnlyDiscovery(t, nodestate.Status{State: "WRITE_ONLY", Reason: "no leader", Isolated: true, Discovery: true})
}

func expectOnlyDiscovery(t *testing.T, status nodestate.Status) {
	d := readDocument(t)
	r, token := authRig(t, func(c *access.Config) { c.Required = true })
	r.status = status
	bearer := "Authorization: Bearer " + token(accesstest.Admin)
	for _, rt := range routes() {
		administration := rt.area == namingArea && rt.access == admin
		rejected := rt.area == configArea || rt.area == accountArea || administration
		if !rejected || rt.access == unsupported {
			continue
		}
		if a := r.example(d, rt, bearer); a.code != 503 && (rt.area == configArea || rt.access != public) {
			t.Errorf("%s %s: %v", rt.method, rt.path, a)
		}
	}
	for _, tt := range []struct {
		method, target, header string
		want                   int
	}{
		{"POST", "/v1/auth/login?username=a&password=b", bearer, 503},
		{"POST", "/v1/ns/instance?serviceName=s&ip=127.0.0.1&port=80", bearer, 200},
		{"GET", "/v1/ns/instance/list?serviceName=s", bearer, 200},
		{"GET", "/v1/ns/instance/list?serviceName=s", "Authorization: Bearer of-a-new-user", 503},
	} {
		if a := r.send(tt.method, tt.target, "", tt.header); a.code != tt.want {
			t.Errorf("%s: %v, want %d", tt.target, a, tt.want)
		}
	}
}
