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
