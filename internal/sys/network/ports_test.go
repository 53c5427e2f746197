package network

import (
	"context"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
)

// onePort is a network on which every connection has the same outcome.
type onePort struct {
	Simulated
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
	ps, p := Ports{}, &onePort{}
	ctx := With(t.Context(), Network{Simulated: p})
	ps.Probe(ctx, addresses, false)
	p.err = os.ErrDeadlineExceeded
	for range maxUnanswered {
		ps.Probe(ctx, addresses, true)
	}
	for address, port := range ps.byAddress {
		if port.closed {
			t.Errorf("%s counts as closed", address)
		}
	}
}

// someSilent is a network on which only some addresses do not answer.
type someSilent struct {
	Simulated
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
	ps, n := Ports{}, &someSilent{}
	ctx := With(t.Context(), Network{Simulated: n})
	ps.Probe(ctx, all, false)
	n.silent = stopped
	for range maxUnanswered {
		ps.Probe(ctx, stopped, true)
	}
	for address, port := range ps.byAddress {
		if port.closed != stopped[address] {
			t.Errorf("%s: closed = %t", address, port.closed)
		}
	}
}

func TestPortCountsAsClosed(t *testing.T) {
	var open, refuses, silent error = nil, syscall.ECONNREFUSED, os.ErrDeadlineExceeded
	for name, c := range map[string]struct {
		before  error
		recheck bool
		then    []error
		want    bool
	}{
		"stopped":           {open, true, []error{open, refuses}, true},
		"deleted pod":       {open, true, []error{silent, silent, silent, silent}, true},
		"lost packets":      {open, true, []error{silent, silent, silent, open, silent}, false},
		"behind a firewall": {refuses, true, []error{refuses}, false},
		"without recheck":   {open, false, []error{refuses}, false},
	} {
		t.Run(name, func(t *testing.T) {
			const address = "127.0.0.1:80"
			ps, p := Ports{}, &onePort{err: c.before}
			ctx := With(t.Context(), Network{Simulated: p})
			ps.Probe(ctx, map[string]bool{address: true}, false)
			for _, p.err = range c.then {
				if ps.Closed(address) {
					t.Fatal("it counts as closed too early")
				}
				ps.Probe(ctx, map[string]bool{address: true}, c.recheck)
			}
			if got := ps.Closed(address); got != c.want {
				t.Errorf("closed = %t, want %t", got, c.want)
			}
		})
	}
}
