//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// cutLine cuts s, which is in the Prometheus text format, at prefix. It returns the text before
// prefix and the sample value on that line.
func cutLine(s, prefix string) (before, value string, found bool) {
	before, after, found := strings.Cut(s, prefix)
	line, _, _ := strings.Cut(after, "\n")
	_, value, _ = strings.Cut(line, "} ")
	return before, value, found
}

// doAs sends a request with the given User-Agent.
func (c *client) doAs(agent, method, path string, params url.Values) (int, string) {
	c.t.Helper()
	a, err := proctest.Send(c.addr, agent, method, path+"?"+params.Encode(), "")
	if err != nil {
		c.t.Fatal(err)
	}
	return a.Code, a.Body
}

// switches returns all switches as raw JSON, by name.
func (c *client) switches() map[string]string {
	c.t.Helper()
	var raw map[string]json.RawMessage
	body := c.must(http.MethodGet, "/nacos/v1/ns/operator/switches", nil)
	if err := json.Unmarshal([]byte(body), &raw); err != nil {
		c.t.Fatal(err)
	}
	out := map[string]string{}
	for k, v := range raw {
		out[k] = string(v)
	}
	return out
}

// beat sends a heartbeat for a registered instance and returns the response.
func (c *client) beat(service string) map[string]any {
	c.t.Helper()
	var v map[string]any
	body := c.must(http.MethodPut, "/nacos/v1/ns/instance/beat", url.Values{"serviceName": {service}, "ip": {"10.0.0.1"}, "port": {"80"}, "beat": {`{"ip":"10.0.0.1","port":80,"serviceName":"` + service + `"}`}})
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		c.t.Fatal(err)
	}
	return v
}

// subscribes reports whether the server records a client with this User-Agent as a subscriber.
func (c *client) subscribes(agent string) bool {
	c.t.Helper()
	service := "of-" + url.PathEscape(agent) + "-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	c.doAs(agent, http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {service}, "udpPort": {"9999"}, "clientIP": {"127.0.0.1"}})
	var v struct{ Count int }
	body := c.must(http.MethodGet, "/nacos/v1/ns/service/subscribers", url.Values{"serviceName": {service}, "pageNo": {"1"}, "pageSize": {"10"}})
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		c.t.Fatal(err)
	}
	return v.Count > 0
}

// cacheMillis returns how long clients may cache an instance list.
func (c *client) cacheMillis() int64 {
	c.t.Helper()
	var v struct{ CacheMillis int64 }
	body := c.must(http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"cached"}})
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		c.t.Fatal(err)
	}
	return v.CacheMillis
}

// switchCase is a switch update, the fields that it changes and its effect. A switch that has no
// effect in Nactor is still stored and returned.
type switchCase struct {
	name, value string
	fields      map[string]string      // expected fields after the update
	effect      func(c *client) string // checks the effect; returns a problem or ""
	before      func(c *client)        // checks the state before the update; may be nil
}

