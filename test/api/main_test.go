package api

import (
	"os"
	"strings"
	"testing"

	"nactor/test/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

type response = proctest.Response

// agent is what the requests come from, as the description has it.
const agent = "curl/7.64.1"

// send sends a request as it is: neither path nor parameters are escaped.
func send(t testing.TB, addr, method, target, body string) response {
	t.Helper()
	a, err := proctest.Send(addr, agent, method, target, body)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// upgraded starts a cluster that runs as 2.0 and writes both data models.
func upgraded(t *testing.T) []*proctest.Server {
	nodes := proctest.StartCluster(t, 3, "--set", "nactor.upgrade.check-interval=500")
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "upgraded", func() bool {
			return strings.Contains(send(t, n.Addr, "GET", "/nacos/v1/ns/upgrade/ops/metrics", "").Body, "upgraded                       = true\n")
		})
	}
	return nodes
}
