//go:build ci || full

package system

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/test/harness/proctest"
)

// Someone who may only read finds on any node what happened on the others, also after all were killed.
func TestTimeline(t *testing.T) {
	t.Parallel()
	secret, err := nactor(t, "secret")
	if err != nil {
		t.Fatal(secret, err)
	}
	c := startTrio(t, "--set", proctest.ClusterKey, "--set", "nacos.core.auth.enabled=true", "--set", tokenKey+"="+strings.TrimSpace(secret),
		"--set", "nactor.auth.admin-password="+adminPassword, "--set", "nacos.core.support.upgrade.from.1x=false",
		"--set", "nactor.check.this-host=true")
	admin := c.clients[0].login("nacos", adminPassword)
	send := func(node int, method, path, params string) {
		t.Helper()
		values, _ := url.ParseQuery(params + "&accessToken=" + admin)
		c.clients[node].must(method, "/nacos/v1"+path, values)
	}
	send(0, http.MethodPost, "/auth/users", "username=ann&password=on-call")
	send(0, http.MethodPost, "/auth/roles", "username=ann&role=R")
	send(0, http.MethodPost, "/auth/permissions", "role=R&resource=public:*:*&action=r")
	reader := c.clients[0].login("ann", "on-call")

	var timeline string
	// expect waits until each pattern matches exactly one line.
	expect := func(patterns ...string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, "the events", func() error {
			cmd := exec.Command(proctest.Binary(t), "events", "--server", c.specs[0].Addr, "--since", "1h")
			cmd.Env = append(os.Environ(), "NACTOR_TOKEN="+reader)
			out, err := cmd.CombinedOutput()
			timeline = string(out)
			for _, p := range patterns {
				if n := len(regexp.MustCompile(p).FindAll(out, -1)); n != 1 {
					return fmt.Errorf("%d lines match %s (%v):\n%s", n, p, err, out)
				}
			}
			return nil
		})
	}
	connect := func(node int, kind string, request map[string]any) (conn *nacosclient.Conn) {
		t.Helper()
		client := nacosclient.New(c.specs[node].Addr, nacosclient.Options{Timeout: proctest.Timeout, Token: func() string { return admin }})
		request["namespace"], request["groupName"], request["serviceName"] = "public", "DEFAULT_GROUP", "orders"
		proctest.Eventually(t, proctest.Timeout, "a 2.x client", func() (err error) {
			if conn, err = client.Dial(t.Context(), nacosclient.DialOptions{ClientVersion: "Nacos-Java-Client:v2.0.3"}); err != nil {
				return err
			}
			t.Cleanup(conn.Close)
			return conn.Request(kind, request, nil)
		})
		return conn
	}

	database, err := net.Listen("tcp", proctest.Host()+":0")
	if err != nil {
		t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(database.Addr().String())
	send(1, http.MethodPost, "/ns/instance", "serviceName=db&ephemeral=false&ip="+host+"&port="+port)
	database.Close()
	connect(0, "SubscribeServiceRequest", map[string]any{"subscribe": true})
	connect(1, "SubscribeServiceRequest", map[string]any{"subscribe": true})
	app := connect(2, "InstanceRequest", map[string]any{"type": "registerInstance", "instance": map[string]any{"ip": "127.0.0.7", "port": 80}})
	expect(`service orders: the change reached 2 of 2 subscribers`)
	for node := range 3 { // at least two of them forward to the owner
		send(node, http.MethodPost, "/ns/instance", fmt.Sprintf("serviceName=old&ip=127.0.0.8&port=8%d&metadata=", node)+
			`{"preserved.heart.beat.interval":"500","preserved.heart.beat.timeout":"1000","preserved.ip.delete.timeout":"1500"}`)
	}
	send(1, http.MethodPut, "/ns/instance", "serviceName=orders&ip=127.0.0.7&port=80&enabled=false")
	send(2, http.MethodPost, "/cs/configs", "dataId=orders.yaml&group=DEFAULT_GROUP&content=password")
	send(2, http.MethodPost, "/cs/configs", "tenant=hidden&dataId=hidden&group=DEFAULT_GROUP&content=x")
	app.Close()
	story := []string{
		`service orders: instance 127.0.0.7:80 was registered by nacos from 127`,
		`instance 127.0.0.7:80 was taken offline by nacos from .*; no instance is available now`,
		`instance 127.0.0.7:80 was removed: its connection closed`,
		`:80 was registered by nacos.*\n(?s:.*):81 was registered by nacos.*\n(?s:.*):82 was registered by nacos`,
		`instance 127.0.0.8:82 was removed: it missed its heartbeats, the last was at \d\d:`,
		`service db: instance .* was registered by nacos`,
		`config orders.yaml.*published.* by nacos`,
	}
	expect(append(story, `service db: instance .* turned unhealthy: its health check failed \(`)...)

	c.nodes[2].Kill()
	lost := "node " + regexp.QuoteMeta(c.specs[2].Addr) + " was lost"
	expect(lost, "did not answer: "+regexp.QuoteMeta(c.specs[2].Addr))
	c.kill()
	c.launch()
	expect(append(story, lost, `switched to the data model v2`)...)
	if strings.Contains(timeline, "hidden") || strings.Contains(timeline, "password") || strings.Contains(timeline, "user.create") {
		t.Error("the reader sees too much")
	}
	t.Log(timeline)
}
