package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// A connection of kindRelay begins with one frame: the kind of connection to open, and the address of a
// member. The relay connects to that member directly, confirms with one byte, and then copies both ways.
// The member cannot tell the difference.
const (
	kindProbe      = 0 // in that frame: only check that the member accepts connections
	maxRelayHeader = 1024
	// maxRelayedSilence ends a connection of forwarded requests. Their sender has given up by then, but may
	// be unable to say so; see [abort].
	maxRelayedSilence = 3 * time.Second
)

// Relays is what a transport needs to route around broken links. Addresses are those to dial.
type Relays struct {
	// Dial replaces that of the stream, which cannot be canceled.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Candidates returns the members that may relay to an address, or none if the node there is dead.
	Candidates func(to string) []string
	// IsMember reports whether this node may relay to an address.
	IsMember func(addr string) bool
}

// connect opens a connection of a kind to a member, through another one unless via is empty.
func (r *Relays) connect(ctx context.Context, via, to string, kind byte) (net.Conn, error) {
	if via == "" {
		return r.connectDirectly(ctx, to, kind)
	}
	c, err := r.connectDirectly(ctx, via, kindRelay)
	if err == nil {
		err = requestRelay(ctx, c, to, kind)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to %s through %s: %v", to, via, err) // not %w: a refusal says nothing about the member
	}
	return c, nil
}

func (r *Relays) connectDirectly(ctx context.Context, to string, kind byte) (net.Conn, error) {
	c, err := r.Dial(ctx, to)
	if err != nil || kind == kindProbe {
		return c, err
	}
	return c, writeKind(c, kind)
}

// requestRelay waits until a relay has reached a member. It closes the connection if that fails.
func requestRelay(ctx context.Context, c net.Conn, to string, kind byte) error {
	defer context.AfterFunc(ctx, func() { c.Close() })()
	err := writeFrame(c, append([]byte{kind}, to...))
	if err == nil {
		_, err = io.ReadFull(c, make([]byte, 1))
	}
	if err != nil {
		c.Close()
	}
	return err
}

// serveRelay relays a connection until one side ends it. It returns an error only for an invalid request.
func (r *router) serveRelay(from net.Conn) error {
	defer from.Close()
	_ = from.SetReadDeadline(time.Now().Add(handshakeTimeout)) // if this fails, Close still ends the read
	header, err := readFrame(from, maxRelayHeader)
	if err != nil {
		return fmt.Errorf("read a relay request: %w", err)
	}
	_ = from.SetReadDeadline(time.Time{})
	kind := header[0]
	addr := string(header[1:])
	if kind != kindProbe && kind != kindRaft && kind != kindForward {
		return errors.New("this kind of connection is not relayed")
	}
	if !r.IsMember(addr) {
		return fmt.Errorf("cannot relay to %.64q: no member has that address", addr)
	}
	ctx, cancel := context.WithTimeout(r.ctx, handshakeTimeout)
	defer cancel()
	to, err := r.connectDirectly(ctx, addr, kind)
	if err != nil {
		return nil // the sender tries another relay
	}
	defer to.Close()
	defer context.AfterFunc(r.ctx, func() { to.Close() })()
	if _, err := from.Write([]byte{1}); err == nil && kind != kindProbe {
		r.running.Go(func() {
			_, _ = io.Copy(from, to) // the sender reports errors
			from.Close()
		})
		relayRequests(to, from, kind)
	}
	return nil
}

// relayRequests copies what the sender writes, until it stops. The sender reports errors.
func relayRequests(to, from net.Conn, kind byte) {
	if kind != kindForward {
		_, _ = io.Copy(to, from)
		return
	}
	defer abort(to)
	for {
		deadline := time.Now().Add(maxRelayedSilence)
		_ = from.SetReadDeadline(deadline)
		_ = to.SetWriteDeadline(deadline)
		if request, err := readFrame(from, maxRequest); err != nil || writeFrame(to, request) != nil {
			return
		}
	}
}
