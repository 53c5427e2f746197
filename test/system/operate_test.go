//go:build ci || full

package system

import (
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// nactor runs the binary and returns its output.
func nactor(t testing.TB, args ...string) (string, error) {
	t.Helper()
	out, err := exec.Command(proctest.Binary(t), args...).CombinedOutput()
	return string(out), err
}

// A starting node already responds, and reports what it is waiting for.
func TestReadyReportsReason(t *testing.T) {
	t.Parallel()
	specs := proctest.Cluster(t, 2)
	first := specs[0].Launch(t)
	for _, target := range [][]string{{"--home", first.Home}, {"--server", first.Addr}} {
		proctest.Eventually(t, proctest.Timeout, "the reason", func() bool {
			out, err := nactor(t, append([]string{"ready"}, target...)...)
			if err == nil {
				t.Fatal("half a cluster is ready")
			}
			return strings.Contains(out, "the first start of a cluster requires all configured members: waiting for "+specs[1].Addr)
		})
	}
	second := specs[1].Launch(t)
	for _, n := range []*proctest.Server{first, second} {
		if out, err := nactor(t, "ready", "--home", n.Home, "--timeout", "30s"); err != nil {
			t.Error(err, out)
		}
	}
}

// Nodes that are stopped together have no peer to hand off to, and do not wait for one another.
func TestStopAllNodes(t *testing.T) {
	t.Parallel()
	c := startTrio(t)
	for i := range 30 {
		c.clients[i%3].must(http.MethodPost, "/nacos/v1/ns/instance", instance(fmt.Sprint("s", i), 1))
	}
	for _, n := range c.nodes { // one after the other, as an operator would
		n.Terminate()
		proctest.Eventually(t, proctest.Timeout, "the signal", func() bool { return strings.Contains(n.Log("nacos.log"), "Nacos received SIGTERM") })
	}
	for i, n := range c.nodes {
		if code := n.Wait(proctest.Timeout); code != 0 {
			t.Errorf("node %d: exit code %d", i+1, code)
		}
		_, shutdownLog, _ := strings.Cut(n.Log("nacos.log"), "Nacos received SIGTERM")
		for _, bad := range []string{"left the cluster before the handoff finished", "cannot reach these nodes yet"} {
			if strings.Contains(shutdownLog, bad) {
				t.Errorf("node %d logged %s:\n%s", i+1, bad, shutdownLog)
			}
		}
	}
}

// In 1.X mode a service is deleted with its instances, on all nodes and in the store.
func TestServiceOf1XIsDeletedWithItsInstances(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.specs[2].Args = append(c.specs[2].Args, "--as-version", "1.4.2") // keeps the cluster in 1.X mode
	c.launch()
	service := url.Values{"serviceName": {"doomed"}}
	listed := func(c *client) bool {
		return strings.Contains(c.must(http.MethodGet, "/nacos/v1/ns/instance/list", service), `"ip"`)
	}
	for i, v := range []string{"", "v1"} {
		for _, ephemeral := range []string{"true", "false"} {
			c.clients[i].must(http.MethodPost, "/nacos/v1/ns/instance", url.Values{"serviceName": {"doomed"}, "ip": {"127.10.0.1"}, "port": {"80"}, "ephemeral": {ephemeral}})
		}
		c.awaitAll("the service", listed)
		path := "/nacos/v1/ns/service"
		if v != "" {
			path = "/nacos/v1/ns/upgrade/ops/service"
		}
		c.clients[i].must(http.MethodDelete, path, url.Values{"serviceName": {"doomed"}, "ver": {v}})
		c.awaitAll("the service is deleted", func(c *client) bool { return !listed(c) })
	}
	c.kill()
	c.launch()
	c.awaitAll("the service stays deleted after a restart", func(c *client) bool { return !listed(c) })
}
