package faults

import (
	"fmt"
	"net"
	"testing"
	"time"

	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// F20: a node runs out of file descriptors. It lives, and answers once some are free.
func TestFileDescriptors(t *testing.T) {
	long(t)
	const fault = "F20 64 file descriptors"
	c := newCluster(t, loopback{}, 3)
	poor := c.nodes[2]
	poor.spec.Prefix = []string{"sh", "-c", `ulimit -n 64; exec "$0" "$@"`}
	c.start()
	// The clients keep to the others: their own connections would be too many.
	c.await()
	r := &run{cluster: c, t: t, fault: fault}
	r.load = loadtest.Start(t, c.history, defaultPlan, endpoints(c.nodes[:2]))
	r.load.Steady()

	var held []net.Conn
	for range 200 {
		conn, err := net.DialTimeout("tcp4", poor.addr, 2*time.Second)
		if err != nil {
			break // the queue of the system is full too
		}
		conn.Write([]byte("GET /nacos/v1/ns/instance/list?serviceName=" + loadtest.ServiceName(0) + " HTTP/1.1\r\n"))
		held = append(held, conn)
	}
	r.traffic(5 * time.Second)
	select {
	case <-poor.server.Ended():
		t.Error("the server has ended")
	default:
	}
	for _, conn := range held {
		conn.Close()
	}
	took := proctest.Eventually(t, proctest.Timeout, "it answers again", func() error { _, err := poor.api.List(0); return err })
	r.within("freed → answers again", 2*time.Second, last(took))
	r.expect(len(held) > 64, "connections held", fmt.Sprint(len(held)), "> 64")
	again := r.await()
	r.within("freed → members agree", 10*time.Second, last(again))
	r.end()
}
