package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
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
	rewriting := func(from, to string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			resp := httptest.NewRecorder()
			proxy.ServeHTTP(resp, r)
			w.Write(regexp.MustCompile(from).ReplaceAll(resp.Body.Bytes(), []byte(to)))
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	hasStaleNode := rewriting(`"filtered"`, `"staleNodes":["127.0.0.9:8848"],$0`)
	hasDownNode := rewriting(`"filtered"`, `"downNodes":["127.0.0.9:8848"],$0`)
	in1XMode := rewriting(`"in1xMode":false(.*)"canKeep":true`, `"in1xMode":true$1"canKeep":false,"cannotKeep":"not in 1.x mode"`)

	for _, step := range []struct {
		server, line string
		code         int
		text, online string
	}{
		{addr, "drain 127.0.0.5:81", exit.NotFound, "check the address", "cart orders solo"},
		{addr, "drain 127.0.0.5", exit.Conflict, "prod 127.0.0.5:80 DEFAULT take offline: LAST", "cart orders solo"},
		{addr, "drain 127.0.0.5 --force --dry-run", exit.OK, "registers later are not covered", "cart orders solo"},
		{failsCart.URL, "drain 127.0.0.5 -n public", exit.Partial, "1 of 2 instances.\nLeft: cart", "cart solo"},
		{addr, "drain 127.0.0.5 --namespace=", exit.OK, "pass --keep 1m", "solo"},
		{addr, "undrain 127.0.0.5 -n public", exit.OK, "available in all its services", "cart orders solo"},
		{in1XMode, "drain 127.0.0.5 -n public --keep 1m", exit.OK, "online as soon as it registers again", "solo"},
		{hasDownNode, "drain 127.0.0.5 -n public", exit.OK, "Unreachable nodes: 127.0.0.9:8848", "solo"},
		{hasDownNode, "drain 127.0.0.5 -n public --json", exit.OK, `"downNodes":["127.0.0.9:8848"]`, "solo"},
		{hasStaleNode, "drain 127.0.0.5 -n public", exit.Partial, "the clients of 127.0.0.9:8848 may not see", "solo"},
		{addr, "drain 127.0.0.50", exit.Conflict, "add --force", "solo"},
		{addr, "drain 127.0.0.5:80 --force --json", exit.OK, `"last":true,"changed":true`, ""},
		{in1XMode, "drain 127.0.0.5 --keep 1h", exit.Conflict, "not in 1.x mode, so nothing was changed", ""},
		{addr, "drain 127.0.0.5 --keep 0", exit.Usage, "not between a second and a year", ""},
		{addr, "drain 127.0.0.5 --keep 1h", exit.OK, "DEFAULT keep offline", ""},
		{addr, "undrain 127.0.0.5 --dry-run", exit.OK, "solo DEFAULT_GROUP prod 127.0.0.5:80 DEFAULT bring online", ""},
		{addr, "undrain 127.0.0.5", exit.OK, "Now online: 3 of 3", "cart orders solo"},
		{addr, "drain 127.0.0.5:81 --json", exit.NotFound, `{"instances":[],"in1xMode":false,"filtered":false}`, "cart orders solo"},
		{drainsOtherHost.URL, "drain 127.0.0.5 -n public", exit.Failure, "DEFAULT_GROUP@@cart went offline during the drain, so the drain was undone", "cart orders solo"},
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

func TestMaintenance(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{
		"server.port=0", "server.address=127.0.0.1", "nactor.admission.enabled=false",
	}})
	const instance = "/nacos/v1/ns/instance?serviceName=cart&ip=127.0.0.5&"
	for _, step := range []struct {
		request, line string
		code          int
		text          string
	}{
		{"POST port=80&enabled=false", "instance drain 127.0.0.5", exit.OK, "keep offline"},
		{"", "instance undrain 127.0.0.5 --wait 0", exit.OK, "Now online: 0 of 1"},
		{"", "instance drain 127.0.0.5", exit.OK, "keep offline"},
		{"POST port=80&weight=2", "service show cart", exit.OK, "offline DEFAULT 2 ephemeral"},
		{"PATCH port=80&weight=7", "service show cart", exit.OK, "offline (registered: online), weight 7 (registered: 2); kept until"},
		{"DELETE port=80", "service show cart", exit.OK, "127.0.0.5:80 is not running, and its drain is kept until"},
		{"POST port=81", "service show cart", exit.OK, "offline (registered: online); its host is drained"},
		{"", "instance drain 127.0.0.5", exit.OK, "already offline, at a new port"},
		{"DELETE port=81", "instance undrain 127.0.0.5 --wait 0", exit.OK, "end the drain: not running"},
		{"POST port=80", "service show cart", exit.OK, "healthy DEFAULT 7"},
		{"POST port=80&enabled=false", "instance undrain 127.0.0.5 --wait 0", exit.Partial, "no drain to end"},
		{"", "instance undrain 127.0.0.5 --force", exit.OK, "Now online: 1 of 1"},
		{"", "instance reset 127.0.0.5", exit.Conflict, "ends its traffic: LAST"},
		{"POST port=80", "instance reset cart 127.0.0.5 -g OTHER", exit.NotFound, "OTHER@@cart"},
		{"", "instance reset cart 127.0.0.5:80", exit.OK, "Now as registered: 1 of 1"},
		{"", "service show cart", exit.OK, "METADATA\n127.0.0.5:80 healthy DEFAULT 1"},
		{"DELETE port=80", "instance undrain 127.0.0.5 --wait 0", exit.OK, "Nothing to change"},
		{"", "instance undrain 127.0.0.5:82", exit.NotFound, "has an instance at 127.0.0.5:82"},
		{"", "events --kind instance.registered", exit.OK, "a drain keeps it offline until nactor instance undrain 127.0.0.5"},
		{"POST port=1&ephemeral=false", "service show cart", exit.OK, "127.0.0.5:1 healthy (not checked)"},
		{"", "service show cart", exit.OK, "Not checked: loopback addresses"},
	} {
		if method, params, _ := strings.Cut(step.request, " "); method != "" {
			if err := proctest.OK(proctest.Send(addr, "", method, instance+params, "")); err != nil {
				t.Fatal(err)
			}
		}
		code, stdout, stderr := runCLI(strings.Fields(step.line + " --server " + addr)...)
		if code != step.code || !strings.Contains(clitest.Squeeze(stdout+stderr), step.text) {
			t.Fatalf("%s, %s: got exit code %d, want %d and %q in:\n%s%s", step.request, step.line, code, step.code, step.text, stdout, stderr)
		}
	}
}

