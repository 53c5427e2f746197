//go:build ci || full

package conformance

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Passwords on a server with authentication enabled.
const (
	adminPassword = "correct horse"
	userPassword  = "battery"
)

// tokenTTL is the token lifetime. The Java client checks every 5 s whether 90% of it has passed.
const tokenTTL = time.Minute

// startWithAuth starts a server with authentication, and a reader and a writer for the public
// namespace.
func startWithAuth(t *testing.T, set ...string) *proctest.Server {
	t.Helper()
	secret, err := exec.Command(proctest.Binary(t), "secret").Output()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{}
	for _, s := range append([]string{"nacos.core.auth.enabled=true", "nacos.core.auth.default.token.secret.key=" + strings.TrimSpace(string(secret)),
		fmt.Sprintf("nacos.core.auth.default.token.expire.seconds=%d", int(tokenTTL.Seconds())), "nactor.auth.admin-password=" + adminPassword}, set...) {
		args = append(args, "--set", s)
	}
	s := proctest.Start(t, t.TempDir(), args...)
	admin := func(path string, v url.Values) bool {
		_, err := asAdmin(s.Addr, http.MethodPost, path, v)
		return err == nil
	}
	proctest.Eventually(t, proctest.Timeout, "the administrator", func() bool {
		return admin("/v1/auth/users", url.Values{"username": {"reader"}, "password": {userPassword}})
	})
	if !admin("/v1/auth/users", url.Values{"username": {"writer"}, "password": {userPassword}}) {
		t.Fatal("no writer")
	}
	for user, action := range map[string]string{"reader": "r", "writer": "rw"} {
		if !admin("/v1/auth/roles", url.Values{"role": {user}, "username": {user}}) || !admin("/v1/auth/permissions", url.Values{"role": {user}, "resource": {":*:*"}, "action": {action}}) {
			t.Fatal("cannot grant permissions to", user)
		}
	}
	return s
}

// asAdmin sends a request as the administrator.
func asAdmin(addr, method, path string, v url.Values) (string, error) {
	resp, err := http.PostForm("http://"+addr+"/nacos/v1/auth/users/login", url.Values{"username": {"nacos"}, "password": {adminPassword}})
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var session struct{ AccessToken string }
	if err := json.NewDecoder(resp.Body).Decode(&session); err != nil {
		return "", err
	}
	req, err := http.NewRequest(method, "http://"+addr+"/nacos"+path+"?"+v.Encode(), nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer "+session.AccessToken)
	result, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer result.Body.Close()
	body, err := io.ReadAll(result.Body)
	if err == nil && result.StatusCode != 200 {
		err = fmt.Errorf("%d %s", result.StatusCode, body)
	}
	return string(body), err
}

// healthy reports whether a service has one healthy instance.
func healthy(addr, service string) bool {
	body, err := asAdmin(addr, http.MethodGet, "/v1/ns/instance/list", url.Values{"serviceName": {service}, "healthyOnly": {"true"}})
	return err == nil && strings.Count(body, `"healthy":true`) == 1
}

// Clients with a username and password can do what their roles allow, even after their first token
// expires.
func TestCredentials(t *testing.T) {
	t.Parallel()
	s := startWithAuth(t)
	t.Run("sdk", func(t *testing.T) {
		takesPassword := func(s sdk) bool { return s.Language != "rust" }
		eachOf(t, takesPassword, func(t *testing.T, sdk sdk) {
			loginAs := func(user, password string) *client {
				c := sdk.Run(t)
				// Some clients already report a wrong password here.
				if _, err := c.Do(args{Op: "create", Servers: s.Addr, Dir: t.TempDir(), User: user, Password: password}); err != nil && password == userPassword {
					t.Fatal(err)
				}
				return c
			}
			service := "mine-" + sdk.Name
			writer := loginAs("writer", userPassword)
			writer.Must(register(service, "10.2.1.1"))
			begin := time.Now()
			proctest.Eventually(t, proctest.Timeout, "registered", func() bool { return healthy(s.Addr, service) })

			reader := loginAs("reader", userPassword)
			if h := reader.Must(args{Op: "list", Service: service}).Hosts; len(h) != 1 {
				t.Errorf("a reader sees %+v", h)
			}
			if _, err := reader.Do(register("reader-"+sdk.Name, "10.2.1.2")); err == nil && healthy(s.Addr, "reader-"+sdk.Name) {
				t.Error("a read-only user could register")
			}
			wrong := loginAs("writer", "wrong")
			if _, err := wrong.Do(register("wrong-"+sdk.Name, "10.2.1.3")); err == nil && healthy(s.Addr, "wrong-"+sdk.Name) {
				t.Error("a client with a wrong password could register")
			}
			reader.Kill()
			wrong.Kill()
			if !tier.IsFull {
				return
			}
			// Heartbeats and calls continue with a new token.
			time.Sleep(time.Until(begin.Add(tokenTTL + 20*time.Second)))
			if !healthy(s.Addr, service) {
				t.Error("the instance expired with the first token")
			}
			writer.Must(register("late-"+sdk.Name, "10.2.1.4"))
			proctest.Eventually(t, proctest.Timeout, "registered with a new token", func() bool { return healthy(s.Addr, "late-"+sdk.Name) })
		})
	})
}

func hasGRPCTLS(s sdk) bool {
	return slices.Contains([]string{"go-2.3.2", "python-3.2.0", "java-2.5.1", "java-3.1.1"}, s.Name)
}

// 2.x clients connect over TLS with the same settings that they use for Nacos.
func TestTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := tlsporttest.NewAuthority(t, dir)
	cert, key := ca.IssueFiles(t, dir, "server")
	const prefix = "nacos.remote.server.rpc.tls."
	s := startWithAuth(t, prefix+"enableTls=true", prefix+"certChainFile=file:"+cert, prefix+"certPrivateKey="+key, prefix+"compatibility=false")
	t.Run("sdk", func(t *testing.T) {
		eachOf(t, hasGRPCTLS, func(t *testing.T, sdk sdk) {
			c := sdk.Run(t)
			// The Python SDK requires a client certificate, even if the server does not.
			c.Must(args{Op: "create", Servers: s.Addr, Dir: t.TempDir(), User: "writer", Password: userPassword, CA: ca.File, Cert: cert, Key: key})
			c.Must(register("tls-"+sdk.Name, "10.2.2.1"))
			proctest.Eventually(t, proctest.Timeout, "registered", func() bool { return healthy(s.Addr, "tls-"+sdk.Name) })
		})
	})
}
