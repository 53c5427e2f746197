package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

func TestUndrainWait(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{
		"server.port=0", "server.address=127.0.0.1", "nactor.admission.enabled=false",
	}})
	direct := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	serve := func(t *testing.T, handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return strings.TrimPrefix(server.URL, "http://")
	}
	lagging := serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"list":[]}`) })
	unready := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })

	// A step is a command, or a request such as "POST a 80 weight=0" for the host's instance in the service a.
	const drain, undrain, online = "drain --force", "undrain --wait 0", "available in all its services"
	host := 0
	for name, tt := range map[string]struct {
		before       []string
		during       []string // before the second attempt
		failsAtFirst bool
		node         string // another member
		flags        string
		code         int
		text         string
	}{
		"drained":            {before: []string{"POST a 80", drain}, text: online},
		"no drain to end":    {before: []string{"POST a 80"}, text: online},
		"unknown":            {flags: "--json", code: exit.NotFound, text: `{"instances":[],`},
		"stopped":            {before: []string{"POST a 80", drain, "DELETE a 80"}, code: exit.NotFound, text: "no instance runs"},
		"unhealthy":          {before: []string{"POST a 80 healthy=false"}, code: exit.Partial, text: ":80 is unhealthy"},
		"weight 0":           {before: []string{"POST a 80 weight=0"}, code: exit.Partial, text: ":80 has weight 0"},
		"registered offline": {before: []string{"POST a 80 enabled=false", drain}, code: exit.Partial, text: "is offline (it is registered as offline"},
		"one service is back": {
			before: []string{"POST a 80", "POST b 80", drain, "DELETE b 80"}, code: exit.Partial, text: "b: 0 of 1 instances run",
		},
		"one process is back": {
			before: []string{"POST a 80", "POST a 81", drain, "DELETE a 81"}, code: exit.Partial, text: "a: 1 of 2 instances run",
		},
		"one service is back, and no override is left": {
			before: []string{"POST a 80", "POST b 80", drain, "DELETE b 80", undrain}, code: exit.Partial, text: "b: 0 of 1 instances run",
		},
		"one service has crashed after its start": {
			before: []string{"POST a 80", "POST b 80", drain, "DELETE b 80", "POST b 80", "DELETE b 80", undrain}, code: exit.Partial, text: "b: 0 of 1",
		},
		"a service was gone before the drain": {before: []string{"POST a 80", "POST b 80", drain, "DELETE b 80", undrain, drain}, text: online},
		"a service was removed afterwards":    {before: []string{"POST a 80", "POST b 80", drain, undrain, "DELETE b 80"}, text: online},
		"back at another port":                {before: []string{"POST a 80", drain, "DELETE a 80", "POST a 81"}, text: online},
		"drained again at another port":       {before: []string{"POST a 80", drain, "DELETE a 80", "POST a 81", drain}, text: online},
		"a port was gone before the drain": {
			before: []string{"POST a 80", drain, "DELETE a 80", "POST a 81", "online a", drain}, text: online,
		},
		"one of two is back at another port": {
			before: []string{"POST a 80", "POST a 81", drain, "DELETE a 80", "DELETE a 81", "POST a 82"}, code: exit.Partial, text: "a: 1 of 2",
		},
		"starts meanwhile": {
			before: []string{"POST a 80", drain, "DELETE a 80"}, during: []string{"POST a 80"},
			flags: "--json --wait 1m", text: `"enabled":true,"writable":true,"absent":false`,
		},
		"starts offline, forced": {
			before: []string{"POST a 80", drain, "DELETE a 80"}, during: []string{"POST a 80 enabled=false"}, flags: "--force --wait 1m", text: online,
		},
		"drained again meanwhile": {
			before: []string{"POST a 80 weight=0"}, during: []string{drain, "POST a 80"}, flags: "--force --wait 1s", code: exit.Partial,
		},
		"killed, and still healthy": {
			before: []string{"POST a 80", "BEAT a 80", "BEAT a 80", drain}, flags: "--wait 2s", code: exit.Partial, text: "no new heartbeat",
		},
		"its next heartbeat comes": {
			before: []string{"POST a 80", "BEAT a 80", "BEAT a 80", drain}, during: []string{"BEAT a 80"}, flags: "--wait 1m", text: online,
		},
		"the server fails at first": {before: []string{"POST a 80", drain}, failsAtFirst: true, flags: "--wait 1m", text: online},
		"a node lags":               {before: []string{"POST a 80"}, node: lagging, code: exit.Partial, text: "on the node " + lagging},
		"a node is unready":         {before: []string{"POST a 80"}, node: unready, text: "could not be queried from here: " + unready},
		"a negative duration":       {flags: "--wait -1s", code: exit.Usage, text: "negative"},
		"a dry run":                 {before: []string{"POST a 80", drain, "DELETE a 80"}, flags: "--dry-run --wait 1h", text: "Nothing was changed"},
	} {
		host++
		ip := fmt.Sprint("127.0.1.", host)
		t.Run(name, func(t *testing.T) {
			do := func(step string) {
				words := append(strings.Fields(step), "")
				var err error
				if words[0] == "POST" || words[0] == "DELETE" {
					const lasting = "metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000," +
						"preserved.heart.beat.interval%3D1000"
					path := fmt.Sprintf("/nacos/v1/ns/instance?%s&ip=%s&serviceName=%s&port=%s&%s", lasting, ip, words[1], words[2], words[3])
					err = proctest.OK(proctest.Send(addr, "", words[0], path, ""))
				} else if words[0] == "BEAT" {
					time.Sleep(600 * time.Millisecond) // a quicker one counts as a repetition
					path := fmt.Sprintf("/nacos/v1/ns/instance/beat?ip=%s&serviceName=%s&port=%s", ip, words[1], words[2])
					_, err = proctest.Send(addr, "", "PUT", path, "")
				} else if code, _, stderr := runCLI(strings.Fields("instance " + step + " " + ip + " --server " + addr)...); code != exit.OK {
					err = fmt.Errorf("exit code %d: %s", code, stderr)
				}
				if err != nil {
					t.Errorf("%s: %v", step, err)
				}
			}
			for _, step := range tt.before {
				do(step)
			}
			var lists atomic.Int32
			server := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if tt.node != "" && strings.HasSuffix(r.URL.Path, "/cluster/nodes") {
					fmt.Fprintf(w, `{"data":[{"address":%q},{"address":%q}]}`, addr, tt.node)
					return
				}
				if strings.HasSuffix(r.URL.Path, "/catalog/host") {
					switch n := lists.Add(1); {
					case n == 1 && tt.failsAtFirst:
						panic(http.ErrAbortHandler)
					case n == 3: // the first attempt lists the host before and after its changes
						for _, step := range tt.during {
							do(step)
						}
					}
				}
				direct.ServeHTTP(w, r)
			})
			line := "instance undrain " + ip + " --server " + server + " --wait 1ns " + tt.flags
			code, stdout, stderr := runCLI(strings.Fields(line)...)
			if code != tt.code || !strings.Contains(clitest.Squeeze(stdout+stderr), tt.text) {
				t.Errorf("got exit code %d, want %d and %q in:\n%s%s", code, tt.code, tt.text, stdout, stderr)
			}
		})
	}
}
