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
)

// openControl is that of a server where nobody has to sign in.
func openControl(t testing.TB, changes ...auth.Change) *access.Control {
	secret := make(auth.Secret, 32)
	return access.New(access.Config{
		Trusted: access.ThisMachine, Store: authtest.New(t, changes...), Secret: func() (auth.Secret, error) { return secret, nil }, Cost: bcrypt.MinCost,
	})
}

// guarded is a server with the people of accesstest.
func guarded(t testing.TB, change func(*access.Config)) (r *rig, token func(string) string) {
	control, token := accesstest.Control(t, change)
	return unserved(t, func(c *Config) {
		c.Access, c.Loader, c.Identity = control, newCrowd(), Identity{"Who-Am-I", "one of you"}
	}), token
}

var (
	far  = &net.TCPAddr{IP: net.IPv4(10, 0, 0, 9), Port: 40000}
	here = peer
)

// caller is somebody who tries every route.
type caller struct {
	name    string
	from    *net.TCPAddr
	user    string // whose token is sent; "": none
	headers []string
	may     []accessLevel // beside refused and public
}

// Every route, and everybody who may ask for it: testdata/routes.txt has their levels.
func TestAccess(t *testing.T) {
	clients := []accessLevel{authenticated, clientRead, clientList, clientWrite, configRead, configWrite}
	all := append([]accessLevel{account, admin, clusterOnly}, clients...)
	wrong, nacos := []string{"Authorization: Bearer abc"}, []string{"User-Agent: Nacos-Server:v2.0.3", "serverIdentity: security"}
	for required, callers := range map[bool][]caller{
		true: {
			{"nobody", far, "", nil, nil},
			{"nobody on this machine", here, "", nil, nil},
			{"a wrong token", far, "", wrong, nil},
			{"a server of Nacos, as it says", far, "", nacos, nil},
			{"a server that shows our identity", far, "", []string{"Who-Am-I: one of you"}, []accessLevel{clusterOnly}},
			{"plain", far, accesstest.Plain, nil, []accessLevel{authenticated}},
			{"reader", far, accesstest.Reader, nil, []accessLevel{authenticated, clientRead, clientList, configRead, account}}, // the examples are about its account
			{"writer", far, accesstest.Writer, nil, clients},
			{"administrator", far, accesstest.Admin, nil, all},
		},
		false: {
			{"nobody", far, "", nil, clients},
			{"a wrong token", far, "", wrong, clients},
			{"a server of Nacos, as it says", far, "", nacos, clients},
			{"writer", far, accesstest.Writer, nil, clients},
			{"administrator", far, accesstest.Admin, nil, all},
			{"this machine", here, "", nil, all},
			{"a proxy on this machine", here, "", []string{"X-Forwarded-For: 10.0.0.9"}, clients},
			{"a check that this server makes", here, "", []string{HealthCheckHeader + ": true"}, clients},
			{"a picture in a page", here, "", []string{"User-Agent: Mozilla/5.0"}, clients},
			{"an address that somebody typed", here, "", []string{"User-Agent: Mozilla/5.0", "Sec-Fetch-Site: none"}, all},
			{"a name that leads to this machine", here, "", []string{"Host: evil.example:8848"}, clients},
		},
	} {
		for _, who := range callers {
			t.Run(fmt.Sprintf("sign-in required %t/%s", required, who.name), func(t *testing.T) { who.tryAll(t, required) })
		}
	}
}

// tryAll asks for every route, with the examples of the document.
func (who caller) tryAll(t *testing.T, required bool) {
	d := readDocument(t)
	var r *rig
	var token func(string) string
	var accounts *auth.Accounts
	for _, rt := range routes() {
		if r == nil || r.server.cfg.Access.Accounts() != accounts { // the one before has changed them
			r, token = guarded(t, func(c *access.Config) { c.Required = required })
			accounts = r.server.cfg.Access.Accounts()
		}
		r.forget()
		r.from = who.from
		a := r.example(d, rt, who.bearing(token)...)
		may := rt.access == unsupported || rt.access == public || slices.Contains(who.may, rt.access)
		if may != (a.code != 403) {
			t.Errorf("%s %s (%s): %v", rt.method, rt.path, rt.access, a)
		}
		if n := len(r.commands) + len(r.set) + len(r.namespaces); !may && (n > 0 || r.server.cfg.Access.Accounts() != accounts) {
			t.Errorf("%s %s is refused, and yet done", rt.method, rt.path)
		}
	}
}

