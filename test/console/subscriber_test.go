//go:build ci || full

package console

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"nactor/test/harness/proctest"
)

const subscriberAgent = "Nacos-Java-Client:v1.4.2"

// subscribe starts a 1.x client that receives UDP pushes for a service. The returned function
// yields the last push.
func subscribe(t *testing.T, addr, service string) func() string {
	t.Helper()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	var last atomic.Value
	last.Store("")
	go func() {
		buf := make([]byte, 64<<10)
		for {
			n, from, err := conn.ReadFromUDP(buf)
			if err != nil {
				return // closed
			}
			packet := buf[:n]
			if z, err := gzip.NewReader(bytes.NewReader(packet)); err == nil {
				packet, _ = io.ReadAll(z) // truncated data fails to parse below
			}
			var push struct {
				Data        string
				LastRefTime json.Number
			}
			if json.Unmarshal(packet, &push) == nil {
				last.Store(push.Data)
				conn.WriteToUDP(fmt.Appendf(nil, `{"type":"push-ack","lastRefTime":"%s","data":""}`, push.LastRefTime), from)
			}
		}
	}()
	a, err := proctest.Send(addr, subscriberAgent, "GET", fmt.Sprintf("/nacos/v1/ns/instance/list?serviceName=%s&clientIP=127.0.0.1&udpPort=%d", service, conn.LocalAddr().(*net.UDPAddr).Port), "")
	if err := proctest.OK(a, err); err != nil {
		t.Fatal(err)
	}
	return func() string { return last.Load().(string) }
}
