package guard

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/sys/network"
)

// Stream is the raft transport between nodes. Closing it closes the listener.
type Stream struct {
	*Listener
	Network    network.Network // to dial on
	advertised address
}

var _ raft.StreamLayer = (*Stream)(nil)

// address is an advertised "host:port". A host name in it is not resolved.
type address string

// Network implements [net.Addr].
func (address) Network() string { return "tcp" }

// String implements [net.Addr].
func (a address) String() string { return string(a) }

// NewStream returns a raft stream layer that takes ownership of l. Other nodes reach this node at
// advertised, "host:port".
func NewStream(l *Listener, advertised string) (*Stream, error) {
	if host, _, err := net.SplitHostPort(advertised); err != nil || host == "" {
		return nil, fmt.Errorf("invalid advertised address %q: want host:port", advertised)
	}
	return &Stream{Listener: l, advertised: address(advertised)}, nil
}

// Addr returns the advertised address.
func (s *Stream) Addr() net.Addr { return s.advertised }

// Dial implements [raft.StreamLayer] with the listener's key. A zero timeout means none, as in
// raft; the limit of [Dial] still applies.
func (s *Stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx := context.Background()
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return s.DialContext(ctx, string(to))
}

// DialContext is like [Stream.Dial], but can be canceled.
func (s *Stream) DialContext(ctx context.Context, addr string) (net.Conn, error) {
	return Dial(network.With(ctx, s.Network), addr, s.key)
}
