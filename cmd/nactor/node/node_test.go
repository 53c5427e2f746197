package node

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

// A start that fails at any step releases the ports and the store, so the next one works.
func TestFailedStartStopsAllComponents(t *testing.T) {
	port := proctest.FreePort(t)
	address := func(offset int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port+offset)) }
	for mode, offsets := range map[string][]int{
		"standalone": {0, 1000},                    // HTTP, gRPC
		"cluster":    {0, 1000, -1000, 1001, 1002}, // and raft, actors, gossip (UDP)
	} {
		cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: mode, Storage: "embedded", Environ: []string{}, Set: []string{
			"server.address=127.0.0.1", "nacos.inetutils.ip-address=127.0.0.1", "server.port=" + strconv.Itoa(port), "nacos.member.list=" + address(0),
		}})
		if err != nil {
			t.Fatal(err)
		}
		errLastStep := errors.New("the last step fails")
		o := Options{Config: cfg, Logs: logging.Discard(), Serving: func(string) error { return errLastStep }}
		for _, offset := range offsets {
			var taken io.Closer
			if offset == 1002 {
				taken, err = net.ListenPacket("udp", address(offset))
			} else {
				taken, err = net.Listen("tcp", address(offset))
			}
			if err != nil {
				t.Fatalf("%s: an earlier start leaked a port: %v", mode, err)
			}
			if _, err := Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), "set another server.port") {
				t.Errorf("%s, %s taken: %v", mode, address(offset), err)
			}
			taken.Close()
		}
		if _, err := Start(t.Context(), o); !errors.Is(err, errLastStep) {
			t.Fatalf("%s: %v", mode, err)
		}
		o.Serving = nil
		n, err := Start(t.Context(), o)
		if err != nil {
			t.Fatalf("%s: %v", mode, err)
		}
		if err := n.Stop(t.Context()); err != nil {
			t.Errorf("%s: %v", mode, err)
		}
	}
}

func TestProtectedModeServesOwnNetworks(t *testing.T) {
	for _, mode := range []string{"standalone", "cluster"} {
		port := strconv.Itoa(proctest.FreePort(t))
		cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: mode, Storage: "embedded", Environ: []string{}, Set: []string{
			"server.address=127.0.0.1", "nacos.inetutils.ip-address=127.0.0.1", "server.port=" + port, "nacos.member.list=127.0.0.1:" + port,
			"nactor.auth.trusted-networks=203.0.113.0/28", "nactor.auth.allowed-networks=203.0.113.77", "nactor.dns.allowed-networks=203.0.113.200",
		}})
		if err != nil {
			t.Fatal(err)
		}
		n, err := Start(t.Context(), Options{Config: cfg, Logs: logging.Discard()})
		if err != nil {
			t.Fatalf("%s: %v", mode, err)
		}
		for address, served := range map[string]bool{"203.0.113.2": true, "203.0.113.77": true, "203.0.113.200": false} {
			if err := n.access.CheckPeer(netip.MustParseAddr(address)); (err == nil) != served {
				t.Errorf("%s, from %s: got %v, want served: %t", mode, address, err, served)
			}
		}
		if n.access.Trusts(netip.MustParseAddr("203.0.113.77")) {
			t.Errorf("%s: an allowed address is an administrator", mode)
		}
		if err := n.Stop(t.Context()); err != nil {
			t.Errorf("%s: %v", mode, err)
		}
	}
}