// switchCases covers every entry of PUT /operator/switches.
func switchCases() []switchCase {
	fields := func(kv ...string) map[string]string {
		m := map[string]string{}
		for i := 0; i+1 < len(kv); i += 2 {
			m[kv[i]] = kv[i+1]
		}
		return m
	}
	status := func(want int, method, path string, params url.Values) func(*client) string {
		return func(c *client) string {
			if code, body, err := c.do(method, path, params); code != want || err != nil {
				return fmt.Sprintf("%s %s: %d %.100s %v, want %d", method, path, code, body, err, want)
			}
			return ""
		}
	}
	diff := func(got, want any) string {
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Sprintf("%v, want %v", got, want)
		}
		return ""
	}
	pushVersion := func(kind, version, field, old, recent string) switchCase {
		return switchCase{name: "pushVersion", value: kind + ":" + version, fields: fields(field, strconv.Quote(version)), effect: func(c *client) string {
			return diff([]bool{c.subscribes(old), c.subscribes(recent)}, []bool{false, true})
		}, before: func(c *client) {
			if !c.subscribes(old) {
				c.t.Errorf("%s cannot subscribe", old)
			}
		}}
	}
	return []switchCase{
		// batch comes first because it overwrites all other switches.
		{name: "batch", value: `{"adWeightMap":{"a":1},"incrementalList":["a"],"enableAuthentication":true,"tcpHealthParams":{"max":3000,"min":500,"factor":0},"httpHealthParams":{"max":4000,"min":600,"factor":0.5},"mysqlHealthParams":{"max":5000,"min":700,"factor":0.25},"healthCheckWhiteList":["x"],"pushCSharpVersion":"9.9.9"}`,
			fields: fields("adWeightMap", `{"a":1}`, "incrementalList", `["a"]`, "enableAuthentication", "true",
				"tcpHealthParams", `{"max":3000,"min":500,"factor":0}`, "httpHealthParams", `{"max":4000,"min":600,"factor":0.5}`, "mysqlHealthParams", `{"max":5000,"min":700,"factor":0.25}`,
				"healthCheckWhiteList", "[]", "pushCSharpVersion", `"0.9.0"`), // as in Nacos a batch sets neither
			effect: func(c *client) string { // checks still run; internal/healthcheck tests the bounds
				c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"quick"}, "ip": {"127.0.0.1"}, "port": {"1"}, "ephemeral": {"false"}})
				proctest.Eventually(c.t, proctest.Timeout, "unhealthy", func() bool { return !c.healthOf("quick", 1) })
				return ""
			}},
		{name: "clientBeatInterval", value: "7000", fields: fields("clientBeatInterval", "7000"), effect: func(c *client) string {
			return diff(c.beat("beating")["clientBeatInterval"], 7000)
		}},
		{name: "lightBeatEnabled", value: "no", fields: fields("lightBeatEnabled", "false"), effect: func(c *client) string {
			return diff(c.beat("beating")["lightBeatEnabled"], false)
		}},
		{name: "pushCacheMillis", value: "20000", fields: fields("defaultPushCacheMillis", "20000"), effect: func(c *client) string {
			return diff(c.cacheMillis(), 20000)
		}},
		pushVersion("java", "1.4.2", "pushJavaVersion", "Nacos-Java-Client:v1.4.1", "Nacos-Java-Client:v1.4.2"),
		pushVersion("go", "1.1.0", "pushGoVersion", "Nacos-Go-Client:v1.0.9", "Nacos-Go-Client:v1.1.6"),
		pushVersion("c", "2.0.0", "pushCVersion", "Nacos-C-Client:v1.9.9", "vip-client4cpp:v2.0.0"),
		pushVersion("python", "1.0.0", "pushPythonVersion", "Nacos-DNS:v0.9.0", "Nacos-DNS:v1.0.0"),
		{name: "pushEnabled", value: "false", fields: fields("pushEnabled", "false"), effect: func(c *client) string {
			return diff(c.subscribes("Nacos-Java-Client:v1.4.2"), false)
		}},
		{name: "check", value: "false", fields: fields("healthCheckEnabled", "false"), effect: func(c *client) string {
			c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"silent"}, "ip": {"10.0.0.1"}, "port": {"80"}, "metadata": {`{"preserved.heart.beat.interval":"1000","preserved.heart.beat.timeout":"1000","preserved.ip.delete.timeout":"1500"}`}})
			c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"unchecked"}, "ip": {"127.0.0.1"}, "port": {"1"}, "ephemeral": {"false"}})
			<-time.After(6 * time.Second) // the first check would have been made within 5 s
			return diff([]bool{c.healthOf("silent", 80), c.healthOf("unchecked", 1)}, []bool{true, true})
		}},
		{name: "check", value: "TRUE", fields: fields("healthCheckEnabled", "true"), effect: func(c *client) string {
			proctest.Eventually(c.t, proctest.Timeout, "health checks catch up", func() bool { return len(c.list("silent")) == 0 && !c.healthOf("unchecked", 1) })
			return ""
		}},
		{name: "healthCheckTimes", value: "4", fields: fields("checkTimes", "4")}, // internal/healthcheck tests the effect
		{name: "limitedUrlMap", value: "/nacos/v1/ns/catalog:418,/nacos/v1/ns/catalog/serv:503", fields: fields("limitedUrlMap", `{"/nacos/v1/ns/catalog":418,"/nacos/v1/ns/catalog/serv":503}`), effect: func(c *client) string {
			return status(418, http.MethodGet, "/nacos/v1/ns/catalog/instances", nil)(c) + status(503, http.MethodGet, "/nacos/v1/ns/catalog/services", nil)(c)
		}},
		{name: "defaultInstanceEphemeral", value: "false", fields: fields("defaultInstanceEphemeral", "false"), effect: func(c *client) string {
			c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("lasting", 1))
			var v struct{ Hosts []struct{ Ephemeral bool } }
			body := c.must(http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"lasting"}})
			if err := json.Unmarshal([]byte(body), &v); err != nil || len(v.Hosts) != 1 || v.Hosts[0].Ephemeral {
				return fmt.Sprint(err, body)
			}
			return ""
		}},
		{name: "overriddenServerStatus", value: "READ_ONLY", fields: fields("overriddenServerStatus", `"READ_ONLY"`), effect: func(c *client) string {
			problem := status(503, http.MethodPost, "/nacos/v1/ns/instance", instance("refused", 1))(c) + status(200, http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"x"}})(c)
			// How an operator reverts it.
			if code, body := c.doAs("Nacos-Server:v2.0.3", http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"overriddenServerStatus"}, "value": {"null"}}); code != http.StatusOK {
				return fmt.Sprintf("%s the override cannot be lifted: %d %s", problem, code, body)
			}
			return problem + status(200, http.MethodPost, "/nacos/v1/ns/instance", instance("refused", 1))(c)
		}},
		// This one takes effect only in 1.X mode; see TestSwitchesIn1XCluster.
		{name: "defaultCacheMillis", value: "5000", fields: fields("defaultCacheMillis", "5000"), effect: func(c *client) string { return diff(c.cacheMillis(), 20000) }},
		// A standalone server has no double write; the upgrade tests cover clusters.
		{name: "doubleWriteEnabled", value: "false", fields: fields("doubleWriteEnabled", "false")},

		// These are only stored and returned. In Nacos 2.0.3 they are either unused too or only
		// affect traffic between servers.
		{name: "distroThreshold", value: "0.6", fields: fields("distroThreshold", "0.6")},
		{name: "masters", value: "a,b", fields: fields("masters", `["a","b"]`)},
		{name: "distro", value: "false", fields: fields("distroEnabled", "false")},
		{name: "serviceStatusSynchronizationPeriodMillis", value: "6000", fields: fields("serviceStatusSynchronizationPeriodMillis", "6000")},
		{name: "serverStatusSynchronizationPeriodMillis", value: "3000", fields: fields("serverStatusSynchronizationPeriodMillis", "3000")},
		{name: "disableAddIP", value: "true", fields: fields("disableAddIP", "true"), effect: status(200, http.MethodPost, "/nacos/v1/ns/instance", instance("added", 1))},
		{name: "sendBeatOnly", value: "true", fields: fields("sendBeatOnly", "true")},
		{name: "enableStandalone", value: "false", fields: fields("enableStandalone", "false")},
		{name: "distroServerExpiredMillis", value: "20000", fields: fields("distroServerExpiredMillis", "20000")},
		{name: "autoChangeHealthCheckEnabled", value: "off", fields: fields("autoChangeHealthCheckEnabled", "false")},
		{name: "checkTimes", value: "4", fields: fields("checkTimes", "4")}, // as the list names it
	}
}

