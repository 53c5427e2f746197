package cluster

import (
	"cmp"
	"slices"
)

// foreign reports whether two members are known to hold the data of different clusters.
func (m *Member) foreign(o *Member) bool {
	return m.Cluster != "" && o.Cluster != "" && m.Cluster != o.Cluster
}

// separateClusters sets all clusters apart but one: that with the most serving nodes, then with the
// most nodes. So a node that starts cannot displace one that serves. Nodes without a cluster id
// belong to the one that stays.
func (ms *Members) separateClusters() {
	var known []*Member
	serving, nodes := map[string]int{}, map[string]int{}
	for _, m := range ms.byID {
		if !m.Present() || m.Cluster == "" || ms.apart[m.ID] != "" {
			continue
		}
		known = append(known, m)
		nodes[m.Cluster]++
		if m.State != Joining {
			serving[m.Cluster]++
		}
	}
	if len(nodes) < 2 {
		return
	}
	stays := slices.MaxFunc(known, func(a, b *Member) int {
		return cmp.Or(serving[a.Cluster]-serving[b.Cluster], nodes[a.Cluster]-nodes[b.Cluster], cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.ID, b.ID))
	})
	if ms.apart == nil {
		ms.apart = map[string]string{}
	}
	for _, m := range known {
		if m.foreign(stays) {
			ms.apart[m.ID] = stays.ID
		}
	}
}
