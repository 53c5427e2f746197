package guard

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/socket"
)

// Dial connects to the peer at addr, "host:port", and verifies that it holds the key. It takes at
// most 10 s, or until the context's deadline. Errors name the node and, for key problems, the
// setting to change; see [ErrKeyMismatch] and [ErrNoKey].
func Dial(ctx context.Context, addr string, key Key) (net.Conn, error) {
	c, err := dialTCP(ctx, addr, key)
	if err != nil || key.IsZero() {
		return c, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	t := tls.Client(c, key.ClientTLS())
	if err := t.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("connect to node %s: %w", addr, explain(err))
	}
	return t, nil
}

// dialTCP connects without TLS. Without a key it allows only loopback peers.
func dialTCP(ctx context.Context, addr string, key Key) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	c, err := hedge(ctx, func(ctx context.Context) (net.Conn, error) { return network.Of(ctx).Dial(ctx, addr, handshakeTimeout) })
	if err != nil {
		return nil, fmt.Errorf("connect to node %s: %w", addr, err)
	}
	if key.IsZero() && !peerIP(c).IsLoopback() {
		c.Close()
		return nil, fmt.Errorf("connect to node %s: %w", addr, ErrNoKey)
	}
	return socket.Direct(c), nil
}

// hedgeDelay is how long a connection attempt may hang before a second one is started.
const hedgeDelay = 200 * time.Millisecond

// hedge dials and, while that attempt hangs, makes short attempts in parallel. The kernel
// retransmits a lost SYN after 1, 3 and 7 s, so a single attempt notices the end of a partition
// seconds late. The first attempt keeps the full timeout, for slow networks and name servers.
func hedge(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	second := make(chan net.Conn, 1)
	go func() {
		defer close(second)
		t := time.NewTicker(hedgeDelay)
		defer t.Stop()
		for {
			select {
			case <-t.C:
			case <-ctx.Done():
				return
			}
			short, stop := context.WithTimeout(ctx, hedgeDelay)
			c, err := dial(short)
			stop()
			if err == nil {
				second <- c
				cancel()
				return
			}
		}
	}()
	c, err := dial(ctx)
	cancel()
	switch hedged := <-second; {
	case hedged != nil && err != nil:
		return hedged, nil
	case hedged != nil:
		hedged.Close()
	}
	return c, err
}

// explain adds advice for the operator to a client handshake error.
func explain(err error) error {
	var op *net.OpError
	switch reason := handshakeReason(err); {
	case errors.Is(err, ErrKeyMismatch):
		return err
	case reason == ReasonPlaintext:
		return fmt.Errorf("the peer does not use TLS: set %s on that node too: %w", Property, err)
	case errors.As(err, &op) && op.Op == "remote error":
		return fmt.Errorf("%w: %w", ErrKeyMismatch, err)
	case errors.Is(err, io.EOF), errno.Is(err, syscall.ECONNRESET, syscall.EPIPE):
		return fmt.Errorf("the peer closed the connection: is %s set on it, and is this node one of its members? %w", Property, err)
	}
	return err
}
