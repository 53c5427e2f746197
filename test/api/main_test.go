//go:build ci || full

package api

import (
	"os"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

type response = proctest.Response

// agent is the User-Agent of the requests. The specification's examples use curl.
const agent = "curl/7.64.1"

// send sends a request verbatim, without escaping the path or parameters.
func send(t testing.TB, addr, method, target, body string) response {
	t.Helper()
	a, err := proctest.Send(addr, agent, method, target, body)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// startUpgraded starts a cluster in 2.0 mode with double write on.
func startUpgraded(t *testing.T) []*proctest.Server {
	nodes := proctest.StartCluster(t, 3, "--set", "nactor.upgrade.check-interval=500")
	for _, n := range nodes {
		proctest.Eventually(t, proctest.Timeout, "upgraded", func() bool {
			return strings.Contains(send(t, n.Addr, "GET", "/nacos/v1/ns/upgrade/ops/metrics", "").Body, "upgraded                       = true\n")
		})
	}
	return nodes
}
