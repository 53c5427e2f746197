package gossipport

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"nactor/cluster/guard"
	"nactor/internal/settings"
	"nactor/persistence/transport"
)

// A gossip connection to the raft port begins with transport.KindGossip and a request. The node
// responds with accepted, or closes the connection.
const (
	opStream  = 'S' // a gossip stream follows
	opRelease = 'R' // close the TCP gossip port
	accepted  = 'Y'
)

// tunnelName stands for the serf name of a node that is not known yet.
const tunnelName = "tunnel"

// guessTimeout limits the attempt to reach such a node through its raft port. It follows a failed
// direct attempt, so the node is most likely down.
const guessTimeout = 500 * time.Millisecond

// ViaTunnel returns the form of a gossip address that makes serf join through the raft port.
func (*Port) ViaTunnel(addr string) string { return tunnelName + "/" + addr }

// DialTunnel opens a stream to the node with a gossip address through its raft port. It fails
// unless that node's streams are tunneled. ctx must have a deadline.
func DialTunnel(ctx context.Context, addr string, key guard.Key) (net.Conn, error) {
	return request(ctx, addr, key, opStream)
}

// Release makes the node with a gossip address close that port for TCP. ctx must have a deadline.
func Release(ctx context.Context, addr string, key guard.Key) error {
	conn, err := request(ctx, addr, key, opRelease)
	if err == nil {
		conn.Close()
	}
	return err
}

func request(ctx context.Context, addr string, key guard.Key, op byte) (net.Conn, error) {
	host, text, _ := net.SplitHostPort(addr)
	port, err := strconv.Atoi(text)
	if err != nil {
		return nil, fmt.Errorf("invalid gossip address %q", addr)
	}
	owner := settings.Config{Port: settings.PortOfSerfPort(port)}
	conn, err := guard.Dial(ctx, net.JoinHostPort(host, strconv.Itoa(owner.RaftPort())), key)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline) // if it fails, so does the write
	response := make([]byte, 1)
	if _, err = conn.Write([]byte{transport.KindGossip, op}); err == nil {
		_, err = io.ReadFull(conn, response)
	}
	if err != nil || response[0] != accepted {
		conn.Close()
		return nil, fmt.Errorf("%s does not accept gossip on its raft port", conn.RemoteAddr())
	}
	_ = conn.SetDeadline(time.Time{})
	return conn, nil
}