func (who caller) bearing(token func(string) string) []string {
	if who.user == "" {
		return who.headers
	}
	return append(slices.Clone(who.headers), "Authorization: Bearer "+token(who.user))
}

// example asks for a route with the examples of the document.
func (r *rig) example(d *document, rt route, headers ...string) answer {
	r.t.Helper()
	op, args := d.paths[rt.path][rt.method], url.Values{}
	for _, p := range op.params {
		if p.example != nil {
			args.Set(p.name, fmt.Sprint(p.example))
		}
	}
	return r.send(rt.method, filled(rt.path, args), op.body, headers...)
}

// Who may read sees how pushes go, and only an administrator starts to count them anew.
func TestWhoResetsPushStatistics(t *testing.T) {
	r, token := guarded(t, func(c *access.Config) { c.Required = true })
	r.from = far
	for user, want := range map[string]int{accesstest.Reader: 403, accesstest.Writer: 403, accesstest.Admin: 200} {
		who := caller{user: user}
		for query, want := range map[string]int{"": 200, "?reset=true": want} {
			if a := r.send("GET", "/v1/ns/operator/push/state"+query, "", who.bearing(token)...); a.code != want {
				t.Errorf("%s asks for %q: %v", user, query, a)
			}
		}
	}
}

// A browser asks whether a page of another site may send a header like that of the console. It may not.
func TestOtherSitesGetNoPermission(t *testing.T) {
	r := start(t)
	a := r.send("OPTIONS", configsPath, "", "Origin: http://evil.example", "Access-Control-Request-Method: POST", "Access-Control-Request-Headers: nactor-page")
	for name := range a.head.All() {
		if strings.HasPrefix(string(name), "Access-Control-") {
			t.Errorf("%d with %s", a.code, name)
		}
	}
}

// Nothing is changed for a page of another site, not even where the browser sits on the machine
// of the server. Official clients are no browsers and send neither header.
func TestPagesOfOtherSites(t *testing.T) {
	d := readDocument(t)
	for _, tt := range []struct {
		headers []string
		refused bool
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
		r, _ := guarded(t, func(c *access.Config) { c.Required = false })
		for _, rt := range routes() {
			if rt.access == unsupported || rt.method == "GET" && rt.access != admin {
				continue
			}
			r.forget()
			a := r.example(d, rt, tt.headers...)
			// A wrong password of the examples is refused too.
			if denied := a.code == 403 && rt.path != usersPath+"/login" || strings.Contains(a.body, errCrossSite.Error()); denied != tt.refused {
				t.Errorf("%s %s with %q: %v", rt.method, rt.path, tt.headers, a)
			}
			if tt.refused && len(r.commands)+len(r.set)+len(r.namespaces) > 0 {
				t.Errorf("%s %s with %q is refused, and yet done", rt.method, rt.path, tt.headers)
			}
		}
	}
}

// An isolated node may not know that a user was deleted.
func TestIsolatedNodeTrustsNoAccount(t *testing.T) {
	d := readDocument(t)
	r, token := guarded(t, func(c *access.Config) { c.Required = true })
	r.status = Status{State: "WRITE_ONLY", Reason: "no leader", Isolated: true}
	bearer := "Authorization: Bearer " + token(accesstest.Admin)
	var served []string
	for _, rt := range routes() {
		if rt.access != public && rt.access != unsupported && r.example(d, rt, bearer).code != 503 {
			served = append(served, rt.path)
		}
	}
	slices.Sort(served)
	if want := []string{"/v1/core/cluster/nodes", "/v1/ns/instance/beat", "/v2/ns/instance/beat"}; !slices.Equal(served, want) {
		t.Errorf("served: %v, want %v", served, want)
	}
	for _, path := range []string{"/v1/auth/login", "/v1/auth/users/login"} {
		if a := r.send("POST", path+"?username=a&password=b", ""); a.code != 503 {
			t.Errorf("%s: %v", path, a)
		}
	}
	r.forget()
	a := r.send("PUT", "/v1/ns/instance/beat?serviceName=new&ip=10.0.0.1&port=80&beat="+url.QueryEscape(`{"ip":"10.0.0.1","port":80,"metadata":{"a":"b"}}`), "", bearer)
	if a.code != 200 || len(r.commands) != 1 || !strings.HasSuffix(r.commands[0], " nil") {
		t.Errorf("a heartbeat must pass without its instance: %v, %+v", a, r.commands)
	}
}
