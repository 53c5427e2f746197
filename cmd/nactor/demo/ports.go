package demo

import (
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
)

// reserveAddresses returns free addresses for three nodes. They are all on 127.0.0.1, the only
// loopback address that macOS has, and below the ephemeral range, so that a restarted node finds its
// ports free. Until lock is closed, other demos skip them.
func reserveAddresses() (addrs []string, lock io.Closer, err error) {
	for first := 28848; first > 28000; first -= 30 {
		lock, err := net.Listen("tcp", loopback(first-1))
		if err != nil {
			continue
		}
		ports := []int{first, first + 10, first + 20}
		if !slices.ContainsFunc(ports, inUse) {
			return []string{loopback(ports[0]), loopback(ports[1]), loopback(ports[2])}, lock, nil
		}
		lock.Close()
	}
	return nil, nil, errors.New("found no free ports on 127.0.0.1 between 27000 and 30000")
}

// inUse reports whether any port of a node with this HTTP port is taken.
func inUse(port int) bool {
	const grpc, actors, gossip, raft = 1000, 1001, 1002, -1000
	for _, offset := range []int{0, grpc, actors, gossip, raft} {
		ln, err := net.Listen("tcp", loopback(port+offset))
		if err != nil {
			return true
		}
		ln.Close()
	}
	conn, err := net.ListenPacket("udp", loopback(port+gossip))
	if err != nil {
		return true
	}
	conn.Close()
	return false
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
