//go:build !linux || !(amd64 || arm64) || race

package socket

import "net"

// Direct returns c as it is. That is also for the race detector, which learns from package net that a read comes after a write.
func Direct(c net.Conn) net.Conn { return c }
