// Package copiestest has the instances and ports of providers, for tests of moving clients.
package copiestest

import (
	"context"
	"net"

	"nactor/internal/sys/network"
)

// WithPorts returns a context on whose network a function gives the outcome of each connection.
func WithPorts(ctx context.Context, outcome func(port string) error) context.Context {
	return network.With(ctx, network.Network{Simulated: dialing{outcome: outcome}})
}

type dialing struct {
	network.Simulated
	outcome func(port string) error
}

func (d dialing) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	conn, _ := net.Pipe()
	_, port, _ := net.SplitHostPort(address)
	return conn, d.outcome(port)
}
