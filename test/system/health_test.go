//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"testing"

	"nactor/internal/healthcheck/mysqltest"
	"nactor/test/harness/proctest"
)

// fastChecks sets the health check intervals to the minimum that Nacos allows.
const fastChecks = `{"tcpHealthParams":{"max":3000,"min":500,"factor":0},"httpHealthParams":{"max":3000,"min":500,"factor":0},"mysqlHealthParams":{"max":500,"min":500,"factor":0}}`

// healthOf reports whether the service's instance on a port is healthy. The instance must exist. It
// uses the catalog, because client lists show all instances as healthy when none is, even with a
// protect threshold of 0.
func (c *client) healthOf(service string, port int) bool {
	c.t.Helper()
	var v struct{ List []host }
	body := c.must(http.MethodGet, "/nacos/v1/ns/catalog/instances", url.Values{"serviceName": {service}, "clusterName": {"DEFAULT"}, "pageNo": {"1"}, "pageSize": {"100"}})
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		c.t.Fatalf("instances of %s: %v in %.200s", service, err, body)
	}
	for _, h := range v.List {
		if h.Port == port {
			return h.Healthy
		}
	}
	c.t.Fatalf("%s has no instance at port %d: %s", service, port, body)
	return false
}

// setCluster sets the health checker of a service's DEFAULT cluster.
func (c *client) setCluster(service string, checkPort int, useInstancePort bool, checker string) {
	c.t.Helper()
	c.must(http.MethodPut, "/nacos/v1/ns/cluster", url.Values{
		"serviceName": {service}, "clusterName": {"DEFAULT"}, "checkPort": {strconv.Itoa(checkPort)},
		"useInstancePort4Check": {strconv.FormatBool(useInstancePort)}, "healthChecker": {checker},
	})
}

func (c *client) setSwitch(entry, value string) {
	c.t.Helper()
	c.must(http.MethodPut, "/nacos/v1/ns/operator/switches", url.Values{"entry": {entry}, "value": {value}})
}

