package transport

import (
	"context"
	"net"
	"testing"
)

func TestRelayTakesOneHopToMembersOnly(t *testing.T) {
	for _, tt := range []struct {
		to      string
		kind    byte
		relayed bool
	}{{"member", kindProbe, true}, {"stranger", kindProbe, false}, {"member", kindRelay, false}} {
		dialed := false
		r := newRouter(&Relays{
			IsMember: func(addr string) bool { return addr == "member" },
			Dial: func(context.Context, string) (net.Conn, error) {
				dialed = true
				c, other := net.Pipe()
				return c, other.Close()
			},
		}, nil)
		sender, relay := net.Pipe()
		served := make(chan error)
		go func() { served <- r.serveRelay(relay) }()
		err := requestRelay(t.Context(), sender, tt.to, tt.kind)
		if rejection := <-served; dialed != tt.relayed || (err == nil) != tt.relayed {
			t.Errorf("%+v: dialed: %t; the sender got %v, and the relay %v", tt, dialed, err, rejection)
		}
	}
}
