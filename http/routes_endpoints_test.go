package http

import (
	"slices"
	"strings"
	"testing"

	"nactor/http/console"
)

type endpointCase struct {
	method, path, form string
	code               int
	body               string // with the prefix "…", a substring of the body
}

func (r *rig) rows(rows []endpointCase) {
	r.t.Helper()
	for _, tt := range rows {
		a := r.send(tt.method, tt.path, tt.form)
		got := normalize(a.body)
		part, isPart := strings.CutPrefix(tt.body, "…")
		if a.code != tt.code || !isPart && got != tt.body || isPart && !strings.Contains(got, part) {
			r.t.Errorf("%s %s %s:\ngot  %d %s\nwant %d %s", tt.method, tt.path, tt.form, a.code, got, tt.code, tt.body)
		}
		if string(a.head.Peek("X-Content-Type-Options")) != "nosniff" {
			r.t.Errorf("%s %s: no nosniff", tt.method, tt.path)
		}
		if len(a.head.Peek("Server")) > 0 {
			r.t.Errorf("%s %s: has a Server header", tt.method, tt.path)
		}
	}
}

const (
	inst = "/v1/ns/instance"
	svc  = "/v1/ns/service"
)

// debug=true sets a switch on this node only.
func TestNodeLocalSwitch(t *testing.T) {
	r := handlerRig(t)
	r.send("PUT", "/v1/ns/operator/switches?entry=pushEnabled&value=false", "")
	r.send("PUT", "/v1/ns/ops/switches/", "entry=pushEnabled&value=true&debug=true")
	if want := []string{"pushEnabled=false false", "pushEnabled=true true"}; !slices.Equal(r.switchesSet, want) {
		t.Errorf("switches set: %q, want %q", r.switchesSet, want)
	}
}

// The context path redirects to the console.
func TestContextPath(t *testing.T) {
	r := handlerRig(t)
	if a := r.send("GET", "", ""); a.code != 302 || string(a.head.Peek("Location")) != "/nacos/" {
		t.Errorf("/nacos: %v, Location %s", a, a.head.Peek("Location"))
	}
	if a := r.send("POST", "/", ""); a.code != 404 {
		t.Errorf("POST /nacos/: %v", a)
	}
}

// The console is served with its CSP, compressed, and with an ETag.
func TestConsole(t *testing.T) {
	r := handlerRig(t)
	page := r.send("GET", "/", "")
	if page.code != 200 || !strings.Contains(page.body, `src="console/main.js"`) || string(page.head.Peek("Content-Security-Policy")) != console.Policy {
		t.Errorf("the page: %v %s", page, page.head.String())
	}
	script := r.send("GET", "/console/main.js", "", "Accept-Encoding: gzip")
	if script.code != 200 || string(script.head.Peek("Content-Encoding")) != "gzip" || string(script.head.ContentType()) != "text/javascript;charset=UTF-8" {
		t.Errorf("the script: %d %s", script.code, script.head.String())
	}
	if again := r.send("GET", "/console/main.js", "", "If-None-Match: "+string(script.head.Peek("ETag"))); again.code != 304 || again.body != "" {
		t.Errorf("the script again: %v", again)
	}
	for _, path := range []string{"/console/", "/console/console.go", "/console/vendor", "/console/../console/main.js", "/main.js"} {
		if a := r.send("GET", path, ""); a.code != 404 {
			t.Errorf("%s: %v", path, a)
		}
	}
}

