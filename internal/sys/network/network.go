// Package network opens a node's sockets: those of the operating system, or simulated ones.
package network

import (
	"context"
	"net"
	"net/netip"
	"time"

	"google.golang.org/grpc"
)

// Network opens sockets. The zero value opens the operating system's.
type Network struct{ Simulated Simulated }

// Simulated is a machine on a simulated network. Package test/harness/simnet implements it.
type Simulated interface {
	Listen(addr string) (net.Listener, error)
	ListenUDP(addr string) (UDPConn, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// UDPConn is the part of [net.UDPConn] that nodes use.
type UDPConn interface {
	ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
	SetReadBuffer(bytes int) error
	LocalAddr() net.Addr
	Close() error
}

// Listen opens a TCP port.
func (n Network) Listen(addr string) (net.Listener, error) {
	if n.Simulated != nil {
		return n.Simulated.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

// ListenUDP opens a UDP port.
func (n Network) ListenUDP(addr string) (UDPConn, error) {
	if n.Simulated != nil {
		return n.Simulated.ListenUDP(addr)
	}
	conn, err := net.ListenPacket("udp", addr)
	udp, _ := conn.(UDPConn)
	return udp, err
}

// Dial connects to a TCP port within a timeout.
func (n Network) Dial(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return DialContext(With(ctx, n), "tcp", addr)
}

// DialContext connects on the network of a context.
func DialContext(ctx context.Context, protocol, addr string) (net.Conn, error) {
	if dial := Of(ctx).DialFunc(); dial != nil {
		return dial(ctx, protocol, addr)
	}
	return new(net.Dialer).DialContext(ctx, protocol, addr)
}

// DialFunc is for a client that has a dialer of its own. It returns nil, which selects that dialer,
// unless the network is simulated.
func (n Network) DialFunc() func(ctx context.Context, network, addr string) (net.Conn, error) {
	if n.Simulated == nil {
		return nil
	}
	return n.Simulated.DialContext
}

// GRPC returns the dial option for a gRPC client, which then uses no proxy.
func (n Network) GRPC() grpc.DialOption {
	if dial := n.DialFunc(); dial != nil {
		return grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) })
	}
	return grpc.WithNoProxy()
}

// Interfaces returns the addresses of this machine, each with the length of its network.
func Interfaces() (all []netip.Prefix) {
	addrs, _ := net.InterfaceAddrs() // on an error, there are none
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, p)
		}
	}
	return all
}

type contextKey struct{}

// With returns a context for functions that dial and know nothing else of their node.
func With(ctx context.Context, n Network) context.Context {
	return context.WithValue(ctx, contextKey{}, n)
}

// Of returns the network of a context; the default is the operating system's.
func Of(ctx context.Context) Network {
	n, _ := ctx.Value(contextKey{}).(Network)
	return n
}
