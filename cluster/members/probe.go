package members

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/cluster"
	"nactor/cluster/gossipport"
	"nactor/cluster/guard"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
)

const (
	reachTimeout = 3 * time.Second
	// linkProbeTimeout allows for one retransmission, and is shorter than doctor's request timeout.
	linkProbeTimeout = 1500 * time.Millisecond
)

// CheckReachable checks that this node can be reached at an address that it advertises.
func CheckReachable(ctx context.Context, addr string) error {
	conn, err := network.Of(ctx).Dial(ctx, addr, reachTimeout)
	if err != nil {
		return fmt.Errorf("other nodes would not reach this one at %s: %w; "+
			"set nacos.inetutils.ip-address to an address of this machine that they can use", addr, err)
	}
	return conn.Close()
}

// CheckPorts connects to all cluster ports of the node at an HTTP address. The raft handshake also
// detects a different cluster key.
func CheckPorts(ctx context.Context, cfg *settings.Config, key guard.Key, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	peer := settings.Peer{Host: host}
	if peer.Port, err = strconv.Atoi(port); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := guard.Dial(ctx, portOf(cfg, peer, cfg.RaftPort()), key)
	if err != nil {
		return err
	}
	conn.Close()
	for _, localPort := range []int{cfg.ActorPort(), cfg.SerfPort()} {
		addr := portOf(cfg, peer, localPort)
		conn, err := network.DialContext(ctx, "tcp", addr)
		if err != nil && localPort == cfg.SerfPort() {
			if tunnel, tunnelErr := gossipport.DialTunnel(ctx, addr, key); tunnelErr == nil {
				conn, err = tunnel, nil
			}
		}
		if err != nil {
			return fmt.Errorf("this port has to be open between Nactor nodes: %w", err)
		}
		conn.Close()
	}
	return nil
}

// Links reports the state of the links between the nodes' actors. Package actors/mesh implements it.
type Links interface {
	cluster.Routes
	Broken(id string) bool
}

// BrokenLinks probes the ports of the other live nodes, and returns the addresses that this node
// cannot reach directly.
func (d *Directory) BrokenLinks(links Links) []string {
	gossip := d.Gossip()
	if gossip == nil {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(gossip.Members().All()), func(m *cluster.Member) bool {
		dead := !m.Present() && links.Reach(m.ID) == 0
		return m.ID == d.ID || m.Status == cluster.Incompatible || dead
	})
	broken := make([]struct{ actors, gossip, raft string }, len(others))
	var wg sync.WaitGroup
	for i, m := range others {
		if links.Broken(m.ID) {
			broken[i].actors = m.ActorAddr()
		}
		wg.Go(func() {
			for range 3 { // UDP may lose a packet
				if gossip.Ping(m) {
					return
				}
			}
			broken[i].gossip = net.JoinHostPort(m.Host, strconv.Itoa(m.SerfPort))
		})
		wg.Go(func() {
			conn, err := d.Network.Dial(context.Background(), m.Endpoint(m.RaftPort), linkProbeTimeout)
			if err != nil {
				broken[i].raft = m.RaftAddr()
				return
			}
			conn.Close()
		})
	}
	wg.Wait()
	var out []string
	for _, b := range broken {
		out = append(out, b.actors, b.gossip, b.raft)
	}
	return slices.DeleteFunc(out, func(addr string) bool { return addr == "" })
}
