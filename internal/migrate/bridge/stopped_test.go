package bridge

import (
	"context"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"nactor/internal/sys/network"
)

// onePort is a network on which every connection has the same outcome.
type onePort struct {
	network.Simulated
	err error
}

func (p *onePort) DialContext(context.Context, string, string) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, p.err
}

func TestSilenceOfAllPortsClosesNone(t *testing.T) {
	addresses := map[string]bool{}
	for i := range maxSilent + 1 {
		addresses[fmt.Sprint("127.0.0.1:", i)] = true
	}
	ps, p := ports{}, &onePort{}
	ctx := network.With(t.Context(), network.Network{Simulated: p})
	ps.probe(ctx, addresses, false)
	p.err = os.ErrDeadlineExceeded
	for range maxUnanswered {
		ps.probe(ctx, addresses, true)
	}
	for address, port := range ps {
		if port.closed {
			t.Errorf("%s counts as closed", address)
		}
	}
}

// someSilent is a network on which only some addresses do not answer.
type someSilent struct {
	network.Simulated
	silent map[string]bool
}

func (n *someSilent) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	if n.silent[address] {
		return nil, os.ErrDeadlineExceeded
	}
	conn, _ := net.Pipe()
	return conn, nil
}

func TestSilentPortsCloseWhileTheMovedOnesAnswer(t *testing.T) {
	all, stopped := map[string]bool{}, map[string]bool{}
	for i := range maxSilent + 1 {
		all[fmt.Sprint("127.0.0.1:", i)], all[fmt.Sprint("127.0.0.2:", i)], stopped[fmt.Sprint("127.0.0.2:", i)] = true, true, true
	}
	ps, n := ports{}, &someSilent{}
	ctx := network.With(t.Context(), network.Network{Simulated: n})
	ps.probe(ctx, all, false)
	n.silent = stopped
	for range maxUnanswered {
		ps.probe(ctx, stopped, true)
	}
	for address, port := range ps {
		if port.closed != stopped[address] {
			t.Errorf("%s: closed = %t", address, port.closed)
		}
	}
}

func TestPortCountsAsClosed(t *testing.T) {
	var open, refuses, silent error = nil, syscall.ECONNREFUSED, os.ErrDeadlineExceeded
	for name, c := range map[string]struct {
		before error
		stale  bool
		then   []error
		want   bool
	}{
		"stopped":                    {open, true, []error{open, refuses}, true},
		"deleted pod":                {open, true, []error{silent, silent, silent, silent}, true},
		"lost packets":               {open, true, []error{silent, silent, silent, open, silent}, false},
		"behind a firewall":          {refuses, true, []error{refuses}, false},
		"while the remote knows all": {open, false, []error{refuses}, false},
	} {
		t.Run(name, func(t *testing.T) {
			const address = "127.0.0.1:80"
			ps, p := ports{}, &onePort{err: c.before}
			ctx := network.With(t.Context(), network.Network{Simulated: p})
			ps.probe(ctx, map[string]bool{address: true}, false)
			for _, p.err = range c.then {
				if ps[address].closed {
					t.Fatal("it counts as closed too early")
				}
				ps.probe(ctx, map[string]bool{address: true}, c.stale)
			}
			if got := ps[address].closed; got != c.want {
				t.Errorf("closed = %t, want %t", got, c.want)
			}
		})
	}
}
