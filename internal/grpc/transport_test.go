package grpc

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
)

func TestOpenConnectionsHaveDifferentIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time stands still
		l, remote := &trackingListener{}, netip.MustParseAddrPort("127.0.0.1:2")
		a, b := net.Pipe()
		if first, second := l.track(a, remote, nil), l.track(b, remote, nil); first.id == second.id {
			t.Errorf("both have %s", first.id)
		}
	})
}
