package system

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nactor/bench"
	"nactor/persistence/database/databasetest"
	"nactor/test/proctest"
)

const (
	tokenKey      = "nacos.core.auth.plugin.nacos.token.secret.key"
	adminPassword = "correct horse"
)

// login returns a token, or "" if the login is rejected.
func (c *client) login(user, password string) string {
	c.t.Helper()
	code, body, err := c.do(http.MethodPost, "/nacos/v1/auth/users/login", url.Values{"username": {user}, "password": {password}})
	if err != nil || code != 200 && code != 403 {
		c.t.Fatal(code, body, err)
	}
	var session struct{ AccessToken string }
	if code == 200 && json.Unmarshal([]byte(body), &session) != nil {
		c.t.Fatal(body)
	}
	return session.AccessToken
}

// User changes on one node take effect on the others at once, with any storage.
func TestAccessOfACluster(t *testing.T) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { accessOfACluster(t) })
	t.Run("database", func(t *testing.T) {
		accessOfACluster(t, databasetest.Start(t, databasetest.MySQL).Create(t, "nacos").ServerArgs()...)
	})
}

func accessOfACluster(t *testing.T, args ...string) {
	secret, err := nactor(t, "secret")
	if err != nil {
		t.Fatal(secret, err)
	}
	c := startTrio(t, append(args, "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret), "--set", "nactor.auth.admin-password="+adminPassword)...)
	admin := c.clients[0].login("nacos", adminPassword) // a node that is ready knows whom its settings name
	if admin == "" {
		t.Fatal("the administrator of the settings cannot sign in yet")
	}
	as := func(token string, more ...string) url.Values {
		v := url.Values{"accessToken": {token}}
		for i := 0; i < len(more); i += 2 {
			v.Set(more[i], more[i+1])
		}
		return v
	}
	const auth, list = "/nacos/v1/auth", "/nacos/v1/ns/service/list"
	for round, name := range []string{"ann", "bob", "cid"} {
		here, there := c.clients[round], c.clients[(round+1)%3]
		here.must(http.MethodPost, auth+"/users", as(admin, "username", name, "password", "first"))
		token := there.login(name, "first")
		if token == "" {
			t.Fatalf("%s cannot sign in on another node", name)
		}
		if code, body, _ := there.do(http.MethodGet, list, as(token, "pageNo", "1", "pageSize", "9")); code != 403 {
			t.Errorf("without a role: %d %s", code, body)
		}
		here.must(http.MethodPost, auth+"/roles", as(admin, "username", name, "role", "R"))
		here.must(http.MethodPost, auth+"/permissions", as(admin, "role", "R", "resource", ":*:*", "action", "r"))
		proctest.Eventually(t, proctest.Timeout, "the role counts on another node", func() bool {
			code, _, _ := there.do(http.MethodGet, list, as(token, "pageNo", "1", "pageSize", "9"))
			return code == 200
		})
		there.must(http.MethodPut, auth+"/users", as(token, "username", name, "newPassword", "second"))
		if here.login(name, "second") == "" {
			t.Errorf("the new password of %s does not work on another node", name)
		}
		proctest.Eventually(t, proctest.Timeout, "the old password is over", func() bool { return here.login(name, "first") == "" })
	}
}

// The first administrator is made in the home, while the server runs or before it does, and
// nobody has a password before.
func TestFirstAdministrator(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir()) // where nactor login keeps its token
	t.Setenv("NACTOR_PASSWORD", adminPassword)
	secret, _ := nactor(t, "secret")
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret))
	c := newClient(t, s.Addr)
	if c.login("nacos", "nacos") != "" || c.login("nacos", "") != "" {
		t.Fatal("there is a password that everybody knows")
	}
	code := filepath.Join(s.Home, "data", "first-admin.code")
	proctest.Eventually(t, proctest.Timeout, "the code", func() bool { _, err := os.Stat(code); return err == nil })
	for _, args := range [][]string{
		{"user", "create", "nacos", "--admin", "--home", s.Home}, {"login", "--server", s.Addr}, {"members", "--server", s.Addr},
		{"user", "create", "second", "--admin", "--server", s.Addr}, {"actors", "--server", s.Addr},
	} {
		if out, err := nactor(t, args...); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the code is over", func() bool { _, err := os.Stat(code); return err != nil })
	s.Stop(proctest.Timeout)

	// Recovery for an operator who has lost all passwords but can access the machine.
	t.Setenv("NACTOR_PASSWORD", "battery staple")
	if out, err := nactor(t, "user", "create", "nacos", "--admin", "--home", s.Home); err != nil {
		t.Fatal(err, out)
	}
	s = s.Restart()
	proctest.Eventually(t, proctest.Timeout, "the new password", func() bool { return c.login("nacos", "battery staple") != "" })
	if c.login("nacos", adminPassword) != "" {
		t.Error("the old password still works")
	}
	log := s.Log("audit.log")
	if !strings.Contains(log, "signed in user=nacos") || strings.Contains(log, adminPassword) || strings.Contains(log, "battery") {
		t.Errorf("audit log:\n%s", log)
	}
}

