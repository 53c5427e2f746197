package node

import (
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/cluster"
)

// brokenLinks probes the ports of the other live nodes, and returns the addresses that this node
// cannot reach directly.
func (mb *membership) brokenLinks() []string {
	gossip := mb.gossip()
	if gossip == nil {
		return nil
	}
	mesh := mb.registry.services.Mesh
	others := slices.DeleteFunc(slices.Clone(gossip.Members().All()), func(m *cluster.Member) bool {
		return m.ID == mb.storage.id() || m.Status == cluster.Incompatible || !m.Present() && mesh.Reach(m.ID) == 0
	})
	broken := make([][3]string, len(others))
	var wg sync.WaitGroup
	for i, m := range others {
		if mesh.Broken(m.ID) {
			broken[i][0] = m.RemoteAddr()
		}
		wg.Go(func() {
			for range 3 { // UDP may lose a packet
				if gossip.Ping(m) {
					return
				}
			}
			broken[i][1] = net.JoinHostPort(m.Host, strconv.Itoa(m.SerfPort))
		})
		wg.Go(func() {
			if conn, err := net.DialTimeout("tcp", m.RaftAddr(), linkProbeTimeout); err != nil {
				broken[i][2] = m.RaftAddr()
			} else {
				conn.Close()
			}
		})
	}
	wg.Wait()
	var out []string
	for _, addrs := range broken {
		out = append(out, addrs[:]...)
	}
	return slices.DeleteFunc(out, func(addr string) bool { return addr == "" })
}

// linkProbeTimeout allows for one retransmission, and is shorter than doctor's request timeout.
const linkProbeTimeout = 1500 * time.Millisecond
