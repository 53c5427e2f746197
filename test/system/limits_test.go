//go:build ci || full

package system

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// The connection limit per IP address is configurable, because behind a load balancer all clients
// share one address.
func TestConnectionsFromOneAddress(t *testing.T) {
	t.Parallel()
	const limit = 3
	s := proctest.Start(t, t.TempDir(), "--set", fmt.Sprintf("nactor.http.max-connections-per-ip=%d", limit))
	http.DefaultClient.CloseIdleConnections() // left over from the readiness probe
	served, deadline := 0, time.Now().Add(proctest.Timeout)
	for {
		c, err := net.Dial("tcp", s.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.SetDeadline(deadline); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(c, "GET /nacos/v1/console/health/liveness HTTP/1.1\r\nHost: x\r\n\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			break
		}
		if served++; served > limit {
			t.Fatalf("%d connections are served, want %d at most", served, limit)
		}
	}
	if served == 0 {
		t.Error("no connection was served")
	}
}
