package node

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"nactor/internal/logging"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
)

func onFreePorts(t *testing.T, set ...string) *settings.Config {
	t.Helper()
	cfg, err := settings.Load(settings.Options{
		Home: t.TempDir(), Mode: "standalone", Environ: []string{}, Set: append(set, "server.address=127.0.0.1", "server.port=0"),
	})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// crowded is a machine that picks the ports of a list, and on which 41000 is taken.
type crowded struct {
	network.Simulated
	picks []int
	open  map[int]bool
}

type crowdedPort struct {
	net.Listener
	machine *crowded
	port    int
}

func (c *crowded) Listen(address string) (net.Listener, error) {
	addr, err := net.ResolveTCPAddr("tcp", address)
	switch {
	case err != nil:
		return nil, err
	case addr.Port == 41000:
		return nil, syscall.EADDRINUSE
	case addr.Port == 0:
		addr.Port, c.picks = c.picks[0], c.picks[1:]
	}
	c.open[addr.Port] = true
	return crowdedPort{machine: c, port: addr.Port}, nil
}

func (p crowdedPort) Addr() net.Addr { return &net.TCPAddr{Port: p.port} }

func (p crowdedPort) Close() error {
	delete(p.machine.open, p.port)
	return nil
}

func TestFreePortsAreAPair(t *testing.T) {
	machine := &crowded{picks: []int{65000, 40000, 50000}, open: map[int]bool{}}
	n := &Node{cfg: onFreePorts(t), env: Environment{Network: network.Network{Simulated: machine}}}
	if err := n.bindClientPorts(); err != nil || len(machine.open) != 2 || !machine.open[50000] || !machine.open[51000] {
		t.Errorf("the open ports are %v: %v", machine.open, err)
	}
}

func TestDNSFollowsReadiness(t *testing.T) {
	const on = "nacos.naming.dns.enabled=true"
	var address string
	expect := func(when string, want int) {
		t.Helper()
		client := dns.Client{Timeout: 20 * time.Second}
		if resp, _, err := client.Exchange(new(dns.Msg).SetQuestion("unknown.nacos.", dns.TypeA), address); err != nil || resp.Rcode != want {
			t.Errorf("%s: %v\n%v", when, err, resp)
		}
	}
	n, err := Start(t.Context(), Options{Config: onFreePorts(t, on, settings.KeyDNSPort+"=0"), Logs: logging.Discard(), Print: func(text string) {
		if rest, ok := strings.CutPrefix(text, "DNS: "); ok {
			address, _, _ = strings.Cut(rest, ",")
			expect("before the store is open", dns.RcodeServerFailure)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Stop(t.Context())
	for state, want := range map[nodestate.State]int{
		nodestate.Up: dns.RcodeNameError, nodestate.Starting: dns.RcodeServerFailure, nodestate.WriteOnly: dns.RcodeServerFailure,
	} {
		n.state.Set(nodestate.Status{State: state})
		expect(string(state), want)
	}

	_, port, _ := net.SplitHostPort(address)
	_, err = Start(t.Context(), Options{Config: onFreePorts(t, on, settings.KeyDNSPort+"="+port), Logs: logging.Discard()})
	if err == nil || !strings.Contains(err.Error(), "set another "+settings.KeyDNSPort) {
		t.Errorf("with the port taken: %v", err)
	}
}
