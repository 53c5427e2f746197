//go:build ci || full

package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"nactor/test/harness/proctest"
)

// example is an entry of testdata/examples.txt.
type example struct {
	title        string
	method, path string
	curl         call   // verbatim; zero if the example has none
	response     string // "ok", JSON with optionally unquoted keys, or lines of text
}

// call is a request.
type call struct{ method, target string }

// query returns what follows the path, from the "?" on.
func (c call) query() string { return c.target[strings.Index(c.target, "?"):] }

var curl = regexp.MustCompile(`^curl -X ([A-Z]+) '(?:http://)?[^/]*(/[^']*)'$`)

func readExamples(t *testing.T) map[string]example {
	t.Helper()
	b, err := os.ReadFile("testdata/examples.txt")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]example{}
	for _, section := range strings.Split(string(b), "\n## ")[1:] {
		lines := strings.SplitN(section, "\n", 4)
		e := example{title: lines[0], response: strings.TrimSpace(lines[3])}
		e.method, e.path, _ = strings.Cut(lines[1], " ")
		if m := curl.FindStringSubmatch(lines[2]); m != nil {
			e.curl = call{m[1], m[2]}
		} else if lines[2] != "" {
			t.Fatalf("%s: %q is not a curl command", e.title, lines[2])
		}
		all[e.title] = e
	}
	return all
}

// typeOnlyFields are compared only by type, because the examples predate Nacos 2.0.3. That version
// joins IDs with "#", prefixes service names with the group, and caches for longer.
var typeOnlyFields = []string{"instanceId", "service", "checksum", "lastRefTime", "cacheMillis"}

// mismatch describes the field, type or value of an example that a response lacks, or returns "".
func mismatch(sample, got any) string {
	switch s := sample.(type) {
	case map[string]any:
		g, ok := got.(map[string]any)
		if !ok {
			return fmt.Sprintf("%v is not an object", got)
		}
		for _, name := range slices.Sorted(maps.Keys(s)) {
			v, ok := g[name]
			if !ok {
				return "lacks " + name
			}
			if slices.Contains(typeOnlyFields, name) {
				if fmt.Sprintf("%T", number(s[name])) != fmt.Sprintf("%T", v) {
					return fmt.Sprintf("%s is %v, which has the wrong type", name, v)
				}
			} else if bad := mismatch(s[name], v); bad != "" {
				return name + ": " + bad
			}
		}
		return ""
	case []any:
		g, ok := got.([]any)
		if !ok || len(g) != len(s) {
			return fmt.Sprintf("%v, want %v", got, s)
		}
		for i := range s {
			if bad := mismatch(s[i], g[i]); bad != "" {
				return fmt.Sprintf("[%d]: %s", i, bad)
			}
		}
		return ""
	}
	if number(sample) != got {
		return fmt.Sprintf("%v, want %v", got, sample)
	}
	return ""
}

// number converts an int to float64, as JSON decoding does.
func number(v any) any {
	if n, ok := v.(int); ok {
		return float64(n)
	}
	return v
}

// mismatchIn is [mismatch] for this example.
func (e example) mismatchIn(a response) error {
	if a.Code != 200 || e.response == "ok" && a.Body != "ok" {
		return errors.New(a.String())
	}
	if e.response == "ok" {
		return nil
	}
	var sample, got any
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(e.response, "\t", " ")), &sample); err != nil {
		return fmt.Errorf("the example: %w", err)
	}
	if err := json.Unmarshal([]byte(a.Body), &got); err != nil {
		return fmt.Errorf("%w: %s", err, a.Body)
	}
	if bad := mismatch(sample, got); bad != "" {
		return errors.New(bad + " in " + a.Body)
	}
	return nil
}

// exampleRun runs the examples against a cluster.
type exampleRun struct {
	*testing.T
	nodes    []*proctest.Server
	examples map[string]example
	turn     int
}

// next returns the address of the next node, round robin.
func (s *exampleRun) next() string {
	s.turn++
	return s.nodes[s.turn%len(s.nodes)].Addr
}

// example returns the example with the given title.
func (s *exampleRun) example(title string) example {
	s.Helper()
	e, ok := s.examples[title]
	if !ok {
		s.Fatalf("there is no example %s", title)
	}
	return e
}

// mustOK sends each request to the next node and requires the response "ok".
func (s *exampleRun) mustOK(calls ...call) {
	s.Helper()
	for _, c := range calls {
		if a := send(s, s.next(), c.method, c.target, ""); a.Code != 200 || a.Body != "ok" {
			s.Fatalf("%s %s: %v", c.method, c.target, a)
		}
	}
}