func TestDrainIsKeptForAWeek(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{"server.port=0", "server.address=127.0.0.1"}})
	if err := proctest.OK(proctest.Send(addr, "", "POST", "/nacos/v1/ns/instance?serviceName=cart&ip=127.0.0.5&port=80&ephemeral=false", "")); err != nil {
		t.Fatal(err)
	}
	const week = 7 * 24 * time.Hour
	for _, step := range []struct {
		line string
		kept time.Duration
	}{
		{"offline cart 127.0.0.5", 0},
		{"drain 127.0.0.5", week},
		{"drain 127.0.0.5 --keep 1h", time.Hour},
		{"drain 127.0.0.5:80", week},
		{"drain 127.0.0.5 --keep 336h", 2 * week},
		{"drain 127.0.0.5", 2 * week},
	} {
		if code, _, stderr := runCLI(strings.Fields("instance " + step.line + " --force --server " + addr)...); code != exit.OK {
			t.Fatalf("%s: exit code %d: %s", step.line, code, stderr)
		}
		_, stdout, _ := runCLI("service", "show", "cart", "--json", "--server", addr)
		var list []adminapi.Instance
		if err := json.Unmarshal([]byte(stdout), &list); err != nil {
			t.Fatal(err)
		}
		if kept := max(time.Until(time.UnixMilli(list[0].KeptUntil)), 0).Round(time.Hour); kept != step.kept {
			t.Errorf("%s: kept for %s, want %s", step.line, kept, step.kept)
		}
	}
}
