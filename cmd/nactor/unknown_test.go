package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

func TestSuccessMeansThatItHappened(t *testing.T) {
	t.Setenv(cli.PasswordEnv, "Made-up-pass-1")
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{"server.port=0", "server.address=127.0.0.1"}})
	if err := proctest.OK(proctest.Send(addr, "", "POST", "/nacos/v1/ns/instance?serviceName=cart&ip=127.0.0.5&port=80", "")); err != nil {
		t.Fatal(err)
	}
	// It adds no X-Forwarded-For, so the server still trusts the local caller.
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: addr}) }}
	failsWith200 := func(body string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				proxy.ServeHTTP(w, r)
				return
			}
			io.WriteString(w, body)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	saysFalse, sendsCode := failsWith200("false"), failsWith200(`{"code":500,"message":"no disk"}`)
	for _, step := range []struct {
		server, line string
		code         int
		text         string
	}{
		{sendsCode, "user create alice", exit.Failure, "no disk"},
		{addr, "user create alice", exit.OK, "can now log in"},
		{addr, "user delete alcie", exit.NotFound, `no user "alcie"`},
		{addr, "user password alcie", exit.NotFound, `no user "alcie"`},
		{addr, "user revoke-tokens alcie", exit.NotFound, `no user "alcie"`},
		{sendsCode, "user password alice", exit.Failure, "no disk"},
		{sendsCode, "user delete alice", exit.Failure, "no disk"},
		{addr, "user delete alice", exit.OK, "Deleted user alice"},
		{addr, "namespace create dev", exit.OK, "Created"},
		{saysFalse, "namespace delete dev", exit.Failure, "rejected the write"},
		{sendsCode, "members remove 127.0.0.9:8848 --yes", exit.Failure, "no disk"},
		{saysFalse, "instance offline cart 127.0.0.5 --force", exit.Failure, "rejected the write"},
		{saysFalse, "config put a.go unknown_test.go", exit.Failure, "rejected the write"},
		{addr, "bridge stop", exit.NotFound, "no bridge is running"},
	} {
		code, stdout, stderr := runCLI(strings.Fields(step.line + " --server " + step.server)...)
		if code != step.code || !strings.Contains(stdout+stderr, step.text) {
			t.Errorf("%s: got exit code %d, want %d and %q in:\n%s%s", step.line, code, step.code, step.text, stdout, stderr)
		}
	}
}