// Each switch has the same effect as in Nacos, or is only stored. All of them survive a kill.
func TestSwitches(t *testing.T) {
	t.Parallel()
	server := proctest.Start(t, t.TempDir())
	c := newClient(t, server.Addr)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("beating", 1))
	for _, e := range switchCases() {
		t.Run(e.name+"="+e.value[:min(len(e.value), 20)], func(t *testing.T) {
			c := newClient(t, server.Addr)
			if e.before != nil {
				e.before(c)
			}
			want := c.switches()
			c.setSwitch(e.name, e.value)
			maps.Copy(want, e.fields)
			if got := c.switches(); !maps.Equal(got, want) {
				for name, value := range got {
					if value != want[name] {
						t.Errorf("%s is %s, want %s", name, value, want[name])
					}
				}
			}
			if e.effect != nil {
				if problem := e.effect(c); problem != "" {
					t.Error(problem)
				}
			}
		})
	}
	want := c.switches()
	server.Kill()
	<-server.Ended()
	c = newClient(t, server.Restart().Addr)
	if got := c.switches(); !maps.Equal(got, want) {
		t.Errorf("after a kill: %v, want %v", got, want)
	}
	if n := c.beat("beating")["clientBeatInterval"]; n != 7000.0 {
		t.Errorf("after a kill clients are told to beat every %v ms", n)
	}
}

