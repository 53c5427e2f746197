//go:build ci || full

package system

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// A cluster under a context path forms from an address server that is late, follows its list, and
// outlives it.
func TestAddressServer(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	var list atomic.Value
	list.Store("")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/registry/serverlist" {
			io.WriteString(w, list.Load().(string))
		}
	}))
	defer server.Close()
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	var nodes []*proctest.Server
	for _, spec := range proctest.Cluster(t, 2) {
		spec.Args = []string{"-p", "embedded", "--set", "nacos.server.contextPath=/registry", "--set", "address.server.domain=" + host, "--set", "address.server.port=" + port}
		nodes = append(nodes, spec.Launch(t))
	}
	awaitLog := func(text string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, text, func() bool { return strings.Contains(nodes[0].Log("nacos.log"), text) })
	}
	members := func() string {
		resp, err := http.Get("http://" + nodes[0].Addr + "/registry/v1/core/cluster/nodes")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	awaitLog("waiting for the address server")
	both := nodes[0].Addr + "\n" + nodes[1].Addr + "\n"
	list.Store(both)
	for _, n := range nodes {
		if err := n.Ready(proctest.Timeout); err != nil {
			t.Fatal(err)
		}
	}

	if out, err := exec.Command(proctest.Binary(t), "members", "--server", nodes[0].Addr+"/registry").CombinedOutput(); err != nil {
		t.Errorf("a command with the context path: %v: %s", err, out)
	}

	third := net.JoinHostPort(proctest.Host(), proctest.Port)
	list.Store(both + third)
	proctest.Eventually(t, proctest.Timeout, "the new member", func() bool { return strings.Contains(members(), third) })
	list.Store("")
	awaitLog("keeping the last one")
	if got := members(); !strings.Contains(got, third) {
		t.Errorf("after an empty response: %s", got)
	}

	server.Close()
	nodes[0].Stop(proctest.Timeout)
	nodes[0] = nodes[0].Restart()
	if got := members(); !strings.Contains(got, third) || !strings.Contains(got, nodes[1].Addr) {
		t.Errorf("after a restart without the address server: %s", got)
	}
}
