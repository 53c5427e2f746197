//go:build ci || full

package system

import (
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Three nodes two ports apart get the same command line. They form one store, and two of them have
// a quorum after all were stopped.
func TestBootstrapExpect(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	host := proctest.Host()
	port, _ := strconv.Atoi(proctest.Port)
	addr := func(i int) string { return net.JoinHostPort(host, strconv.Itoa(port+2*i)) }
	specs := make([]proctest.Spec, 3)
	for i := range specs {
		specs[i] = proctest.Spec{Mode: "cluster", Addr: addr(i), Home: t.TempDir(), Args: []string{
			"-p", "embedded", "--join", addr(0), "--bootstrap-expect", "3",
		}}
	}
	awaitMembers := func(node int, text string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, text, func() bool {
			out, _ := nactor(t, "members", "--server", addr(node))
			return strings.Contains(out, text)
		})
	}

	// The third node needs the gossip port that the second has, and the seed finds its own taken.
	second := specs[1].Launch(t)
	awaitMembers(1, "waiting for "+addr(0))
	rest := proctest.StartAll(t, []proctest.Spec{specs[2], specs[0]})
	config := url.Values{"dataId": {"a"}, "group": {"G"}, "content": {"x"}}
	newClient(t, addr(2)).must(http.MethodPost, "/nacos/v1/cs/configs", config)

	stays := addr(2) + " stays a voter"
	rest[0].Stop(proctest.Timeout)
	if !strings.Contains(rest[0].Output(), stays) {
		t.Errorf("the node does not say that it stays a voter:\n%s", rest[0].Output())
	}
	awaitMembers(0, stays)
	second.Stop(proctest.Timeout)
	rest[1].Stop(proctest.Timeout)

	// Serf on the second node has forgotten the third, which tries its old peers only once.
	third := specs[2].Launch(t)
	awaitMembers(2, "STARTING")
	proctest.StartAll(t, specs[1:2])
	if err := third.Ready(proctest.Timeout); err != nil {
		t.Fatal(err)
	}
	if got := newClient(t, addr(1)).must(http.MethodGet, "/nacos/v1/cs/configs", config); got != "x" {
		t.Errorf("after the restart the config is %q", got)
	}
}
