//go:build (ci || full) && linux

package faults

import (
	"net"
	"testing"

	"nactor/test/harness/proctest"
)

// testNetwork is the network that nodes run on: loopback, or network namespaces that can be
// partitioned.
type testNetwork interface {
	// place allocates node i and returns its address and the command prefix that runs a process
	// there.
	place(t testing.TB, i int) (host string, prefix []string)
	// dial connects to a node as a client, even if the node is partitioned from its peers.
	dial(addr string) (net.Conn, error)
	// clientPrefix returns the command prefix that runs a process where dial connects from.
	clientPrefix() []string
	// partition separates nodes on different sides; heal removes all partitions.
	partition(t testing.TB, side map[int]int)
	heal(t testing.TB)
}

// httpPort is the same on all nodes, and the other ports derive from it. It is below the ephemeral
// range.
const httpPort = 21848

// loopback gives each node its own address in 127.0.0.0/8. It cannot partition nodes, because the
// kernel chooses their source addresses.
type loopback struct{}

func (loopback) place(testing.TB, int) (string, []string) { return proctest.Host(), nil }

func (loopback) dial(addr string) (net.Conn, error) {
	return net.DialTimeout("tcp4", addr, proctest.Timeout)
}

func (loopback) clientPrefix() []string { return nil }

func (loopback) partition(t testing.TB, _ map[int]int) { t.Fatal("loopback cannot be partitioned") }

func (loopback) heal(testing.TB) {}