// checkRead sends a read example to all nodes, verbatim and for each data model, and checks the
// responses.
func (s *exampleRun) checkRead(title string) {
	s.Helper()
	e := s.example(title)
	if e.curl.method != e.method || !strings.HasPrefix(e.curl.target, e.path+"?") {
		s.Errorf("%s: %+v does not match %s %s", title, e.curl, e.method, e.path)
	}
	for _, ver := range []string{"", "&ver=v1", "&ver=v2"} {
		for _, n := range s.nodes {
			proctest.Eventually(s, proctest.Timeout, title+ver, func() error { return e.mismatchIn(send(s, n.Addr, e.method, e.curl.target+ver, "")) })
		}
	}
}

// awaitIn waits until the response to target contains text on all nodes in exactly the given data
// models: "v1", "v2", both or neither.
func (s *exampleRun) awaitIn(target, text string, models ...string) {
	s.Helper()
	for _, n := range s.nodes {
		for _, ver := range []string{"v1", "v2"} {
			want := slices.Contains(models, ver)
			proctest.Eventually(s, proctest.Timeout, fmt.Sprintf("%s in %s: %v", text, ver, want), func() error {
				a := send(s, n.Addr, "GET", target+"&ver="+ver, "")
				if strings.Contains(a.Body, text) != want {
					return errors.New(a.String())
				}
				return nil
			})
		}
	}
}

// checkWrite sends a write example verbatim, and then to its section's path for each data model.
// The example adds an object if adds is true and removes it otherwise; opposite does the reverse.
// While the object exists, the response to readTarget must contain text.
func (s *exampleRun) checkWrite(title string, adds bool, opposite call, readTarget, text string) {
	s.Helper()
	e := s.example(title)
	if e.curl.method != e.method {
		s.Errorf("%s: %+v is not a %s", title, e.curl, e.method)
	}
	addAndRemove := func(write, opposite call, models ...string) {
		s.Helper()
		add, remove := write, opposite
		if !adds {
			add, remove = opposite, write
		}
		s.mustOK(add)
		s.awaitIn(readTarget, text, models...)
		s.mustOK(remove)
		s.awaitIn(readTarget, text)
	}
	addAndRemove(e.curl, opposite, "v1", "v2")
	forModel := func(c call, ver string) call { return call{c.method, e.path + c.query() + "&ver=" + ver} }
	addAndRemove(forModel(e.curl, "v2"), forModel(opposite, "v2"), "v1", "v2") // writes to the active data model reach the other one
	addAndRemove(forModel(e.curl, "v1"), forModel(opposite, "v1"), "v1")       // a write to the inactive one repairs only that one
}

// testExamples sends all examples of the specification, changing only the host, and checks the
// responses from both data models. It expects double write to be open and no services.
func testExamples(t *testing.T, nodes []*proctest.Server) {
	s := &exampleRun{T: t, nodes: nodes, examples: readExamples(t)}
	const ops = "/nacos/v1/ns/upgrade/ops"

	metrics := s.example("查看统计")
	for _, n := range nodes {
		if bad := sameKeys(metrics.response, send(t, n.Addr, metrics.method, metrics.path, "").Body); bad != "" {
			t.Error(bad)
		}
	}

	s.mustOK(call{"POST", "/nacos/v1/ns/service?serviceName=nacos.test.2"}, call{"POST", "/nacos/v1/ns/instance?serviceName=nacos.test.2&ip=10.10.10.10&port=8888&clusterName=c1"})
	s.checkRead("查询服务")
	s.mustOK(call{"DELETE", "/nacos/v1/ns/instance?serviceName=nacos.test.2&ip=10.10.10.10&port=8888&clusterName=c1"},
		call{"POST", "/nacos/v1/ns/instance?serviceName=nacos.test.2&ip=10.10.10.10&port=8888&healthy=false"},
		call{"POST", "/nacos/v1/ns/instance?serviceName=nacos.test.1&ip=10.10.10.10&port=8888"})
	s.checkRead("查询实例列表")
	s.checkRead("查询实例详情")
	for i := range 146 {
		s.mustOK(call{"POST", fmt.Sprintf("/nacos/v1/ns/service?serviceName=nacos.test.one-of-148.%d", i)})
	}
	s.checkRead("查询服务列表")

	// The write examples use the client endpoints. The endpoints that their sections describe must
	// behave the same.
	s.mustOK(call{"DELETE", "/nacos/v1/ns/instance?serviceName=nacos.test.2&ip=10.10.10.10&port=8888"}, call{"DELETE", "/nacos/v1/ns/service?serviceName=nacos.test.2"})
	for name, run := range map[string]func(*exampleRun){
		"services": func(s *exampleRun) {
			services := ops + "/service/list?pageNo=1&pageSize=1000"
			s.checkWrite("添加服务", true, call{"DELETE", "/nacos/v1/ns/service?serviceName=nacos.test.2"}, services, `"nacos.test.2"`)
			s.checkWrite("删除服务", false, call{"POST", "/nacos/v1/ns/service?serviceName=nacos.test.2"}, services, `"nacos.test.2"`)
		},
		"registration": func(s *exampleRun) {
			s.checkWrite("注册实例", true, call{"DELETE", "/nacos/v1/ns/instance?serviceName=nacos.test.3&ip=11.11.11.11&port=8848&namespaceId=n1"},
				ops+"/instance/list?serviceName=nacos.test.3&namespaceId=n1", `"ip":"11.11.11.11","port":8848`)
		},
		"deregistration": func(s *exampleRun) {
			s.checkWrite("注销实例", false, call{"POST", "/nacos/v1/ns/instance?serviceName=nacos.test.1&ip=1.1.1.1&port=8888&clusterName=TEST1"},
				ops+"/instance/list?serviceName=nacos.test.1", `"ip":"1.1.1.1","port":8888`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(&exampleRun{T: t, nodes: nodes, examples: s.examples})
		})
	}
	covered := []string{"查看统计", "查询服务", "查询服务列表", "查询实例列表", "查询实例详情", "添加服务", "删除服务", "注册实例", "注销实例"}
	for title := range s.examples {
		if !slices.Contains(covered, title) {
			t.Errorf("the example %s is not tested", title)
		}
	}
}

