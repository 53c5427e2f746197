//go:build ci || full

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
	"nactor/test/harness/proctest"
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
func TestClusterAuth(t *testing.T) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { testClusterAuth(t) })
	t.Run("database", func(t *testing.T) {
		testClusterAuth(t, databasetest.Start(t, databasetest.MySQL).Create(t, "nacos").ServerArgs()...)
	})
}

func testClusterAuth(t *testing.T, args ...string) {
	secret, err := nactor(t, "secret")
	if err != nil {
		t.Fatal(secret, err)
	}
	c := startTrio(t, append(args, "--set", proctest.ClusterKey, "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret), "--set", "nactor.auth.admin-password="+adminPassword)...)
	admin := c.clients[0].login("nacos", adminPassword) // a ready node already has the configured admin
	if admin == "" {
		t.Fatal("the configured administrator cannot log in yet")
	}
	withToken := func(token string, more ...string) url.Values {
		v := url.Values{"accessToken": {token}}
		for i := 0; i < len(more); i += 2 {
			v.Set(more[i], more[i+1])
		}
		return v
	}
	const auth, list = "/nacos/v1/auth", "/nacos/v1/ns/service/list"
	for round, name := range []string{"ann", "bob", "cid"} {
		nodeA, nodeB := c.clients[round], c.clients[(round+1)%3]
		nodeA.must(http.MethodPost, auth+"/users", withToken(admin, "username", name, "password", "first"))
		token := nodeB.login(name, "first")
		if token == "" {
			t.Fatalf("%s cannot log in on another node", name)
		}
		if code, body, _ := nodeB.do(http.MethodGet, list, withToken(token, "pageNo", "1", "pageSize", "9")); code != 403 {
			t.Errorf("without a role: %d %s", code, body)
		}
		nodeA.must(http.MethodPost, auth+"/roles", withToken(admin, "username", name, "role", "R"))
		nodeA.must(http.MethodPost, auth+"/permissions", withToken(admin, "role", "R", "resource", ":*:*", "action", "r"))
		proctest.Eventually(t, proctest.Timeout, "the role takes effect on another node", func() bool {
			code, _, _ := nodeB.do(http.MethodGet, list, withToken(token, "pageNo", "1", "pageSize", "9"))
			return code == 200
		})
		nodeB.must(http.MethodPut, auth+"/users", withToken(token, "username", name, "newPassword", "second"))
		if nodeA.login(name, "second") == "" {
			t.Errorf("the new password of %s does not work on another node", name)
		}
		proctest.Eventually(t, proctest.Timeout, "the old password is rejected", func() bool { return nodeA.login(name, "first") == "" })
	}
}

// The first administrator is created through the home directory, whether or not the server is
// running. There is no default password.
func TestFirstAdministrator(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir()) // where nactor login keeps its token
	t.Setenv("NACTOR_PASSWORD", adminPassword)
	secret, _ := nactor(t, "secret")
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret))
	c := newClient(t, s.Addr)
	if c.login("nacos", "nacos") != "" || c.login("nacos", "") != "" {
		t.Fatal("a default password works")
	}
	code := filepath.Join(s.Home, "data", "first-admin.code")
	proctest.Eventually(t, proctest.Timeout, "the setup code file exists", func() bool { _, err := os.Stat(code); return err == nil })
	proctest.Eventually(t, proctest.Timeout, "the log names that file", func() bool { return strings.Contains(s.Log("nacos.log"), code) })
	if text, _ := os.ReadFile(code); strings.Contains(s.Log("nacos.log"), strings.TrimSpace(string(text))) {
		t.Error("the log has the setup code")
	}
	for _, args := range [][]string{
		{"user", "create", "nacos", "--admin", "--home", s.Home}, {"login", "--server", s.Addr}, {"members", "--server", s.Addr},
		{"user", "create", "second", "--admin", "--server", s.Addr}, {"actors", "--server", s.Addr},
		{"user", "create", "app", "--grant", ":*:*=r", "--server", s.Addr}, {"user", "revoke-tokens", "app", "--server", s.Addr},
		{"user", "delete", "app", "--server", s.Addr}, {"user", "create", "app", "--server", s.Addr},
	} {
		if out, err := nactor(t, args...); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	proctest.Eventually(t, proctest.Timeout, "the setup code file is removed", func() bool { _, err := os.Stat(code); return err != nil })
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
	ownPort, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	path := "/nacos/v1/core/ops/actors"
	if code, _, _ := c.do(http.MethodGet, path, nil); code != 200 {
		t.Fatal("the endpoint rejects a request from loopback")
	}
	c.must(http.MethodPost, "/nacos/v1/ns/service", url.Values{"serviceName": {"trap"}})
	c.must(http.MethodPut, "/nacos/v1/ns/cluster", url.Values{"serviceName": {"trap"}, "clusterName": {"DEFAULT"}, "checkPort": {port}, "useInstancePort4Check": {"true"},
		"healthChecker": {`{"type":"HTTP","path":"` + path + `","headers":"Nactor-Health-Check:|X:y","expectedResponseCode":200}`}})
	c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"trap"}, "ip": {"127.0.0.1"}, "port": {port}, "ephemeral": {"false"}})
	proctest.Eventually(t, proctest.Timeout, "the check is rejected", func() bool {
		return strings.Contains(s.Log("audit.log"), "GET "+path) && !c.healthOf("trap", ownPort)
	})
}

// BenchmarkTokenCost reports the CPU time of a heartbeat without authentication, relative to one with
// a token: the median of its rounds. Each round has new processes, because one can be a few percent
// slower than another for as long as it runs. Use -benchtime 15x or more.
func BenchmarkTokenCost(b *testing.B) {
	secret, err := nactor(b, "secret")
	if err != nil {
		b.Fatal(secret, err)
	}
	const path = "/nacos/v1/ns/instance"
	query := instance("beaten", 1)
	open := proctest.Start(b, b.TempDir())
	guarded := proctest.Start(b, b.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret), "--set", "nactor.auth.admin-password="+adminPassword)
	withAuth := newClient(b, guarded.Addr)
	token := withAuth.login("nacos", adminPassword)
	// Use an ordinary user, whose permissions are checked on each request.
	admin := url.Values{"accessToken": {token}, "username": {"app"}, "password": {"battery"}, "role": {"app"}, "resource": {":*:*"}, "action": {"rw"}}
	for _, what := range []string{"users", "roles", "permissions"} {
		withAuth.must(http.MethodPost, "/nacos/v1/auth/"+what, admin)
	}
	query.Set("accessToken", withAuth.login("app", "battery"))
	cost := func(s *proctest.Server) float64 {
		defer s.Kill()
		c := newClient(b, s.Addr)
		c.must(http.MethodPost, path, query)
		raw := []byte("PUT " + path + "/beat?" + query.Encode() + " HTTP/1.1\r\nHost: bench\r\nContent-Length: 0\r\n\r\n")
		load(b, c.addr, bench.Load{Count: 5_000, Request: func(int) []byte { return raw }}) // warm-up would pull the ratio toward 1
		before := c.cpuTime()
		load(b, c.addr, bench.Load{Count: 30_000, Request: func(int) []byte { return raw }})
		return c.cpuTime() - before
	}
	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, cost(open)/cost(guarded))
		open = open.Restart()
		guarded = guarded.Restart()
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "without/with")
	b.ReportMetric(0, "ns/op")
}
