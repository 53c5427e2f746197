package socket

import (
	"net"
	"net/netip"
	"testing"
)

// test/system covers a peer of another user, which needs root.
func TestSameUser(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	local := ln.Addr().(*net.TCPAddr).AddrPort()
	peer := client.LocalAddr().(*net.TCPAddr).AddrPort()
	if !SameUser(local, peer) {
		t.Error("this process's own socket belongs to another user")
	}
	if SameUser(netip.AddrPortFrom(local.Addr(), 1), peer) {
		t.Error("a socket with another remote end was taken for the peer's")
	}
	client.Close()
	if SameUser(local, peer) {
		t.Error("a closed socket, which the kernel lists as root's, is trusted")
	}
}

func TestOverflowIDIsNoUser(t *testing.T) {
	const all, one = "         0          0 4294967295\n", "     65534       1234          1\n"
	for _, tt := range []struct {
		uid              int
		uidMap, overflow string
		want             bool
	}{
		{65534, one, "65534\n", true},
		{65534, one, "", true},
		{99, one, "99\n", true},
		{1000, one, "65534\n", false},
		{65534, all, "65534\n", false},
	} {
		if got := showsUnmapped(tt.uid, tt.uidMap, tt.overflow); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}
