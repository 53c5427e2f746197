package firewall

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestFence(t *testing.T) {
	tier.Full(t)
	if !proctest.InOwnNetwork(t) {
		return
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", ":8848")
	must(err)
	defer listener.Close()
	// connect returns both ends of a connection.
	connect := func(from, to string) []net.Conn {
		client, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext(t.Context(), "tcp", net.JoinHostPort(to, "8848"))
		must(err)
		server, err := listener.Accept()
		must(err)
		t.Cleanup(func() { client.Close(); server.Close() })
		return []net.Conn{client, server}
	}
	send := func(ends []net.Conn) {
		for _, end := range ends {
			_, err := end.Write([]byte{1})
			must(err)
		}
	}
	receive := func(end net.Conn, timeout time.Duration) error {
		must(end.SetReadDeadline(time.Now().Add(timeout)))
		_, err := end.Read(make([]byte, 1))
		return err
	}
	fence := Fence{Name: "nactor_test", Except: netip.MustParseAddr("127.0.0.9"), Ports: []int{8848, 9848}}
	for tool, flush := range map[Tool]string{NFT: "nft flush table inet nactor_test", IPTables: "iptables -F"} {
		own, others := connect("127.0.0.9", "127.0.0.1"), append(connect("127.0.0.1", "127.0.0.1"), connect("::1", "::1")...)
		_, err := tool.Raise(fence, 2*time.Second)
		must(err)
		until, err := tool.Raise(fence, 4*time.Second)
		must(errors.Join(err, tool.Intact(fence.Name)))
		send(append(own, others...))
		must(errors.Join(receive(own[0], proctest.Timeout), receive(own[1], proctest.Timeout)))
		if time.Now().After(until) {
			t.Errorf("%s: the exception has waited for the end of the fence", tool)
		}
		for _, end := range others {
			if err := receive(end, time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(until) {
				t.Errorf("%s: %s got %v behind the fence, want silence", tool, end.LocalAddr(), err)
			}
		}
		for _, end := range others {
			must(receive(end, proctest.Timeout)) // the connection has survived
			if time.Now().Before(until) {
				t.Errorf("%s: the fence has ended %v early", tool, time.Until(until))
			}
		}
		must(exec.Command("sh", "-c", flush).Run())
		if tool.Intact(fence.Name) == nil {
			t.Errorf("%s: a flushed fence counts as intact", tool)
		}
		must(tool.Remove(fence.Name))
	}
}