// listen accepts connections until the test ends.
func listen(t *testing.T) (port int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

func portOf(t *testing.T, s *httptest.Server) int {
	u, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// PUT /cluster configures the health check of persistent instances, for each checker type. The
// catalog shows the setting, and it survives a restart.
func TestHealthCheckers(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	server := proctest.Start(t, home)
	c := newClient(t, server.Addr)
	c.setSwitch("batch", fastChecks)

	open, other := listen(t), listen(t)
	const closedPort = 1 // nothing listens on it
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.RequestURI() == "/check?a=b" && r.Header.Get("X-Key") == "k" && r.Host == "h.example":
			w.WriteHeader(http.StatusNoContent)
		case r.URL.Path == "/plain":
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(web.Close)
	master := (&mysqltest.Server{User: "u", Password: "p", Results: mysqltest.ReadOnly("OFF")}).Listen(t).Port
	slave := (&mysqltest.Server{User: "u", Password: "p", Results: mysqltest.ReadOnly("ON")}).Listen(t).Port
	wrongPassword := (&mysqltest.Server{User: "u", Password: "other", Results: mysqltest.ReadOnly("OFF")}).Listen(t).Port

	const (
		strictHTTP = `{"type":"HTTP","path":"/check?a=b","headers":"X-Key:k|Host:h.example","expectedResponseCode":204}`
		sql        = `{"type":"MYSQL","user":"u","pwd":"p","cmd":"show global variables where variable_name='read_only'"}`
	)
	cases := []struct {
		name            string
		checker         string // empty for the default
		checkPort       int
		useInstancePort bool
		ports           map[int]bool // expected health by instance port
	}{
		{"default", "", 0, false, map[int]bool{open: true, closedPort: false}},
		{"tcp", `{"type":"TCP"}`, closedPort, true, map[int]bool{open: true, closedPort: false}},
		{"tcp-port", `{"type":"TCP"}`, other, false, map[int]bool{open: true, closedPort: true}},
		{"tcp-dead-port", `{"type":"TCP"}`, closedPort, false, map[int]bool{open: false}},
		{"http", strictHTTP, closedPort, true, map[int]bool{portOf(t, web): true, closedPort: false}},
		{"http-code", `{"type":"HTTP","path":"/plain","headers":"","expectedResponseCode":204}`, 80, true, map[int]bool{portOf(t, web): false}},
		{"http-path", `{"type":"HTTP","path":"/plain","headers":""}`, 80, true, map[int]bool{portOf(t, web): true}},
		{"http-port", strictHTTP, portOf(t, web), false, map[int]bool{open: true, closedPort: true}},
		{"mysql", sql, closedPort, true, map[int]bool{master: true, slave: false, wrongPassword: false, closedPort: false, portOf(t, web): false}},
		{"mysql-port", sql, closedPort, false, map[int]bool{master: true, slave: false}}, // checkPort is ignored
	}
	for _, k := range cases {
		c.must(http.MethodPost, "/nacos/v1/ns/service", url.Values{"serviceName": {k.name}})
		if k.checker != "" {
			c.setCluster(k.name, k.checkPort, k.useInstancePort, k.checker)
		}
		for port, healthy := range k.ports {
			c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{
				"serviceName": {k.name}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(port)}, "ephemeral": {"false"}, "healthy": {strconv.FormatBool(!healthy)},
			})
		}
	}
	// With checker NONE only an operator changes the health. With any other checker the operator
	// may not.
	for _, port := range []int{open, closedPort} {
		c.must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"none"}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(port)}, "ephemeral": {"false"}, "healthy": {"false"}})
	}
	c.setCluster("none", 0, true, `{"type":"NONE"}`)
	health := func(service string, port int) (int, string) {
		code, body, err := c.do(http.MethodPut, "/nacos/v1/ns/health/instance", url.Values{"serviceName": {service}, "ip": {"127.0.0.1"}, "port": {strconv.Itoa(port)}, "healthy": {"true"}})
		if err != nil {
			t.Fatal(err)
		}
		return code, body
	}
	if code, body := health("none", closedPort); code != http.StatusOK || body != "ok" {
		t.Errorf("setting the health of an unchecked instance: %d %s", code, body)
	}
	if code, body := health("tcp", closedPort); code != http.StatusBadRequest || body != "caused: health check is still working, service: DEFAULT_GROUP@@tcp, cluster: DEFAULT;" {
		t.Errorf("setting the health of a checked instance: %d %s", code, body)
	}

	for round := range 2 {
		for _, k := range cases {
			for port, healthy := range k.ports {
				proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("%s: port %d healthy: %v", k.name, port, healthy), func() bool { return c.healthOf(k.name, port) == healthy })
			}
		}
		if c.healthOf("none", open) || !c.healthOf("none", closedPort) {
			t.Errorf("round %d: the health of an unchecked instance changed", round)
		}
		for _, k := range cases {
			if k.checker == "" {
				continue
			}
			var got struct {
				Clusters []struct {
					HealthChecker    map[string]any
					DefaultCheckPort int
					UseIPPort4Check  bool
				}
			}
			body := c.must(http.MethodGet, "/nacos/v1/ns/catalog/service", url.Values{"serviceName": {k.name}})
			if err := json.Unmarshal([]byte(body), &got); err != nil || len(got.Clusters) != 1 {
				t.Fatalf("%s: %v %s", k.name, err, body)
			}
			var want map[string]any
			if err := json.Unmarshal([]byte(k.checker), &want); err != nil {
				t.Fatal(err)
			}
			s := got.Clusters[0]
			for field, value := range want {
				if s.HealthChecker[field] != value {
					t.Errorf("%s: %s is shown as %v, want %v", k.name, field, s.HealthChecker[field], value)
				}
			}
			if s.DefaultCheckPort != k.checkPort || s.UseIPPort4Check != k.useInstancePort {
				t.Errorf("%s: shown as %+v", k.name, s)
			}
		}
		if round == 0 {
			for i := range 2 * len(cases) { // these take turns with the writes of results, which are then stored
				c.must(http.MethodPut, "/nacos/v1/ns/service", url.Values{"serviceName": {cases[i/2].name}, "protectThreshold": {"0"}})
			}
			server.Kill()
			<-server.Ended()
			server.Restart()
			for _, k := range cases {
				for port, healthy := range k.ports {
					if c.healthOf(k.name, port) != healthy {
						t.Errorf("%s: the restart has changed the health of port %d", k.name, port)
					}
				}
			}
		}
	}

	// A new checker takes effect at once.
	c.setCluster("tcp-dead-port", open, false, `{"type":"TCP"}`)
	c.setCluster("http-path", 80, true, `{"type":"HTTP","path":"/nothing","headers":""}`)
	c.setCluster("mysql", 80, true, `{"type":"MYSQL","user":"u","pwd":"p","cmd":"selekt"}`)
	c.setCluster("none", closedPort, false, `{"type":"TCP"}`)
	c.setCluster("tcp", 80, true, `{"type":"NONE"}`)
	proctest.Eventually(t, proctest.Timeout, "another check port", func() bool { return c.healthOf("tcp-dead-port", open) })
	proctest.Eventually(t, proctest.Timeout, "another path", func() bool { return !c.healthOf("http-path", portOf(t, web)) })
	proctest.Eventually(t, proctest.Timeout, "another command", func() bool { return !c.healthOf("mysql", master) })
	proctest.Eventually(t, proctest.Timeout, "checks start for an unchecked cluster", func() bool { return !c.healthOf("none", closedPort) })
	if code, body := health("tcp", closedPort); code != http.StatusOK || !c.healthOf("tcp", closedPort) {
		t.Errorf("setting the health after checks were turned off: %d %s", code, body)
	}
	gauges := c.must(http.MethodGet, "/nacos/actuator/prometheus", nil)
	for _, name := range []string{"tcpHealthCheck", "httpHealthCheck", "mysqlHealthCheck"} {
		var n float64
		if _, after, found := cutLine(gauges, `nacos_monitor{module="naming",name="`+name+`"`); !found {
			t.Errorf("no gauge %s", name)
		} else if _, err := fmt.Sscan(after, &n); err != nil || n < 1 {
			t.Errorf("%s: %v %v", name, n, err)
		}
	}
}
