package http

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

var update = flag.Bool("update", false, "regenerate the responses in the scenario files; review the diff")

// The data model layouts that a scenario can select.
var opsLayouts = map[string]naming.Layout{
	"v1, double write to v2": {Serves: naming.V1, DoubleWrite: true},
	"v2, double write to v1": {Serves: naming.V2, DoubleWrite: true},
	"v1":                     {Serves: naming.V1},
	"v2":                     {Serves: naming.V2},
}

// TestScenarios replays each scenario file in testdata/*/; see testdata/README for the format.
// Requests under /v1/ns/operator are replayed again under the alias /v1/ns/ops.
func TestScenarios(t *testing.T) {
	const path, alias = "/v1/ns/operator/", "/v1/ns/ops/"
	for _, file := range scenarioFiles(t) {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			want := string(b)
			got := runScenario(t, want)
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if got != want {
				t.Errorf("%s should be:\n%s", file, got)
			}
			if strings.Contains(want, path) {
				want = strings.ReplaceAll(want, path, alias)
				if got := runScenario(t, want); got != want {
					t.Errorf("under %s %s should be:\n%s", alias, file, got)
				}
			}
		})
	}
}

func scenarioFiles(t *testing.T) []string {
	files, err := filepath.Glob("testdata/*/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	return files
}

var randomBinding = regexp.MustCompile(`"binding":\{[^}]*\}`)

// scenarioRunner replays one scenario.
type scenarioRunner struct {
	*rig
	out     strings.Builder
	headers []string // of the next request
}

func runScenario(t *testing.T, scenario string) string {
	r := &scenarioRunner{rig: handlerRig(t, func(c *Config) {
		c.OpenAPI, c.Loader = []byte("openapi: 3.1.0\nand so on\n"), newFakeLoader()
		if strings.Contains(scenario, "@ a node of 1.X\n") {
			c.Version = "1.4.2"
		}
	})}
	r.actors = someActors()
	inResponse := false
	for _, line := range strings.SplitAfter(scenario, "\n") {
		text := strings.TrimSuffix(line, "\n")
		mark, rest, _ := strings.Cut(text, " ")
		switch mark {
		case "@":
			inResponse = false
			r.applyEvent(rest)
			r.out.WriteString(line)
		case "+":
			inResponse = false
			r.headers = append(r.headers, rest)
			r.out.WriteString(line)
		case ">":
			inResponse = true
			r.out.WriteString(line)
			r.request(rest)
		case "#":
			inResponse = false
			r.out.WriteString(line)
		default:
			if text == "" {
				inResponse = false
			}
			if !inResponse {
				r.out.WriteString(line)
			}
		}
	}
	return r.out.String()
}

// applyEvent applies an "@" line.
func (r *scenarioRunner) applyEvent(what string) {
	kind, rest, _ := strings.Cut(what, " ")
	if d, err := time.ParseDuration(what); err == nil {
		r.advance(d)
		return
	}
	layout, ok := opsLayouts[what]
	switch {
	case ok:
		r.layout = layout
	case what == "a node of 1.X":
		r.layout = naming.Layout{Serves: naming.V1}
	case what == "an OIDC provider":
		r.server.cfg.OIDC = fakeOIDC(r.t)
	case kind == "status":
		state, reason, _ := strings.Cut(rest, " ")
		r.registry.status = nodestate.Status{State: nodestate.State(state), Reason: reason}
	case kind == "most":
		n, err := strconv.Atoi(rest)
		if err != nil {
			r.t.Fatal(err)
		}
		r.maxInstances = n
	case kind == "unavailable":
		if r.fail = nil; rest != "no more" {
			r.fail = errdefs.Unavailable("%s", rest)
		}
	default:
		r.t.Fatalf("unknown event %q", what)
	}
}

// request sends a request and records the response.
func (r *scenarioRunner) request(request string) {
	request = strings.Replace(request, "{code}", r.server.cfg.Access.NewSetupCode(), 1)
	method, path, body := parseRequestLine(request)
	a := r.send(method, path, body, r.headers...)
	r.headers = nil
	if string(a.head.Peek("X-Content-Type-Options")) != "nosniff" || len(a.head.Peek("Server")) > 0 {
		r.t.Errorf("%s: headers %s", request, a.head)
	}
	fmt.Fprintf(&r.out, "< %d %s\n", a.code, a.ct)
	if allow := a.head.Peek("Allow"); len(allow) > 0 {
		fmt.Fprintf(&r.out, "Allow: %s\n", allow)
	}
	if a.code == 200 && path == "/actuator/prometheus" {
		for l := range strings.SplitSeq(a.body, "\n") { // skip the process metrics, which vary
			if strings.HasPrefix(l, "nacos_monitor") {
				r.out.WriteString(l + "\n")
			}
		}
		return
	}
	if strings.Contains(path, "/oidc/") {
		a.body = volatileOIDC.ReplaceAllString(a.body, "$1$2$3…")
	}
	a.body = randomBinding.ReplaceAllString(a.body, `"binding":{}`)
	if body := strings.TrimSuffix(normalize(a.body), "\n"); body != "" {
		r.out.WriteString(body + "\n")
	}
}

// Response fields that vary between runs.
var volatileFields = regexp.MustCompile(`"(accessToken|lastRefTime|timestamp|cpu|load|mem|at|lastModified|createdTime|lastModifiedTime)":("[^"]*"|[-\d.E]+)`)

// normalize zeroes the fields that vary between runs.
func normalize(body string) string {
	return volatileFields.ReplaceAllStringFunc(body, func(s string) string {
		name, value, _ := strings.Cut(s, ":")
		if value[0] == '"' {
			return name + `:""`
		}
		return name + ":0"
	})
}

var repeated = regexp.MustCompile(`\{([^{}"]+)\*(\d+)\}`)

// expandRepeats expands {x*n} to n times x.
func expandRepeats(line string) string {
	return repeated.ReplaceAllStringFunc(line, func(s string) string {
		m := repeated.FindStringSubmatch(s)
		n, _ := strconv.Atoi(m[2])
		return strings.Repeat(m[1], n)
	})
}

// parseRequestLine parses a ">" line.
func parseRequestLine(request string) (method, path, body string) {
	method, target, _ := strings.Cut(expandRepeats(request), " ")
	path, query, _ := strings.Cut(target, "?")
	if p, ok := strings.CutPrefix(query, "&"); ok {
		body = p
	} else if query != "" {
		path += "?" + query
	}
	if !strings.HasPrefix(path, "/") {
		path = "/v1/ns/upgrade/ops/" + path
	}
	return method, path, body
}

// The node that owns the service may be unreachable.
func TestUpgradeOpsUnavailable(t *testing.T) {
	r := start(t)
	r.layout = naming.Layout{Serves: naming.V2, DoubleWrite: true}
	r.send("POST", "/v1/ns/service", "serviceName=s")
	r.fail = errdefs.Unavailable("node b did not answer in time")
	for _, target := range []string{
		"GET service?serviceName=s", "GET service/list?pageNo=1&pageSize=1", "GET service/names", "GET instance?serviceName=s&ip=1.1.1.1&port=80",
		"GET instance/list?serviceName=s", "DELETE service?serviceName=s", "POST instance?serviceName=s&ip=1.1.1.1&port=80",
	} {
		method, path, _ := strings.Cut(target, " ")
		if a := r.send(method, "/v1/ns/upgrade/ops/"+path, ""); a.code != 503 || a.body != "node b did not answer in time" {
			t.Errorf("%s: %v", target, a)
		}
	}
}

// A starting node serves only the upgrade status, not the other upgrade operations.
func TestUpgradeOpsAreGated(t *testing.T) {
	r := start(t)
	r.registry.status = nodestate.Status{State: "STARTING"}
	if a := r.send("POST", "/v1/ns/upgrade/ops/service", "serviceName=s"); a.code != 503 {
		t.Error(a)
	}
}
