//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net"
	"testing"
	"time"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// F20: a node runs out of file descriptors. It survives, and responds again once some are free.
func TestFileDescriptors(t *testing.T) {
	long(t)
	const fault = "F20 64 file descriptors"
	c := newCluster(t, loopback{}, 3)
	limited := c.nodes[2]
	limited.spec.Prefix = []string{"sh", "-c", `ulimit -n 64; exec "$0" "$@"`}
	c.start()
	// The load uses only the other nodes: its connections alone would exceed the limit.
	c.awaitMembers()
	r := &run{cluster: c, t: t, fault: fault}
	r.load = loadtest.Start(t, c.history, defaultPlan, endpoints(c.nodes[:2]))
	r.load.Steady()

	var held []net.Conn
	for range 200 {
		conn, err := net.DialTimeout("tcp4", limited.addr, 2*time.Second)
		if err != nil {
			break // the listen backlog is full too
		}
		conn.Write([]byte("GET /nacos/v1/ns/instance/list?serviceName=" + loadtest.ServiceName(0) + " HTTP/1.1\r\n"))
		held = append(held, conn)
	}
	r.runLoad(5 * time.Second)
	select {
	case <-limited.server.Ended():
		t.Error("the server has exited")
	default:
	}
	for _, conn := range held {
		conn.Close()
	}
	took := proctest.Eventually(t, proctest.Timeout, "the node responds again", func() error { _, err := limited.api.List(0); return err })
	r.within("freed → responds again", 2*time.Second, justEnded(took))
	r.expect(len(held) > 64, "connections held", fmt.Sprint(len(held)), "> 64")
	rejoined := r.awaitMembers()
	r.within("freed → members agree", 10*time.Second, justEnded(rejoined))
	r.end()
}