// trio is a three-node cluster with a client for each node.
type trio struct {
	*testing.T
	specs   []proctest.Spec
	nodes   []*proctest.Server
	clients []*client
}

func startTrio(t *testing.T, args ...string) *trio {
	t.Helper()
	c := newTrio(t, args...)
	c.launch()
	return c
}

func newTrio(t *testing.T, args ...string) *trio {
	t.Helper()
	c := &trio{T: t, specs: proctest.Cluster(t, 3)}
	for i := range c.specs {
		c.specs[i].Args = append(c.specs[i].Args, args...)
		c.clients = append(c.clients, newClient(t, c.specs[i].Addr))
	}
	return c
}

// launch starts all nodes at once.
func (c *trio) launch() {
	c.Helper()
	c.nodes = proctest.StartAll(c.T, c.specs)
}

// kill kills all nodes at once.
func (c *trio) kill() {
	for _, n := range c.nodes {
		n.Kill()
	}
}

// awaitAll waits until ok returns true for every node.
func (c *trio) awaitAll(what string, ok func(c *client) bool) {
	c.Helper()
	for i, client := range c.clients {
		proctest.Eventually(c, proctest.Timeout, fmt.Sprintf("%s on node %d", what, i+1), func() bool { return ok(client) })
	}
}

// applied reports whether got has the fields that the update sets.
func (e switchCase) applied(got map[string]string) bool {
	for field, want := range e.fields {
		if got[field] != want {
			return false
		}
	}
	return true
}

// In a cluster in 2.0 mode, a switch set through one node takes effect on another. All switches
// survive a kill of all nodes at once.
func TestSwitchesTakeEffectOnOtherNodes(t *testing.T) {
	t.Parallel()
	c := startTrio(t, "--set", "nactor.upgrade.check-interval=500")
	for i, client := range c.clients {
		proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("node %d runs as 2.0", i+1), func() bool {
			return strings.Contains(client.must(http.MethodGet, "/nacos/v1/ns/upgrade/ops/metrics", nil), "upgraded                       = true")
		})
	}
	c.clients[0].must(http.MethodPost, "/nacos/v1/ns/instance", instance("beating", 1))
	for i, e := range switchCases() {
		t.Run(e.name+"="+e.value[:min(len(e.value), 20)], func(t *testing.T) {
			writer, reader := c.clients[i%3], newClient(t, c.clients[(i+1)%3].addr)
			if e.before != nil {
				e.before(reader)
			}
			writer.setSwitch(e.name, e.value)
			c.awaitAll(e.name, func(c *client) bool { return e.applied(c.switches()) })
			if e.effect != nil {
				if problem := e.effect(reader); problem != "" {
					t.Error(problem)
				}
			}
		})
	}
	want := c.clients[0].switches()
	c.kill()
	c.launch()
	c.awaitAll("the switches after a kill of all", func(c *client) bool { return maps.Equal(c.switches(), want) })
	c.awaitAll("the heartbeat interval after the kill", func(c *client) bool { return c.beat("new")["clientBeatInterval"] == 7000.0 })
	c.awaitAll("double write after the kill", func(c *client) bool {
		return strings.Contains(c.must(http.MethodGet, "/nacos/v1/ns/upgrade/ops/metrics", nil), "isDoubleWriteEnabled           = false")
	})
}