// The metrics that Nacos's Grafana dashboard reads are exported.
func TestDashboardMetrics(t *testing.T) {
	r := handlerRig(t)
	r.send("GET", "/v1/core/cluster/self", "")
	a := r.send("GET", "/actuator/prometheus", "")
	for _, want := range []string{
		`http_server_requests_seconds_count{method="GET",status="200",uri="/v1/core/cluster/self"} 1`,
		`http_server_requests_seconds_sum{method="GET",status="200",uri="/v1/core/cluster/self"} `,
		`nacos_monitor{module="naming",name="leaderStatus"} 0`, `nacos_monitor{module="config",name="getConfig"} `, `nacos_monitor{module="config",name="publish"} `, `nacos_config_subscriber{version="all"} `, "system_cpu_usage ", "system_load_average_1m ", `jvm_memory_used_bytes{area="heap"} `,
		`jvm_memory_max_bytes{area="heap"} `, "jvm_threads_daemon_threads ", "jvm_gc_pause_seconds_count ",
	} {
		if !strings.Contains(a.body, "\n"+want) {
			t.Errorf("%s is not in\n%s", want, a.body)
		}
	}
	if log := r.logs.String(); log != "" {
		t.Errorf("logged: %s", log)
	}
}

// Content types follow the Accept header only where they do in Nacos.
func TestContentTypes(t *testing.T) {
	r := start(t)
	const java = "Accept: text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"
	for _, tt := range []struct {
		path, accept, ct string
	}{
		{"/v1/console/health/liveness", "Accept: */*", plainText},
		{"/v1/console/health/liveness", java, htmlText},
		{inst + "/list?serviceName=s", java, jsonText},
		{inst + "/list", java, plainText},
		{"/v1/ns/nothing", "Accept: */*", jsonText},
		{"/v1/ns/nothing", java, htmlText},
	} {
		if a := r.send("GET", tt.path, "", tt.accept); a.ct != tt.ct {
			t.Errorf("GET %s, %s: %s, want %s", tt.path, tt.accept, a.ct, tt.ct)
		}
	}
}

func TestUnknownRoutes(t *testing.T) {
	r := start(t)
	spring := func(status, reason, message, path string) string {
		return `{"timestamp":"","status":` + status + `,"error":"` + reason + `","message":"` + message + `","path":"` + path + `"}`
	}
	none := func(method, path string) endpointCase {
		return endpointCase{method, path, "", 501, spring("501", "Not Implemented", "no such api:"+method+":/nacos"+path, "/nacos"+path)}
	}
	r.rows([]endpointCase{
		none("GET", "/v1/ns/instances"),
		none("GET", "/v1/ns"),
		none("POST", inst+"/list"),
		none("OPTIONS", inst),
		none("POST", svc+"/names"),
		none("GET", inst+"//list"),
		none("GET", inst+"/list//"),
		none("GET", inst+"%2Flist"),
		none("GET", inst+"/%zz"),
		none("GET", inst+"/list%00"),
		none("GET", inst+";x/list"),
		{"GET", "/v1/ns/service/status", "", 501, spring("501", "Not Implemented", peerRejectedMessage, "/nacos/v1/ns/service/status")},
		{"GET", "/v1/ns/distro/checksum/", "", 501, spring("501", "Not Implemented", peerRejectedMessage, "/nacos/v1/ns/distro/checksum/")},
		{"GET", "/v1/nsx", "", 404, spring("404", "Not Found", "No message available", "/nacos/v1/nsx")},
		{"POST", "/v1/core/cluster/self", "", 405, spring("405", "Method Not Allowed", "Request method 'POST' not supported", "/nacos/v1/core/cluster/self")},
		{"GET", "/v1/auth/../ns/instance/list", "", 404, "…Not Found"},
	})
	if a := r.send("DELETE", "/v1/console/server/state", ""); string(a.head.Peek("Allow")) != "GET" {
		t.Errorf("Allow: %s", a.head.Peek("Allow"))
	}
	if a := r.send("HEAD", "/v1/console/health/readiness", ""); a.code != 200 || a.body != "" {
		t.Errorf("HEAD: %v", a)
	}
	if a := r.send("HEAD", inst+"/list?serviceName=s", ""); a.code != 501 {
		t.Errorf("HEAD in the naming API: %v", a)
	}
	if a := r.send("GET", "/v1/ns/<script>alert(1)</script>", "", "Accept: text/html"); a.code != 501 || strings.Contains(a.body, "<script>") || !strings.Contains(a.body, "Whitelabel Error Page") {
		t.Errorf("page: %v", a)
	}
}