// closeDoubleWrite sends the request from the specification's section "关闭双写" (close double
// write).
func closeDoubleWrite(t *testing.T, nodes []*proctest.Server) {
	// A typo must not close double write, which is irreversible.
	for _, bad := range []string{"value=ture", "value=", "value=0"} {
		if a := send(t, nodes[1].Addr, "PUT", "/nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&"+bad, ""); a.Code != 400 {
			t.Errorf("%s: %+v", bad, a)
		}
	}
	for _, bad := range []string{`{"doubleWriteEnabled":"fasle"}`, `{"doubleWriteEnabled":null}`, `{"doubleWriteEnabled":0}`} {
		a := send(t, nodes[1].Addr, "PUT", "/nacos/v1/ns/operator/switches?entry=batch&value="+url.QueryEscape(bad), "")
		if m := send(t, nodes[1].Addr, "GET", "/nacos/v1/ns/upgrade/ops/metrics", ""); !strings.Contains(m.Body, "isDoubleWriteEnabled           = true\n") {
			t.Fatalf("%s: %+v closed double write", bad, a)
		}
	}
	// This cluster has never had a Java node, so nobody fetches all data without authentication.
	if a := send(t, nodes[0].Addr, "GET", "/nacos/v1/ns/distro/datums", ""); a.Code != 501 {
		t.Errorf("while double write is on, the route for Java nodes gives %+v", a)
	}
	// curl -X PUT 'localhost:8848/nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false'
	if a := send(t, nodes[1].Addr, "PUT", "/nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false", ""); a.Code != 200 || a.Body != "ok" {
		t.Fatal(a)
	}
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "double write is closed", func() error {
			a := send(t, n.Addr, "GET", "/nacos/v1/ns/upgrade/ops/metrics", "")
			if !strings.Contains(a.Body, "isDoubleWriteEnabled           = false\n") || !strings.Contains(a.Body, "serviceCountV1                 =     0\n") {
				return errors.New(a.Body)
			}
			if text := "Disable Double write, stop and clean v1.x cache and features"; !strings.Contains(n.Log("naming-server.log"), text) {
				return errors.New("the log does not say: " + text)
			}
			return nil
		})
	}
}

// sameKeys compares the "key = value" lines of a response with an example: the keys must be equal
// and the values of the same type. It describes the first difference, or returns "".
func sameKeys(sample, got string) string {
	want, have := strings.Split(sample, "\n"), strings.Split(strings.TrimSuffix(got, "\n"), "\n")
	if len(want) != len(have) {
		return fmt.Sprintf("%d lines, want %d:\n%s", len(have), len(want), got)
	}
	kind := func(v string) string {
		switch v = strings.TrimSpace(v); {
		case v == "true", v == "false":
			return "boolean"
		case v != "" && strings.Trim(v, "0123456789") == "":
			return "number"
		}
		return "names"
	}
	for i, line := range want {
		key, value, _ := strings.Cut(line, " =")
		k, v, _ := strings.Cut(have[i], " =")
		if key != k || kind(value) != kind(v) {
			return fmt.Sprintf("line %q, want one like %q", have[i], line)
		}
	}
	return ""
}

// An empty standalone server reports exactly the metrics in the specification.
func TestMetricsExample(t *testing.T) {
	t.Parallel()
	n := proctest.Start(t, t.TempDir())
	e := readExamples(t)["查看统计"]
	var lines []string
	for line := range strings.Lines(send(t, n.Addr, e.method, e.path, "").Body) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	if got := strings.Join(lines, "\n"); got != e.response {
		t.Errorf("got\n%s\nwant\n%s", got, e.response)
	}
}
