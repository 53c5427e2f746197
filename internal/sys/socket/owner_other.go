//go:build !linux

package socket

import "net/netip"

// SameUser reports true: only Linux tells who owns the peer's socket.
func SameUser(_, _ netip.AddrPort) bool { return true }
