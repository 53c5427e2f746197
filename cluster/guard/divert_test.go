package guard

import (
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
)

// Only plaintext gRPC is diverted, and only while the filter has a handler. Peers are unaffected.
func TestPlainGRPC(t *testing.T) {
	key, err := ParseKey("a key that is long enough for a test")
	if err != nil {
		t.Fatal(err)
	}
	var wanted atomic.Bool
	l := listen(t, key, Filter{PlainGRPC: func(netip.Addr) func(net.Conn) {
		if !wanted.Load() {
			return nil
		}
		return func(c net.Conn) {
			defer c.Close()
			io.CopyN(c, c, 3)
		}
	}})
	serveEcho(t, l)
	for _, tt := range []struct {
		wanted     bool
		send, want string
	}{
		{true, "PRI", "PRI"},
		{true, "Raft without a key", ""},
		{false, "PRI * HTTP/2.0", ""},
	} {
		wanted.Store(tt.wanted)
		plain, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer plain.Close()
		io.WriteString(plain, tt.send)
		if got, _ := io.ReadAll(plain); string(got) != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
		peer, err := Dial(t.Context(), l.Addr().String(), key)
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		if err := checkEcho(peer); err != nil {
			t.Error(err)
		}
	}
}
