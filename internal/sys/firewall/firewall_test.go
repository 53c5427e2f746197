package firewall

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestRule(t *testing.T) {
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
	for _, port := range []string{":8848", ":9848", ":9849"} {
		l, err := net.Listen("tcp", port)
		must(err)
		defer l.Close()
		go http.Serve(l, http.NotFoundHandler())
	}
	members := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"), netip.IPv6Loopback()}
	rule := Rule{Name: "nactor_test", Ports: []Port{{8848, members, []string{"GET /nacos/v1/ns/instance/list"}}, {Number: 9848}}}
	client := http.Client{Transport: &http.Transport{}, Timeout: proctest.Timeout} // it reuses its connections
	for _, tool := range []Tool{NFT, IPTables} {
		check := func(inEffect bool) {
			t.Helper()
			for _, c := range []struct {
				from, to string
				closed   bool
			}{
				{"127.0.0.2", "127.0.0.1:8848", false}, {"127.0.0.3", "127.0.0.1:8848", true}, {"127.0.0.2", "127.0.0.1:9848", true},
				{"::1", "[::1]:8848", false}, {"::1", "[::1]:9848", true}, {"127.0.0.3", "127.0.0.1:9849", false},
			} {
				conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(c.from)}, Timeout: proctest.Timeout}).Dial("tcp", c.to)
				if err == nil {
					conn.Close()
				}
				if want := inEffect && c.closed; errors.Is(err, syscall.ECONNREFUSED) != want || (err != nil) != want {
					t.Errorf("%s: from %s to %s: got %v, want it refused: %t", tool, c.from, c.to, err, want)
				}
			}
			for _, host := range []string{"127.0.0.1", "[::1]"} {
				for _, path := range []string{"/nacos/v1/ns/instance/lisp", "/nacos/v1/ns/instance/list?a"} {
					response, err := client.Get("http://" + host + ":8848" + path)
					if err == nil {
						_, _ = io.Copy(io.Discard, response.Body)
						response.Body.Close()
					}
					if want := inEffect && strings.HasSuffix(path, "list?a"); errors.Is(err, syscall.ECONNRESET) != want || (err != nil) != want {
						t.Errorf("%s: %s at %s: got %v, want it reset: %t", tool, path, host, err, want)
					}
				}
			}
		}
		must(errors.Join(tool.Add(rule), tool.Add(rule)))
		check(true)
		must(os.WriteFile("/proc/sys/net/ipv4/tcp_timestamps", []byte("0"), 0)) // of this test's network
		client.CloseIdleConnections()
		check(true)
		must(os.WriteFile("/proc/sys/net/ipv4/tcp_timestamps", []byte("1"), 0))
		must(errors.Join(tool.Remove(rule.Name), tool.Remove(rule.Name)))
		check(false)

		for range 2 {
			_ = exec.Command("sh", "-c", tool.AddLine(rule)).Run() // it may fail if the rule exists
			check(true)
		}

		elsewhere := rule
		elsewhere.Host = netip.MustParseAddr("127.0.0.9")
		must(tool.Add(elsewhere))
		check(false)
		must(exec.Command("sh", "-ec", tool.RemoveLine(rule.Name)).Run())
		if has, err := tool.Has(rule.Name); has || err != nil {
			t.Errorf("%s: after its line, the rule exists: %t, %v", tool, has, err)
		}
	}
}
