package system

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"nactor/test/proctest"
)

// The limit of connections from one address can be set: behind a load balancer all clients have one.
func TestConnectionsFromOneAddress(t *testing.T) {
	t.Parallel()
	const most = 3
	s := proctest.Start(t, t.TempDir(), "--set", fmt.Sprintf("nactor.http.max-connections-per-ip=%d", most))
	http.DefaultClient.CloseIdleConnections() // of who asked whether the server is ready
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
		if served++; served > most {
			t.Fatalf("%d connections are served, want %d at most", served, most)
		}
	}
	if served == 0 {
		t.Error("nobody is served")
	}
}
