package proctest

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
)

// nodeOffsets are the ports of a node, relative to its HTTP port.
var nodeOffsets = []int{-1000, 0, 1000, 1001, 1002}

// A slot is the ports of one node. No two overlap, and all are below the demo's ports and the
// ephemeral range.
const (
	slotsPerBlock = 333 // a block has 3,000 ports
	slots         = 5 * slotsPerBlock
)

var slotsTried atomic.Uint32

// FreePort returns an HTTP port on 127.0.0.1 at which all ports of a node are free. No other test
// gets it until this one ends, not even in another process.
func FreePort(t testing.TB) int {
	t.Helper()
	if runtime.GOOS == "linux" { // elsewhere net.Listen takes this lock itself
		// A process that is forked meanwhile would keep the port bound until its exec.
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for range slots {
		slot := (os.Getpid()*97 + int(slotsTried.Add(1))) % slots
		port := 11_000 + 3000*(slot/slotsPerBlock) + 3*(slot%slotsPerBlock)
		// A node does not use UDP at its HTTP port, so that socket can be the slot's lock.
		lock, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			continue
		}
		if nodePortsAreFree(port) {
			t.Cleanup(func() { lock.Close() })
			return port
		}
		lock.Close()
	}
	t.Fatal("no free ports")
	return 0
}

func nodePortsAreFree(port int) bool {
	for _, offset := range nodeOffsets {
		ln, err := net.Listen("tcp", loopback(port+offset))
		if err != nil {
			return false
		}
		ln.Close()
	}
	return true
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
