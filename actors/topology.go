package actors

import (
	"nactor/actors/partitions"
	"nactor/actors/replication"
	"nactor/cluster"
)

// TopologyOf converts a gossip view to the topology of the node with the ID self.
func TopologyOf(ms *cluster.Members, self string) partitions.Topology {
	t := partitions.Topology{Owner: ms.Ring().Owner}
	for _, m := range ms.All() {
		switch {
		case m.ID == self:
			t.Process = m.Process
			t.Standby = m.Serving() && ms.Standby(m)
		case m.Up() || m.Status == cluster.Suspect:
			t.Peers = append(t.Peers, replication.Peer{ID: m.ID, Process: m.Process, Suspect: !m.Up(), Remote: m.Remote})
		}
	}
	return t
}