// Anyone can register an instance at the server's own address and choose the health check path.
// Such a check must not be able to create an administrator, even with authentication off.
func TestOwnHealthChecksAreUnprivileged(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir())
	c := newClient(t, s.Addr)
	port := s.Addr[strings.LastIndexByte(s.Addr, ':')+1:]
	own, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	path := "/nacos/v1/core/ops/actors"
	if code, _, _ := c.do(http.MethodGet, path, nil); code != 200 {
		t.Fatal("this machine may not ask for it")
	}
	c.must(http.MethodPost, "/nacos/v1/ns/service", url.Values{"serviceName": {"trap"}})
	c.must(http.MethodPut, "/nacos/v1/ns/cluster", url.Values{"serviceName": {"trap"}, "clusterName": {"DEFAULT"}, "checkPort": {port}, "useInstancePort4Check": {"true"},
		"healthChecker": {`{"type":"HTTP","path":"` + path + `","headers":"Nactor-Health-Check:|X:y","expectedResponseCode":200}`}})
	c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"trap"}, "ip": {"127.0.0.1"}, "port": {port}, "ephemeral": {"false"}})
	proctest.Eventually(t, proctest.Timeout, "the check is refused", func() bool {
		return strings.Contains(s.Log("audit.log"), "GET "+path) && !c.healthOf("trap", own)
	})
}

// A token adds little to the CPU time of a heartbeat. Servers with and without authentication
// take turns until the median ratio is clear.
func TestTokensAreCheap(t *testing.T) {
	proctest.Long(t)
	secret, err := nactor(t, "secret")
	if err != nil {
		t.Fatal(secret, err)
	}
	const path = "/nacos/v1/ns/instance"
	query := instance("beaten", 1)
	open := newClient(t, proctest.Start(t, t.TempDir()).Addr)
	guarded := newClient(t, proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret), "--set", "nactor.auth.admin-password="+adminPassword).Addr)
	token := guarded.login("nacos", adminPassword)
	// An application, whose permissions are checked on each request.
	admin := url.Values{"accessToken": {token}, "username": {"app"}, "password": {"battery"}, "role": {"app"}, "resource": {":*:*"}, "action": {"rw"}}
	for _, what := range []string{"users", "roles", "permissions"} {
		guarded.must(http.MethodPost, "/nacos/v1/auth/"+what, admin)
	}
	query.Set("accessToken", guarded.login("app", "battery"))
	cost := func(c *client) float64 {
		c.must(http.MethodPost, path, query)
		raw := []byte("PUT " + path + "/beat?" + query.Encode() + " HTTP/1.1\r\nHost: bench\r\nContent-Length: 0\r\n\r\n")
		before := c.cpuTime()
		load(t, c.addr, bench.Load{Count: 30_000, Request: func(int) []byte { return raw }})
		return c.cpuTime() - before
	}
	var ratios []float64
	for len(ratios) < 60 {
		without, with := cost(open), cost(guarded)
		ratios = append(ratios, without/with)
		slices.Sort(ratios)
		if middle := ratios[len(ratios)/2]; len(ratios) >= 7 && middle >= 0.9 {
			t.Logf("%.2f after %d turns", middle, len(ratios))
			return
		}
	}
	t.Errorf("the ratio is %.2f", ratios[len(ratios)/2])
}