// A switch applies to all nodes at once. With debug=true it applies to one node, until that node
// restarts.
func TestSwitchesIn1XCluster(t *testing.T) {
	t.Parallel()
	trio := startTrio(t, "--as-version", "1.4.2")
	nodes, clients, awaitAll := trio.nodes, trio.clients, trio.awaitAll
	awaitAll("the default", func(c *client) bool { return c.cacheMillis() == 3000 })
	clients[1].must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"healthCheckTimes"}, "value": {"9"}, "debug": {"true"}})
	clients[1].must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"clientBeatInterval"}, "value": {"9000"}, "debug": {"true"}})
	at := 0
	for _, e := range switchCases() {
		if e.name == "doubleWriteEnabled" || e.name == "overriddenServerStatus" {
			continue // doubleWriteEnabled is rejected while there are 1.X nodes
		}
		c, other := clients[at%3], clients[(at+2)%3]
		at++
		before := c.switches()
		other.must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {e.name}, "value": {e.value}, "debug": {"true"}})
		if got := other.switches(); !e.applied(got) {
			t.Errorf("%s for one node: %v, want %v", e.name, got, e.fields)
		}
		if got := c.switches(); !maps.Equal(got, before) {
			t.Errorf("%s for another node: %v, want %v", e.name, got, before)
		}
		c.setSwitch(e.name, e.value)
		awaitAll(e.name, func(c *client) bool { return e.applied(c.switches()) })
		if e.name == "batch" {
			if n := clients[1].switches()["checkTimes"]; n != "9" {
				t.Errorf("the node-local override was lost: %s", n)
			}
		}
	}
	awaitAll("defaultCacheMillis", func(c *client) bool { return c.cacheMillis() == 5000 })
	awaitAll("clientBeatInterval", func(c *client) bool { return c.beat("new")["clientBeatInterval"] == 7000.0 })

	// Turning off double write is checked separately, even in a batch. With 1.X nodes it is
	// rejected, and so is the rest of the batch.
	for _, debug := range []string{"true", "false"} {
		code, body, err := clients[0].do(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"batch"}, "value": {`{"doubleWriteEnabled":false,"checkTimes":8}`}, "debug": {debug}})
		if now := clients[0].switches(); code != http.StatusBadRequest || err != nil || now["checkTimes"] != "4" || now["doubleWriteEnabled"] != "true" {
			t.Errorf("debug=%s: %d %s %v, %v", debug, code, body, err, now)
		}
	}

	want := clients[0].switches()
	clients[2].must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {"clientBeatInterval"}, "value": {"8000"}, "debug": {"true"}})
	if n := clients[2].beat("new")["clientBeatInterval"]; n != 8000.0 {
		t.Errorf("set for this node: %v", n)
	}
	for _, c := range clients[:2] {
		if got := c.switches(); !maps.Equal(got, want) {
			t.Errorf("set for another node: %v, want %v", got, want)
		}
	}
	nodes[2].Kill()
	<-nodes[2].Ended()
	nodes[2].Restart()
	proctest.Eventually(t, proctest.Timeout, "the cluster-wide switches after a restart", func() bool { return maps.Equal(clients[2].switches(), want) })
}
