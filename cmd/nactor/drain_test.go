package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

func TestDrain(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{
		"server.port=0", "server.address=127.0.0.1", "nactor.admission.enabled=false",
	}})
	send := func(method, path string) string {
		t.Helper()
		resp, err := proctest.Send(addr, "", method, "/nacos/v1/ns/instance"+path, "")
		if err := proctest.OK(resp, err); err != nil {
			t.Fatal(err)
		}
		return resp.Body
	}
	services := []string{"cart", "orders", "solo&namespaceId=prod"}
	const lasting = "?port=80&metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000&serviceName="
	for _, s := range services {
		send("POST", lasting+s+"&ip=127.0.0.5")
	}
	for _, s := range services[:2] {
		send("POST", lasting+s+"&ip=127.0.0.50")
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	failsCart := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Query().Get("serviceName"), "cart") {
			http.Error(w, "busy", http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer failsCart.Close()
	drainsOtherHost := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Query().Get("serviceName"), "orders") { // the outage outranks a partial result
			http.Error(w, "busy", http.StatusServiceUnavailable)
			return
		}
		if r.Method == http.MethodPatch {
			const other = "/nacos/v1/ns/instance?serviceName=cart&ip=127.0.0.50&port=80&enabled=false"
			if err := proctest.OK(proctest.Send(addr, "", r.Method, other, "")); err != nil {
				t.Error(err)
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	defer drainsOtherHost.Close()

	for _, step := range []struct {
		server, line string
		code         int
		text, online string
	}{
		{addr, "drain 127.0.0.5:81", exit.NotFound, "check the address", "cart orders solo"},
		{addr, "drain 127.0.0.5", exit.Conflict, "prod 127.0.0.5:80 DEFAULT take offline: LAST", "cart orders solo"},
		{addr, "drain 127.0.0.5 --force --dry-run", exit.OK, "registers later are not covered", "cart orders solo"},
		{failsCart.URL, "drain 127.0.0.5 -n public", exit.Partial, "1 of 2 instances.\nLeft: cart", "cart solo"},
		{addr, "drain 127.0.0.5 --namespace=", exit.OK, "already offline", "solo"},
		{addr, "drain 127.0.0.50", exit.Conflict, "add --force", "solo"},
		{addr, "drain 127.0.0.5:80 --force --json", exit.OK, `"last":true,"changed":true`, ""},
		{addr, "undrain 127.0.0.5 --dry-run", exit.OK, "solo DEFAULT_GROUP prod 127.0.0.5:80 DEFAULT bring online", ""},
		{addr, "undrain 127.0.0.5", exit.OK, "Now online: 3 of 3", "cart orders solo"},
		{addr, "drain 127.0.0.5:81 --json", exit.NotFound, `{"instances":[],"in1xMode":false,"filtered":false}`, "cart orders solo"},
		{drainsOtherHost.URL, "drain 127.0.0.5 -n public", exit.Failure, "no instance of public/DEFAULT_GROUP@@cart is available", "orders solo"},
	} {
		code, stdout, stderr := runCLI(strings.Fields("instance " + step.line + " --yes --server " + step.server)...)
		if code != step.code || !strings.Contains(clitest.Squeeze(stdout+stderr), step.text) {
			t.Fatalf("%s: got exit code %d, want %d and %q in:\n%s%s", step.line, code, step.code, step.text, stdout, stderr)
		}
		var online []string
		for _, s := range services {
			if strings.Contains(send("GET", "/list?serviceName="+s), `"127.0.0.5"`) {
				online = append(online, strings.Split(s, "&")[0])
			}
		}
		if got := strings.Join(online, " "); got != step.online {
			t.Fatalf("%s: clients get the host in %q, want %q", step.line, got, step.online)
		}
	}
}
